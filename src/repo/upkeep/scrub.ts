/**
 * Reads all stored data again, slowly, so that damage is found while other copies can still heal it.
 * A small copy is read whole each time. A larger one is read in slices, whose size follows the time
 * since the last slice. Takes no lock, and only names suspects.
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { tryOr } from '../../core/errors.js';
import type { Path, Storage } from '../../core/ports.js';
import { indexedChunkFiles } from '../blobs/packs.js';
import type { ReplicaState } from '../replicaState.js';
import { checkChunkFile, CHUNKS_FOLDER } from './healChunks.js';
import {
  checkSegment,
  indexedSegments,
  segmentAt,
  type IndexedSegment,
} from '../damage/segments.js';
import { timeSlicer } from '../../core/retry.js';

const STATE_PATH = 'damage/scrub';
export const SCRUB_INTERVAL_MS = 3_600_000;
export const SCRUB_PASS_MS = 30 * 24 * SCRUB_INTERVAL_MS;
/** Each slice reads at least this much, which takes a few milliseconds. */
const SLICE_BYTES_MIN = 2 * 1024 * 1024;
/** Opening a file costs about as much as reading this many bytes. */
const FILE_COST_BYTES = 16 * 1024;

export interface ScrubState {
  /** The last file that the present pass has read. Empty between two passes. */
  readonly after: Path;
  readonly sliceMs: number;
  /** When the last pass ended. Null before the first one has. */
  readonly passMs: number | null;
  /** True if the last pass took one slice of the smallest size. */
  readonly isSmall: boolean;
}

export interface ScrubOptions {
  /** Limits a slice, for a caller that somebody waits for. */
  readonly bytesMax: number;
  /** Runs the reading of one file between two writes of this process. */
  readonly inTurn: <T>(read: () => T) => Promise<T>;
  readonly signal?: AbortSignal | undefined;
}

/** Null if the copy was never read. */
export function readScrubState(storage: Storage): ScrubState | null {
  const state = parseJson(tryOr(null, () => storage.readSync(STATE_PATH))) as ScrubState | null;
  return typeof state?.after === 'string' && Number.isFinite(state.sliceMs) ? state : null;
}

/** Reads the slice that is due. Returns true if that has ended a pass. */
export async function scrub(replica: ReplicaState, options: ScrubOptions): Promise<boolean> {
  const { storage, clock } = replica.ports;
  const nowMs = clock.wallMs();
  const before = readScrubState(storage);
  // After the clock was set back, the last slice seems to be in the future.
  const elapsedMs = Math.abs(nowMs - (before?.sliceMs ?? nowMs));
  const isDue = before === null || elapsedMs >= SCRUB_INTERVAL_MS;
  if (!isDue && !before.isSmall) return false;
  const start = before?.after ?? '';
  const listed = await storage.list(CHUNKS_FOLDER);
  const { segments, indexed } = await options.inTurn(() => ({
    segments: indexedSegments(replica.history),
    indexed: indexedChunkFiles(replica.tables),
  }));
  const all = [...new Set([...listed, ...indexed, ...segments.keys()])].sort();
  const files = all.filter((file) => file > start);
  const dueFiles = (all.length * elapsedMs) / SCRUB_PASS_MS;
  let [count, bytes] = [0, 0];
  const pauseIfDue = timeSlicer(clock);
  for (const file of files) {
    await pauseIfDue();
    const isEnough = bytes >= SLICE_BYTES_MIN && (count >= dueFiles || bytes >= options.bytesMax);
    if (isEnough || options.signal?.aborted === true) break;
    const read = await options.inTurn(() => readFile(replica, file, segments.get(file)));
    [count, bytes] = [count + 1, bytes + Math.max(read, FILE_COST_BYTES)];
  }
  const hasEnded = count === files.length;
  const isSmall = hasEnded && start === '' && bytes < SLICE_BYTES_MIN;
  if (!isDue && isSmall) return true;
  const state: ScrubState = {
    after: hasEnded ? '' : (files[count - 1] ?? start),
    sliceMs: nowMs,
    passMs: hasEnded ? nowMs : (before?.passMs ?? null),
    isSmall,
  };
  await storage.replace(STATE_PATH, utf8(JSON.stringify(state)), false);
  return hasEnded;
}

/** Returns the number of bytes read. */
function readFile(replica: ReplicaState, file: Path, listed: IndexedSegment | undefined): number {
  const { knownDamage, history, ports } = replica;
  if (listed === undefined) {
    const { badOffset, bytes } = checkChunkFile(ports.storage, file);
    if (badOffset !== null) knownDamage.suspect(file);
    return bytes;
  }
  // A write may have changed the segment since it was listed.
  const range = segmentAt(history, listed.log, listed.first);
  if (range === null) return 0;
  const { isIntact, bytes } = checkSegment(replica, range);
  if (!isIntact) knownDamage.suspect(file);
  return bytes;
}
