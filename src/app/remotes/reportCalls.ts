/** The calls that a copy makes only for reports: to send its own after the hook, or to fetch all. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { followedTagName, type Remote } from '../../repo/config/api.js';
import { isRunner } from '../../repo/introduction.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { SharedReplica } from '../../sync/shared.js';
import { isServer, ownDelivery } from '../delivery/ownReport.js';
import { checkSilentServers } from '../delivery/silentServers.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { pushUnsentCommits } from './catchUp.js';
import { endpointOf, endpointOrNull } from './endpoint.js';
import { tryIntroduceDevice } from './exchangeAll.js';
import { ExchangeContext } from './exchangeContext.js';
import { anchorsAmong } from './nearestAnchor.js';
import { countMissingCommits, loadRemoteState } from './remotes.js';
import { fetchingAllReports, remotesReportedTo } from './sessionReports.js';

/** The work of the command is done, and the next sync carries the report anyway. */
const CALL_MS = 10_000;

/**
 * Sends this copy's report again to the remotes of this sync, if writing the files or the hook has
 * changed it since. A failure is no error.
 */
export async function sendChangedReport(
  context: Context,
  repository: Repository,
  remotes: readonly Remote[],
): Promise<void> {
  const { replica } = repository;
  const now = await ownDelivery(repository).catch(rethrowIfBug);
  await reportStoreOf(replica).saved();
  if (now instanceof WnError || context.interruption.signal.aborted) return;
  const outdated = remotes.filter(({ name, url }) => {
    const last = remotesReportedTo(repository).get(name);
    if (last === undefined) return false;
    if (now.report?.serial !== last.told.report?.serial) return true;
    const keepsFiles = replica.config.knownAnchors?.includes(url) !== true;
    return keepsFiles && JSON.stringify(now.files) !== JSON.stringify(last.told.files);
  });
  const anchors = anchorsAmong(replica.config, remotes).map(({ remote }) => remote);
  const call = (remote: Remote) => callForReports(context, repository, remote, CALL_MS);
  const isSent = await Promise.all(outdated.map(call));
  // The anchor may have died while the hook ran.
  const tried = outdated.flatMap((remote, at) => (anchors.includes(remote) ? isSent[at]! : []));
  if (tried.length === 0 || tried.includes(true)) return;
  for (const remote of anchors) if (!outdated.includes(remote) && (await call(remote))) return;
}

/** Fetches the reports of all servers, and no commits. False if no remote has answered. */
export function fetchReports(
  context: Context,
  repository: Repository,
  withinMs: number,
  among: readonly Remote[] = repository.replica.config.remotes,
): Promise<boolean> {
  const { location } = repository;
  const remotes = among.filter((remote) => {
    const { canFollow = false, folder = null } = endpointOrNull(remote, location.root) ?? {};
    return canFollow || folder !== null;
  });
  return fetchingAllReports(repository, async () => {
    const calls = remotes.map((remote) => callForReports(context, repository, remote, withinMs));
    return (await Promise.all(calls)).includes(true);
  });
}

/** Call it after a sync, with the names of the remotes that have answered. A failure is no error. */
export async function askAboutSilentServers(
  context: Context,
  repository: Repository,
  answered: readonly string[],
): Promise<void> {
  const { replica } = repository;
  const remotes = replica.config.remotes.filter(
    ({ name }) => answered.includes(name) && remotesReportedTo(repository).has(name),
  );
  if (remotes.length === 0 || isServer(repository) || isRunner(replica)) return;
  const fetchAll = () => fetchReports(context, repository, CALL_MS, remotes);
  await checkSilentServers(replica, fetchAll).catch(rethrowIfBug);
}

/** For a server that has just joined, or that only pulls. Without this, no wait would know of it. */
export async function announceToRemotes(context: Context, repository: Repository): Promise<void> {
  const { replica } = repository;
  const { config, history, ports, device } = replica;
  if (followedTagName(config) === null) return;
  await tryIntroduceDevice(context, repository);
  const own = advertisedLogHeads(history).filter(({ dev }) => dev === device);
  for (const { name } of config.remotes) {
    const state = await loadRemoteState(ports.storage, name);
    if (countMissingCommits(replica, own, state?.have ?? []) === 0) return;
  }
  await pushUnsentCommits(context, repository, new SharedReplica(replica, ports.clock), CALL_MS);
}

/** Leaves the history as it is, because files that came now would miss the hook. */
async function callForReports(
  context: Context,
  repository: Repository,
  remote: Remote,
  withinMs: number,
): Promise<boolean> {
  const limits = { connectMs: withinMs, idleMs: withinMs };
  const settings = { ...limits, onlyChunks: true, isOnlyForReports: true };
  const exchange = new ExchangeContext(context, repository, settings);
  const call = async () => endpointOf(remote, repository.location.root).exchange(exchange, 'pull');
  const result = await call().catch(rethrowIfBug);
  return !(result instanceof WnError) && result.ok;
}
