/**
 * Creates a repository: a new workspace with its genesis commit, or an empty copy of an existing
 * one.
 */
import { toHex, utf8 } from '../core/bytes.js';
import { encodeGroup, type Commit } from '../core/model/commit.js';
import type { Signer } from '../core/model/crypto.js';
import { nextHlc } from '../core/model/hlc.js';
import { NO_WORKSPACE, type DeviceId } from '../core/model/ids.js';
import { makeReadableCommit } from '../core/model/gate.js';
import { CLOCK_AHEAD_MAX_MS } from '../core/limits.js';
import type { Op } from '../core/model/op.js';
import type { Rng } from '../core/ports.js';
import type { Replica, ReplicaPorts } from './replica.js';
import {
  REPOSITORY_FORMAT_LINE,
  writeConfig,
  writeJoinCredentials,
  writeCopyIdentity,
  type Config,
  type JoinCredentials,
  markChosenFolders,
} from './config/configFiles.js';
import { openReplica } from './openReplica.js';

/** The content of the genesis commit. */
export interface GenesisOptions {
  readonly name: string;
  readonly deviceName: string;
  /** Public key of the recovery key. */
  readonly recovery: DeviceId | null;
  /** Begins the salt of the genesis commit. */
  readonly saltPrefix?: Uint8Array | undefined;
}

/** Creates a workspace: writes the repository's files and the genesis commit. */
export async function createWorkspace(
  ports: ReplicaPorts,
  signer: Signer,
  birth: GenesisOptions,
): Promise<Replica> {
  const { storage, rng, clock, placeMark } = ports;
  const epoch = toHex(rng.bytes(8));
  const genesis = genesisCommit(signer, epoch, nextHlc(clock.wallMs(), 0n), birth, rng);
  await writeConfig(storage, {
    workspace: genesis.id,
    name: birth.name,
    device: signer.publicKey,
    remotes: [],
    settings: {},
    takesLargeFiles: true,
  });
  await writeCopyIdentity(storage, { epoch, mark: placeMark });
  await storage.replace('format', utf8(REPOSITORY_FORMAT_LINE));
  const replica = await openReplica(ports);
  await replica.transact(async () => {
    replica.history.begin(genesis.log, { dev: signer.publicKey, epoch, link: null });
    replica.intake.accept(genesis);
    await replica.flush(signer);
  });
  return replica;
}

/** Creates an empty copy of an existing workspace. A sync fills it. */
export async function createEmptyReplica(
  ports: ReplicaPorts,
  config: Config,
  joining: JoinCredentials,
): Promise<Replica> {
  const { storage } = ports;
  await writeConfig(storage, { ...config, takesLargeFiles: true });
  await writeJoinCredentials(storage, joining);
  await storage.replace('format', utf8(REPOSITORY_FORMAT_LINE));
  await markChosenFolders(storage, config);
  return openReplica(ports);
}

function genesisCommit(
  signer: Signer,
  epoch: string,
  hlc: bigint,
  birth: GenesisOptions,
  rng: Rng,
): Commit {
  const { name, deviceName, recovery, saltPrefix = [] } = birth;
  const ops: readonly Op[] = [
    { op: 'genesis', name, clockAheadMaxMs: CLOCK_AHEAD_MAX_MS, recovery },
    { op: 'device', name: deviceName },
  ];
  const salt = Uint8Array.of(...saltPrefix, ...rng.bytes(16 - saltPrefix.length));
  const bytes = encodeGroup({ salt, scope: null, msg: null, ops });
  const header = {
    ws: NO_WORKSPACE,
    dev: signer.publicKey,
    epoch,
    seq: 0,
    prev: null,
    deps: [],
    hlc,
    cap: null,
    kind: 'genesis',
  } as const;
  return makeReadableCommit(header, [{ bytes, ops: ops.length, form: 'control' }]).commit;
}
