/**
 * A storage or mailbox takes commits of any time, but the devices that fetch them hold back those
 * from the future. Nobody reports that to this copy, so it checks the time of its own commits.
 */
import { rethrowIfBug } from '../../core/errors.js';
import type { UserText } from '../../core/phrase.js';
import type { FileStorage } from '../../core/ports.js';
import { diskTimeMs } from '../../node/disk/probes.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import type { Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { countOwnCommitsAhead } from '../../tree/commit/clockAhead.js';
import { clockSkewWarning, earlyCommitsWarning } from '../results/clocks.js';
import type { ExchangeContext } from './exchangeContext.js';
import { AboutRemote } from './gaps.js';
import { loadSyncFailure } from './remotes.js';

/** The clock of a NAS often drifts by minutes, and that must fail no sync. */
const STORAGE_CLOCK_SLACK_MS = 30 * 60_000;

/**
 * True if other devices will hold back commits from here. That is a gap, except for a pull.
 * `remoteMs` is the time by the remote's clock, if it tells one.
 */
export async function noteEarlyCommits(
  { shared, gaps }: ExchangeContext,
  remote: string,
  mode: SyncMode,
  remoteMs: number | null,
): Promise<boolean> {
  const message = await shared.read(() => whyEarly(shared.replica, remote, remoteMs));
  if (mode === 'pull') return message !== null;
  const others = (gaps.get(remote) ?? []).filter(({ kind }) => kind !== 'clock');
  gaps.set(remote, message === null ? others : [...others, { kind: 'clock', remote, message }]);
  return message !== null;
}

/** `noteEarlyCommits` for a storage. Asking for its time may cost a write, so an idle poll doesn't. */
export async function checkTimes(
  exchange: ExchangeContext,
  { name }: Remote,
  address: StorageAddress,
  storage: FileStorage,
  mode: SyncMode,
  sent: number,
): Promise<boolean> {
  const { here, settings } = exchange;
  // A decision has its own check of the clocks.
  const asks =
    settings.slots === undefined &&
    (sent > 0 || (await loadSyncFailure(here.replica.ports.storage, name))?.code === 'partly');
  const timeMs = asks ? await storageTimeMs(address, storage) : null;
  return noteEarlyCommits(exchange, name, mode, timeMs);
}

/** Null if the storage tells no time. A folder has a clock of its own only on a network drive. */
async function storageTimeMs(
  address: StorageAddress,
  storage: FileStorage,
): Promise<number | null> {
  if (address.kind === 'folder') return diskTimeMs(address.folder);
  const timeMs = await storage.conditional?.timeMs().catch(rethrowIfBug);
  return typeof timeMs === 'number' ? timeMs : null;
}

/** This clock can only show that it was ahead earlier. The remote's can show that it still is. */
function whyEarly(replica: Replica, remote: string, remoteMs: number | null): UserText | null {
  const nowMs = replica.ports.clock.wallMs();
  const commits = countOwnCommitsAhead(replica, nowMs);
  if (commits > 0) return new AboutRemote(remote, earlyCommitsWarning(commits, nowMs));
  const isAhead =
    remoteMs !== null && countOwnCommitsAhead(replica, remoteMs + STORAGE_CLOCK_SLACK_MS) > 0;
  return isAhead ? clockSkewWarning(remote, nowMs - remoteMs) : null;
}
