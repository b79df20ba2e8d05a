/**
 * Exchanges commits with another copy on this machine, such as one on a USB drive. This process
 * runs both sides of the session, and updates the files there.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { unfinished } from '../../core/hints/commandName.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { diskTimeMs } from '../../node/disk/probes.js';
import { foldReadyPendingCommits } from '../../repo/runs.js';
import { settingOf, type Remote } from '../../repo/config/api.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SyncMode } from '../../sync/session/frames.js';
import {
  CheckpointStore,
  peerCheckpointPath,
  checkpointsOfRemote,
} from '../../sync/checkpointStore.js';
import { syncStores, pullFromRevokedStore } from '../../sync/inProcess.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import { dropRestampedCommits } from '../../tree/commit/clockAhead.js';
import { mergeIntoOtherHint } from './twoWorkspaces.js';
import type { Context } from '../workspace/context.js';
import { isOrphanedWorktreeData, repositoryLocationAt } from '../workspace/location.js';
import { contextAsDeviceOf, openRepositoryAt, type Repository } from '../workspace/repository.js';
import { clockSkewWarning } from '../results/clocks.js';
import { decidingRemoteOf, storageAddressOf } from './decidingStorage.js';
import { ExchangeContext } from './exchangeContext.js';
import { noteReportedTo, reportsOfCopy } from './sessionReports.js';
import { tryAnnounce } from '../delivery/ownReport.js';
import { REMOTE_LACKS_RIGHT_TEXT } from './refusals.js';
import { incompleteAsRejected } from '../../repo/history/api.js';
import { exchangeOverStorage } from './overStorage.js';
import { noteHeldBack } from './overStream.js';
import { SharedReplica } from '../../sync/shared.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import { checkForDamage } from '../workspace/healing.js';
import { noteCallerHasContents } from './loneContents.js';

export async function exchangeOverFolder(
  exchange: ExchangeContext,
  remote: Remote,
  folder: string,
  mode: SyncMode,
): Promise<SyncReport> {
  const { context, here, shared, warnings } = exchange;
  const there = await asRemoteFault(remote, () => openFolderRemote(context, here, remote, folder));
  try {
    const { budget = new UpkeepBudget('command') } = exchange.settings;
    const check = { budget, dir: there.work.dir };
    await checkForDamage(new SharedReplica(there.replica, context.clock), check);
    await foldReadyPendingCommits(there.replica);
    const { clock, rng, storage } = here.replica.ports;
    const nearCheckpoints = checkpointsOfRemote(storage, remote.name);
    const farCheckpoints = new CheckpointStore(there.replica.ports.storage, peerCheckpointPath);
    if (here.replica.history.commitCount() === 0)
      here.replica.store.origin = there.replica.ports.storage;
    const near = exchange.store(nearCheckpoints);
    const far = new ReplicaStore(there.replica, farCheckpoints);
    const { signal } = context.interruption;
    const verdict = near.admit(far.device, far.credential());
    const hasFarLostRight = !verdict.ok && verdict.mayBeMember !== true;
    if (hasFarLostRight && mode !== 'push' && far.admit(near.device, near.credential()).ok) {
      warnings.push(`${remote.name}: ${REMOTE_LACKS_RIGHT_TEXT}, so nothing was sent there`);
      const taken = await shared.read(() => pullFromRevokedStore(near, far, { clock }));
      await nearCheckpoints.save();
      return taken;
    }
    const { isDryRun = false, isOnlyForReports = false } = exchange.settings;
    if (mode !== 'pull') await tryAnnounce(context, there);
    const reports = isDryRun ? undefined : reportsOfCopy(here, true);
    const farReports = reports && reportsOfCopy(there, false);
    const options = {
      ...{ signal, isInProcess: true, onSent: exchange.noteSent, reports, farReports },
      wantsBlobs: !isDryRun && !isOnlyForReports,
    };
    const { near: report, far: farReport } = await shared.read(() =>
      syncStores(near, far, mode, { clock, rng }, options, (end) => shared.channel(end)),
    );
    await noteCallerHasContents(there.replica, farReport);
    if (mode !== 'pull') {
      await asRemoteFault(remote, async () => {
        await dropRestampedCommits(there.own);
        if (there.replica.strong.hasUnconfirmed) await fetchDecisionsFor(context, there);
        await updateFilesAfterReceive(there);
        await there.arrivals.settle();
      });
    }
    // The decisions that were fetched after the session may have released the commits.
    if (far.pendingCommits() > 0) noteHeldBack(exchange, remote.name, report);
    if (reports && farReports) {
      const news = await farReports.ownNews();
      await shared.read(() => reports.takeAfterSession(news));
      await Promise.all([reports.end(), farReports.end()]);
      noteReportedTo(here, remote.name, reports);
    }
    if (!isDryRun) await Promise.all([nearCheckpoints.save(), farCheckpoints.save()]);
    const aheadMs = clock.wallMs() - (diskTimeMs(there.location.data) ?? clock.wallMs());
    if (Math.abs(aheadMs) > CLOCK_AHEAD_MAX_MS)
      warnings.push(clockSkewWarning(remote.name, aheadMs));
    const withheld = mode === 'push' ? [] : incompleteAsRejected(there.replica.history);
    const peerFiles = reports?.peerFiles ?? undefined;
    return { ...report, rejected: [...withheld, ...report.rejected], peerFiles };
  } finally {
    await there.close();
  }
}

/** No program runs there that would ask the storage. If this fails, the copy's next sync does it. */
async function fetchDecisionsFor(context: Context, there: Repository): Promise<void> {
  const remote = decidingRemoteOf(there);
  if (remote === null) return;
  const exchange = new ExchangeContext(contextAsDeviceOf(context, there.location), there);
  await exchangeOverStorage(exchange, remote, storageAddressOf(remote.url)!, 'pull').catch(
    rethrowIfBug,
  );
}

/** Updates the files of a copy that others push to, unless its owner has disabled that. */
export async function updateFilesAfterReceive({
  location,
  replica,
  work,
}: Repository): Promise<void> {
  // The data of a removed Git worktree takes commits, but has no files.
  if (isOrphanedWorktreeData(location)) return;
  if (settingOf(replica.config, 'receive.materialise')) await work.updateFiles();
}

/**
 * Error codes that `asRemoteFault` passes on unchanged, because they don't blame this copy's data.
 */
const SAME_ON_BOTH_SIDES: ReadonlySet<string> = new Set([
  'unreachable',
  'denied',
  'busy',
  'interrupted',
  'usage',
]);

/** Turns errors of the remote's disk or data into `unreachable`, because this copy is fine. */
async function asRemoteFault<T>(remote: Remote, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof WnError) || SAME_ON_BOTH_SIDES.has(error.code)) throw error;
    throw new WnError('unreachable', `at ${remote.name}: ${error.message}`, {
      hint: error.wording.hint ?? 'what arrived is kept; fix that, then run the command again',
      details: { reason: error.code },
      cause: error,
    });
  }
}

/** Opens the copy in `folder`. Throws `unreachable` unless it is another copy of this workspace. */
export async function openFolderRemote(
  context: Context,
  here: Repository,
  remote: Remote,
  folder: string,
): Promise<Repository> {
  const location = repositoryLocationAt(folder);
  if (location === null) {
    throw new WnError('unreachable', `no workspace at ${folder}`, {
      safe: 'nothing was exchanged',
      hint: say`is the disk there? to make a first copy on it: ${wn('clone', [workspacePath(''), folder])}; if another program carries the folder to other machines: ${wn('remote add', [remote.name, `file:${folder}`])}`,
    });
  }
  if (location.data === here.location.data) {
    throw new WnError('unreachable', `${remote.name} is this copy itself`, {
      hint: say`remove it: ${wn('remote remove', [remote.name])}`,
    });
  }
  const there = await openRepositoryAt(contextAsDeviceOf(context, location), location, true, true);
  if (there.replica.ws === here.replica.ws) return there;
  await there.close();
  throw new WnError('unreachable', `${folder} holds another workspace`, {
    safe: 'nothing was exchanged',
    hint: say`change the address with: ${unfinished('remote add')}; ${mergeIntoOtherHint(here.location.root, there.replica.device === here.replica.device ? { address: folder } : null)}`,
  });
}
