/**
 * Stores checkpoints, so that the next session only exchanges differences. The dialler keeps one
 * for each remote, since several copies of a device may answer. The answering side keeps one for
 * each device. A lost or wrong checkpoint costs only a round trip.
 */
import { fromHex, toHex, utf8 } from '../core/bytes.js';
import { orNull, rethrowIfBug } from '../core/errors.js';
import type { DeviceId } from '../core/model/ids.js';
import type { Path } from '../core/ports.js';
import {
  CHECKPOINT_LOGS_MAX,
  checkpointBasesOf,
  decodeHeadsJson,
  encodeHeadsJson,
  isHex,
  readCheckpointFile,
  type BaseStorage,
} from './checkpointBases.js';
import {
  applyDifference,
  EMPTY_VECTOR,
  logKey,
  withoutLogs,
  type HeadsVector,
} from './session/have.js';
import type { Checkpoint } from './session/store.js';
import { remoteStatePath } from './remoteFiles.js';

export type CheckpointStorage = BaseStorage;
type ReadableStorage = Pick<CheckpointStorage, 'readSync'>;

export class CheckpointStore {
  private readonly changed = new Map<DeviceId, Checkpoint>();

  constructor(
    private readonly storage: CheckpointStorage,
    private readonly pathOf: (peer: DeviceId) => Path,
  ) {}

  get(peer: DeviceId): Checkpoint | null {
    const changed = this.changed.get(peer);
    if (changed !== undefined) return changed;
    const stored = readStored(this.storage, this.pathOf(peer));
    if (stored?.device !== peer) return null;
    const { version, credential, fields } = stored;
    const have = orNull(() => this.decodeVector(fields));
    return have && { version, credential: Uint8Array.from(fromHex(credential)), have };
  }

  put(peer: DeviceId, checkpoint: Checkpoint): void {
    this.changed.set(peer, checkpoint);
  }

  /** Writes changed checkpoints, if the disk allows it: a copy on a read-only disk can still send. */
  async save(): Promise<void> {
    for (const [device, checkpoint] of this.changed)
      await this.write(device, checkpoint).catch(rethrowIfBug);
    this.changed.clear();
  }

  private async write(device: DeviceId, { version, credential, have }: Checkpoint): Promise<void> {
    const path = this.pathOf(device);
    // A dialler has few remotes. It must not lose their checkpoints because callers need new bases.
    const usesBase = path === peerCheckpointPath(device) && have.size > CHECKPOINT_LOGS_MAX;
    const vector = usesBase ? await this.encodeOnBase(have) : { have: encodeHeadsJson(have) };
    const text = JSON.stringify({ device, version, credential: toHex(credential), ...vector });
    await this.storage.replace(path, utf8(`${text}\n`), false);
  }

  private async encodeOnBase(vector: HeadsVector): Promise<object> {
    const { base, difference } = await checkpointBasesOf(this.storage).express(vector);
    const gone = [...difference.values()].filter(({ heads }) => heads.length === 0).map(logKey);
    return { base, changed: encodeHeadsJson(difference), gone };
  }

  /** Throws `invalid`. */
  private decodeVector({ have, base, changed, gone }: Record<string, unknown>): HeadsVector {
    if (typeof base !== 'string' || !Array.isArray(gone)) return decodeHeadsJson(have);
    const vector = checkpointBasesOf(this.storage).get(base);
    if (vector === null) return EMPTY_VECTOR;
    const kept = withoutLogs(vector, new Set(gone.map(String)));
    return applyDifference(kept, decodeHeadsJson(changed));
  }
}

/** Returns the path of the checkpoint that the answering side keeps for a calling device. */
export function peerCheckpointPath(device: DeviceId): Path {
  return `remotes/peers/${device}`;
}

export function checkpointsOfRemote(storage: CheckpointStorage, name: string): CheckpointStore {
  return new CheckpointStore(storage, () => remoteStatePath(name, 'checkpoint'));
}

/** Returns the device that last answered at a remote, or null. */
export function lastDeviceAtRemote(storage: ReadableStorage, name: string): DeviceId | null {
  return readStored(storage, remoteStatePath(name, 'checkpoint'))?.device ?? null;
}

interface StoredCheckpoint {
  readonly device: DeviceId;
  readonly version: number;
  /** In hex. */
  readonly credential: string;
  /** All fields of the file. Those of the vector are not checked yet. */
  readonly fields: Record<string, unknown>;
}

/** Returns null if the file is missing or unreadable. */
function readStored(storage: ReadableStorage, path: Path): StoredCheckpoint | null {
  const fields = readCheckpointFile(storage, path);
  const { device, version, credential } = fields;
  const isSound = isHex(device, 64) && typeof version === 'number' && isHex(credential);
  return isSound ? { device, version, credential, fields } : null;
}
