/**
 * Configured remotes, with their state after the last exchange. `wn status` compares that with this
 * copy, without asking the remotes.
 */
import { WnError, rethrowIfBug, type ErrorCode } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Path, Storage } from '../../core/ports.js';
import { utf8 } from '../../core/bytes.js';
import { withoutUntrustedCommands } from '../../repo/trustedCommands.js';
import { advertisedLogHeads, frontierOfLogHeads } from '../../repo/runs.js';
import type { NodeOpRef } from '../../repo/indexQueries.js';
import type { Replica } from '../../repo/replica.js';
import { readConfig, type Remote } from '../../repo/config/api.js';
import { countCommitsBeyond, includes, type AdvertisedLogHead } from '../../repo/history/api.js';
import { unsentFilesOf, type UnsentFile } from './openUploads.js';
import { lastDeviceAtRemote, peerCheckpointPath } from '../../sync/checkpointStore.js';
import {
  loadRemoteState,
  readJsonCache,
  writeJsonCache,
  remoteStatePath,
  REMOTE_STATE_EXTENSIONS,
  remoteDownloadsPath,
  type SavedRemoteState,
} from '../../sync/remoteFiles.js';
import { isOrderLog } from '../../repo/purge/api.js';
import { showWallTime } from '../../core/model/hlc.js';
import type { ReplicaStatePorts } from '../../repo/replicaState.js';
import { whyOutOfReach, type OutOfReach } from './outOfReach.js';
import { loadRemoteLack, saveSeedingState } from './seedingState.js';

export interface RemoteStatus extends Pick<Remote, 'name' | 'url' | 'learned'> {
  /** Commits here that the remote lacked at the last exchange or dry run. */
  readonly ahead: number;
  /** Those commits by kind. Only plain screens have it, from `withUnsentWork`. */
  readonly unsent?: Readonly<Record<'listed' | 'rights' | 'tag', number>>;
  /** Commits that the remote had then and that this copy lacks. */
  readonly behind: number;
  /** The time of the last successful exchange. Null if there was none. */
  readonly lastOkAt: string | null;
  /**
   * The time since which the remote has refused this device. Absent if it doesn't, as far as is
   * known.
   */
  readonly refusedAt?: string;
  /** The time since which this device lacks a key for part of a storage. Absent if it has all. */
  readonly lockedAt?: string;
  /** Present if the last exchange failed. */
  readonly failure?: SyncFailure;
  /** Present if the remote lacks old versions that this copy couldn't give it. Names the repair. */
  readonly lacks?: string;
  /** Present while it has asked for content that it hasn't confirmed. See `unsentFilesOf`. */
  readonly sending?: readonly UnsentFile[];
}

export { loadRemoteState, type SavedRemoteState };

/** The currently configured remotes. Another process may have changed them. */
export async function readConfiguredRemotes({ ports }: Replica): Promise<readonly Remote[]> {
  return withoutUntrustedCommands(await readConfig(ports.storage), ports).remotes;
}

const MET = 'remotes/met/';

/**
 * The version vector that a device last reported through a relay, whichever remote name led to it.
 * Null if the device never reported one.
 */
export function loadRelayPeerVector(
  storage: Storage,
  device: DeviceId,
): Promise<readonly AdvertisedLogHead[] | null> {
  return readJsonCache(storage, MET + device);
}

export function saveRelayPeerVector(
  storage: Storage,
  device: DeviceId,
  have: readonly AdvertisedLogHead[],
): Promise<void> {
  return writeJsonCache(storage, MET + device, have);
}

/** Devices that this copy has reached, and devices that have called it. */
export async function knownPeerDevices(storage: Storage): Promise<readonly DeviceId[]> {
  const folders = [MET, peerCheckpointPath('')];
  const paths = await Promise.all(folders.map((folder) => storage.list(folder.slice(0, -1))));
  return paths.flat().flatMap((path) => /[0-9a-f]{64}$/.exec(path) ?? []);
}

type Ports = Pick<ReplicaStatePorts, 'storage' | 'clock'>;

/** Stores a remote's state. Without it, `wn status` knows less until the next exchange. */
export async function saveRemoteState(
  { storage, clock }: Ports,
  name: string,
  have: readonly AdvertisedLogHead[],
  { lastOkMs = clock.wallMs(), isAssumed = false } = {},
): Promise<void> {
  if (isAssumed) have = await withKnownOrders(storage, name, have);
  const lastOkAt = showWallTime(lastOkMs);
  const memory: SavedRemoteState = { lastOkAt, have, ...(isAssumed && { isAssumed }) };
  await writeJsonCache(storage, remoteStatePath(name, 'json'), memory);
  await storage.remove(remoteStatePath(name, 'refused'));
  await storage.remove(remoteStatePath(name, 'logins'));
}

/** Lets `wn status` count what a dry run has found, until the next exchange replaces the state. */
export async function saveSeenByDryRun(
  storage: Storage,
  name: string,
  seen: NonNullable<SavedRemoteState['seen']>,
): Promise<void> {
  const state = await loadRemoteState(storage, name);
  if (state !== null)
    await writeJsonCache(storage, remoteStatePath(name, 'json'), { ...state, seen });
}

/** `wn purge --status` takes a saved order as proof of erasure, so none may be assumed. */
async function withKnownOrders(
  storage: Storage,
  name: string,
  have: readonly AdvertisedLogHead[],
): Promise<readonly AdvertisedLogHead[]> {
  if (!have.some(isOrderLog)) return have;
  const known = (await loadRemoteState(storage, name))?.have ?? [];
  return [...known.filter(isOrderLog), ...have.filter((head) => !isOrderLog(head))];
}

/** Stores that a remote refuses this device, so that `wn status` can warn the user. */
export function saveRefusedByRemote(ports: Ports, name: string): Promise<void> {
  return noteFirstTime(ports, remoteStatePath(name, 'refused'));
}

/** Stores whether this device lacks a key for part of a storage. */
export async function saveMissingKeyState(
  ports: Ports,
  name: string,
  isLocked: boolean,
): Promise<void> {
  const file = remoteStatePath(name, 'locked');
  await (isLocked ? noteFirstTime(ports, file) : ports.storage.remove(file));
}

/** Reads `RemoteStatus.lockedAt`. Null if it is absent, or was cut off by a power cut. */
export async function loadMissingKeySince(storage: Storage, name: string): Promise<string | null> {
  const time = (await readFirstTime(storage, remoteStatePath(name, 'locked'))) ?? '';
  return Number.isNaN(Date.parse(time)) ? null : time;
}

const GAPS_SINCE_PATH = 'remotes/gaps-since';

/** Stores whether a sync has left gaps. Returns the time since which every sync has, or null. */
export async function noteGapsSince(ports: Ports, hasGaps: boolean): Promise<number | null> {
  const { storage } = ports;
  const noting = hasGaps ? noteFirstTime(ports, GAPS_SINCE_PATH) : storage.remove(GAPS_SINCE_PATH);
  // A copy on a full disk can still send.
  if ((await noting.catch(rethrowIfBug)) instanceof WnError || !hasGaps) return null;
  return Date.parse((await readFirstTime(storage, GAPS_SINCE_PATH)) ?? '');
}

async function readFirstTime(storage: Storage, file: Path): Promise<string | null> {
  const bytes = await storage.read(file);
  return bytes && Buffer.from(bytes).toString('utf8');
}

async function noteFirstTime({ storage, clock }: Ports, file: Path): Promise<void> {
  if (((await storage.size(file)) ?? 0) > 0) return;
  await storage.replace(file, utf8(showWallTime(clock.wallMs())), false);
}

export async function remoteStatuses(replica: Replica): Promise<readonly RemoteStatus[]> {
  if (replica.config.remotes.length === 0) return [];
  const ours = advertisedLogHeads(replica.history);
  const statuses: RemoteStatus[] = [];
  for (const { name, url, learned } of replica.config.remotes) {
    const memory = await loadRemoteState(replica.ports.storage, name);
    const theirs = (memory?.seen ?? memory)?.have ?? [];
    const strong = memory?.seen?.strong.filter((index) => index > replica.strong.index) ?? [];
    const refusedAt = await readFirstTime(replica.ports.storage, remoteStatePath(name, 'refused'));
    const lockedAt = await loadMissingKeySince(replica.ports.storage, name);
    const failure = await loadSyncFailure(replica.ports.storage, name);
    const lacks = await loadRemoteLack(replica, name);
    const sending = unsentFilesOf(replica, lastDeviceAtRemote(replica.ports.storage, name));
    statuses.push({
      name,
      url,
      ...(learned && { learned }),
      ahead: countMissingCommits(replica, ours, theirs),
      behind: countMissingCommits(replica, theirs, ours) + strong.length,
      lastOkAt: memory?.lastOkAt ?? null,
      ...(refusedAt !== null && { refusedAt }),
      ...(lockedAt !== null && { lockedAt }),
      ...(failure !== null && { failure }),
      ...(lacks !== null && { lacks }),
      ...(sending !== null && { sending }),
    });
  }
  return statuses;
}

/**
 * True if no remote has all commits that changed this file, as far as is known. False without
 * remotes.
 */
export async function fileHasUnsentChanges(replica: Replica, path: string): Promise<boolean> {
  const { ports, config, history, index, view } = replica;
  const node = view.entry(path)?.node;
  const touches = node === undefined ? [] : index.opRefs(node);
  for (const { name } of config.remotes) {
    const theirs = (await loadRemoteState(ports.storage, name))?.have ?? [];
    const known = frontierOfLogHeads(theirs);
    const has = ({ log, seq }: NodeOpRef): boolean =>
      includes(known, { log: history.logOfNumber(log), seq });
    if (touches.every(has)) return false;
  }
  return config.remotes.length > 0;
}

/**
 * The seq of this copy's newest commit that a remote has, as far as is known; -1 for none. Null if
 * nothing is known about any remote.
 */
export async function newestSentSeq({ ports, config, author }: Replica): Promise<number | null> {
  let newest: number | null = null;
  for (const { name } of config.remotes) {
    const theirs = (await loadRemoteState(ports.storage, name))?.have;
    if (theirs === undefined) continue;
    newest = Math.max(newest ?? -1, frontierOfLogHeads(theirs).get(author.log ?? '') ?? -1);
  }
  return newest;
}

/**
 * Counts the commits in `a` that `b` lacks. It needs the history, because a continued log doesn't
 * start at number 0.
 */
export function countMissingCommits(
  replica: Replica,
  a: readonly AdvertisedLogHead[],
  b: readonly AdvertisedLogHead[],
): number {
  return countCommitsBeyond(replica.history, frontierOfLogHeads(a), frontierOfLogHeads(b));
}

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

/** Throws `usage` if the name isn't valid. */
export function checkRemoteName(name: string): void {
  if (NAME.test(name)) return;
  throw new WnError('usage', `not a name for a remote: ${name}`, {
    hint: 'letters, digits, dots, dashes and underscores; it begins with a letter or digit',
  });
}

/** Adds an address that is missing, as `origin`, or as `origin2` and so on if that is taken. */
export function withRemote(
  remotes: readonly Remote[],
  added: Omit<Remote, 'name'>,
): readonly Remote[] {
  if (remotes.some(({ url }) => url === added.url)) return remotes;
  for (let number = 1; ; number++) {
    const name = number === 1 ? 'origin' : `origin${number}`;
    if (remotes.every((remote) => remote.name !== name)) return [...remotes, { ...added, name }];
  }
}

/** Adds a remote, or changes the address of an existing one. */
export async function putRemote(replica: Replica, remote: Remote): Promise<void> {
  const before = replica.config.remotes.find(({ name }) => name === remote.name);
  if (before !== undefined && before.url !== remote.url)
    await deleteRemoteState(replica, remote.name);
  await saveSeedingState(replica, remote.name, {});
  await changeRemotes(replica, (remotes) => [
    ...remotes.filter((other) => other.name !== remote.name),
    remote,
  ]);
}

/** Throws `not_found`. */
export async function dropRemote(replica: Replica, name: string): Promise<void> {
  await changeRemotes(replica, (remotes) => {
    const left = remotes.filter((remote) => remote.name !== name);
    if (left.length < remotes.length) return left;
    throw new WnError('not_found', `no remote is named ${name}`, {
      hint: say`see: ${wn('remote list')}`,
    });
  });
  await deleteRemoteState(replica, name);
}

/** Removes a remote's stored state, which doesn't apply to another address. */
export async function deleteRemoteState({ ports }: Replica, name: string): Promise<void> {
  for (const file of REMOTE_STATE_EXTENSIONS)
    await ports.storage.remove(remoteStatePath(name, file));
  for (const file of await ports.storage.list(remoteDownloadsPath(name)))
    await ports.storage.remove(file);
}

export async function changeRemotes(
  replica: Replica,
  change: (remotes: readonly Remote[]) => readonly Remote[],
): Promise<void> {
  await replica.transact(() =>
    replica.configure((config) => ({ ...config, remotes: change(config.remotes) })),
  );
}

export interface SyncFailure {
  readonly at: string;
  readonly code: ErrorCode;
  readonly message: string;
  readonly hint?: string;
  /** Present if the remote has answered, and refused this device, its login or its commits. */
  readonly refusal?: true;
  /** Present if the remote had no room, which has a finding of its own. */
  readonly noRoom?: true;
  /** Present if nothing has answered. */
  readonly outOfReach?: OutOfReach;
}

export function syncFailureOf(error: WnError, atMs: number, isRefusal = false): SyncFailure {
  const outOfReach = whyOutOfReach(error);
  return {
    at: showWallTime(atMs),
    code: error.code,
    message: error.message,
    ...(error.hint !== undefined && { hint: error.hint }),
    ...(isRefusal && { refusal: true }),
    ...(error.details['noRoom'] === true && { noRoom: true }),
    ...(outOfReach !== null && { outOfReach }),
  };
}

/**
 * Keeps the error of the last exchange with each remote, for `wn status` and `wn doctor`. Stores
 * the error of an exchange. With null, removes an earlier one.
 */
export async function saveSyncFailure(
  { config, ports: { storage, clock } }: Replica,
  remote: string,
  error: WnError | null,
  isRefusal = false,
): Promise<void> {
  // The user has ended the exchange, or another process is doing it.
  if (error?.code === 'interrupted' || error?.code === 'busy') return;
  if (!config.remotes.some(({ name }) => name === remote)) return;
  const path = remoteStatePath(remote, 'failed');
  const failure = error && syncFailureOf(error, clock.wallMs(), isRefusal);
  // An error of this disk must not hide the result of the exchange.
  await (failure ? writeJsonCache(storage, path, failure) : storage.remove(path)).catch(
    rethrowIfBug,
  );
}

export function loadSyncFailure(storage: Storage, remote: string): Promise<SyncFailure | null> {
  return readJsonCache(storage, remoteStatePath(remote, 'failed'));
}
