/**
 * Leaves starting points at the remotes, and begins a runner's copy with one. A starting point only
 * saves time, so no failure here fails a command.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { SYNC_ADMISSION_MS } from '../../core/limits.js';
import { onAbort } from '../../core/listeners.js';
import { isTransient } from '../../core/retry.js';
import type { Connection } from '../../node/net/connection.js';
import type { Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  countEndings,
  kindOfTrustingJobs,
  loadStartingPoint,
  makeStartingPoint,
  type StartingPoint,
} from '../../repo/startingPoint/api.js';
import type { UpkeepBudget } from '../../repo/upkeep/api.js';
import { greetForPurpose } from '../../sync/handover.js';
import { readJsonCache, remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import { SharedReplica } from '../../sync/shared.js';
import { callAboutStartingPoint } from '../../sync/startingPointCall.js';
import type { KnownStorageState } from '../../sync/storage/memory.js';
import { fetchStoredStartingPoint } from '../../sync/storage/startingPoints.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import type { Repository } from '../workspace/repository.js';
import { isWnUrl } from './connect/address.js';
import type { OpenedStorage } from './connect/openStorage.js';
import { endpointOrNull } from './endpoint.js';
import { ExchangeContext } from './exchangeContext.js';
import { exchangeOne } from './exchangeOne.js';

/** A larger starting point takes longer to upload, so it may lack this share of the history. */
const MISSING_SHARE = 1 / 50;
/** Packing and uploading a small commit costs about as much as reading this many bytes again. */
const COMMIT_COST_BYTES = 16 * 1024;
/** Cron may be all that syncs, so a sync without a terminal may exceed its budget this often. */
const OVER_BUDGET_EVERY_MS = 24 * 3_600_000;

/** What this copy had when it last made a starting point for a remote. */
interface Progress {
  /** The number of commits and entries. */
  readonly work: number;
  readonly endings: number;
  readonly atMs?: number;
}

/** Call this with the remotes that have just taken all commits of this copy. */
export async function leaveStartingPointsIfDue(
  context: Context,
  here: Repository,
  synced: readonly Remote[],
  budget: UpkeepBudget,
  shared = new SharedReplica(here.replica, context.clock),
): Promise<void> {
  const { replica, location } = here;
  const work = replica.history.commitCount() + replica.strong.index;
  const now = { work, endings: countEndings(replica), atMs: context.clock.wallMs() };
  const costBytes = replica.indexCopy.work * COMMIT_COST_BYTES;
  const isAffordable = budget.kind !== 'command' || costBytes <= budget.shareBytes;
  if (!isAffordable && context.interactive) return;
  let point: StartingPoint | null | undefined;
  for (const remote of synced) {
    const endpoint = endpointOrNull(remote, location.root);
    if (endpoint === null || (endpoint.storage === null && !endpoint.isDirect)) continue;
    const path = remoteStatePath(remote.name, 'start');
    const last = await readJsonCache<Progress>(replica.ports.storage, path);
    if (!isDue(replica, last, now)) continue;
    if (!isAffordable && Math.abs(now.atMs - (last?.atMs ?? 0)) < OVER_BUDGET_EVERY_MS) continue;
    if (!(await shared.read(() => isUsedByJobs(replica, endpoint.storage !== null)))) continue;
    await unlessFailing(context, remote, async () => {
      try {
        point ??= await shared.write(async () => makeStartingPoint(replica, await here.signer()));
        if (point === null) return;
        if (endpoint.storage === null)
          await call(context, replica, await endpoint.openSession(context, replica, {}), point);
        else {
          const settings = { startingPoint: { point, work }, shared };
          const exchange = new ExchangeContext(context, here, settings);
          const { error } = await exchangeOne(exchange, remote, 'push');
          if (error !== null) throw error;
        }
      } catch (error) {
        // After a lasting refusal, as by an anchor of an earlier version, each sync would try in vain.
        const failure = rethrowIfBug(error);
        if (!isTransient(failure) && failure.code !== 'interrupted')
          await writeJsonCache(replica.ports.storage, path, now);
        throw error;
      }
      await writeJsonCache(replica.ports.storage, path, now);
    });
  }
}

/** A job with `--ticket` makes a temporary copy only from a storage, if no anchor answers for it. */
function isUsedByJobs(replica: Replica, isStorage: boolean): boolean {
  const jobs = kindOfTrustingJobs(replica);
  if (jobs !== 'ticket') return jobs === 'joining';
  return isStorage && !replica.config.remotes.some(({ url }) => isWnUrl(url));
}

function isDue({ ports }: Replica, last: Progress | null, now: Progress): boolean {
  const covered = last?.endings === now.endings ? last.work : 0;
  const least = (ports.indexFiles?.commitsPerCopy ?? Infinity) / 2;
  return now.work - covered >= Math.max(least, now.work * MISSING_SHARE);
}

/** A connection to an anchor, or an open storage with its keys. */
export type StartingPointSource =
  | { readonly connection: Connection }
  | { readonly openedStorage: OpenedStorage; readonly memory: KnownStorageState };

/** Fills an empty copy if the source has a starting point that this runner trusts. */
export function beginAtStartingPoint(
  context: Context,
  replica: Replica,
  remote: Remote,
  source: StartingPointSource,
): Promise<void> {
  return unlessFailing(context, remote, async () => {
    const point = await ('connection' in source
      ? call(context, replica, source.connection, [])
      : fetchStoredStartingPoint(
          source.openedStorage.storage,
          replica.ws,
          source.memory.keys,
          replica.ports.deflate,
        ));
    if (point.length === 0) return;
    await loadStartingPoint(replica, point);
    logDebug(context, 'exchange', () => `began at the starting point of ${remote.name}`);
  });
}

async function call(
  { interruption: { signal } }: Context,
  replica: Replica,
  { channel: opened }: Connection,
  point: StartingPoint,
): Promise<StartingPoint> {
  const { ports } = replica;
  const { channel } = await greetForPurpose('start', new ReplicaStore(replica), opened, ports, {
    timeoutMs: SYNC_ADMISSION_MS,
  });
  const stopWatching = onAbort(signal, () => void channel.close());
  return callAboutStartingPoint(channel, ports.clock, point).finally(stopWatching);
}

async function unlessFailing(
  context: Context,
  { name }: Remote,
  work: () => Promise<void>,
): Promise<void> {
  const error = await work().catch(rethrowIfBug);
  if (!(error instanceof WnError)) return;
  if (error.code === 'interrupted') throw error;
  logDebug(context, 'exchange', () => `no starting point with ${name}: ${error.message}`);
}
