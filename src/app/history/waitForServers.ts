/** Waits in a copy until the servers have answered a move of a tag, by syncing again and again. */
import { rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { sleep } from '../../core/retry.js';
import type { Remote } from '../../repo/config/api.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { ownDelivery } from '../delivery/ownReport.js';
import {
  hasUnknownMove,
  rolloutNow,
  rolloutOf,
  serversOfTag,
  type Rollout,
} from '../delivery/rollout.js';
import { showProgress, verdictOn, type ServerWait, type WaitResult } from '../delivery/verdict.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { throughUpLinks } from '../remotes/linked.js';
import { fetchReports } from '../remotes/reportCalls.js';
import { fetchingAllReports, remotesReportedTo } from '../remotes/sessionReports.js';
import { notice, withoutQuestions, type Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { warnOfGaps } from '../remotes/shortfalls.js';

/** The pause is as long as the last sync took, so that a host which starts wn for each isn't kept busy. */
const PAUSE_MS = { least: 500, most: 5_000 };

/** Most tags have no servers, and `--show` must not keep their users waiting while they are offline. */
const FIRST_LOOK_MS = 2_000;

const BEHIND_STORAGE = 'a storage carries no reports; servers report through an anchor or a copy';

/** Also sends the move. Throws `interrupted`. */
export function waitInCopy(
  context: Context,
  repository: Repository,
  wait: ServerWait,
): Promise<WaitResult> {
  return fetchingAllReports(repository, () => syncUntilAnswered(context, repository, wait));
}

async function syncUntilAnswered(
  context: Context,
  repository: Repository,
  { name, waitMs, maxLagMs, timeoutMs, needsEqualFiles, ...wait }: ServerWait,
): Promise<WaitResult> {
  const { replica } = repository;
  const { clock, interruption } = context;
  const startMs = clock.monotonicMs();
  for (let { commit } = wait, isFirst = true; ; isFirst = false) {
    const roundMs = clock.monotonicMs();
    const failure = await syncOnce(context, repository, isFirst, timeoutMs);
    if (interruption.signal.aborted) throw interruptedError();
    const reports = await reportStoreOf(replica).all();
    const waitedMs = clock.monotonicMs() - startMs;
    // The remote that has failed may have heard of servers that seem silent here.
    const lag = failure === null || failure.isLasting ? maxLagMs : null;
    const question = { name, commit, waitedMs, maxLagMs: lag, needsEqualFiles };
    const answer = rolloutOf(replica, reports, question);
    showProgress(context, answer);
    // A copy that the servers call needs no remote.
    const isCalled = serversOfTag(replica, reports, name).some(({ held }) => held?.isCollected);
    const obstacle = isCalled ? null : failure;
    // Without an answer of a remote, the tag's newest move and some servers may be missing here.
    if (obstacle === null) commit = answer.commit;
    const verdict = verdictOn(answer);
    const isOver = verdict === 'failed' || verdict === 'moved_on' || waitedMs >= waitMs;
    if (obstacle === null ? isOver || verdict !== null : isOver || obstacle.isLasting)
      return { answer, ...(obstacle && { obstacle: obstacle.text }) };
    const tookMs = clock.monotonicMs() - roundMs;
    const pauseMs = Math.min(Math.max(PAUSE_MS.least, tookMs), PAUSE_MS.most, waitMs - waitedMs);
    await sleep(clock, pauseMs, interruption.signal);
  }
}

/** Returns why no reports have come. Null if a remote that carries them has answered, or there is none. */
async function syncOnce(
  context: Context,
  repository: Repository,
  isFirst: boolean,
  timeoutMs: number,
): Promise<{ readonly text: UserText; readonly isLasting: boolean } | null> {
  const { replica, location, arrivals } = repository;
  const isStorage = (remote: Remote): boolean =>
    endpointOrNull(remote, location.root)?.storage != null;
  const all = await throughUpLinks(repository, await currentRemotes(replica), true);
  // A storage gets the move, and has nothing to say after that.
  const remotes = isFirst ? all : all.filter((remote) => !isStorage(remote));
  const heard = remotesReportedTo(repository);
  heard.clear();
  const limits = { connectMs: timeoutMs, idleMs: timeoutMs };
  const options = { ...limits, withFailover: true, backOffAfterRefusedLogin: !isFirst };
  const { verdict } = await exchangeWithRemotes(
    context,
    repository,
    remotes,
    'sync',
    'everything',
    options,
  );
  // This copy may be one of the servers.
  await arrivals.settleIfNoted();
  await ownDelivery(repository);
  if (isFirst) await warnOfGaps(context, verdict);
  if (all.length === 0 || verdict.answered.some((name) => heard.has(name))) return null;
  const [failed] = verdict.failures;
  if (failed !== undefined) {
    const { code, message } = failed.error;
    const isLasting = code === 'denied' || all.every(isStorage);
    return { text: `${failed.name}: ${message}`, isLasting };
  }
  if (all.every(isStorage)) return { text: BEHIND_STORAGE, isLasting: true };
  return { text: 'no remote is online', isLasting: false };
}

/** For `wn tag --show`. Fetches reports, but no commits, so that no file changes. */
export async function serversNow(
  context: Context,
  repository: Repository,
  name: string,
  timeoutMs: number,
): Promise<Rollout> {
  const { replica } = repository;
  const store = reportStoreOf(replica);
  await ownDelivery(repository);
  const heard = remotesReportedTo(repository);
  heard.clear();
  const hasServers = serversOfTag(replica, await store.all(), name).length > 0;
  const fetching = hasServers
    ? fetchReports(context, repository, timeoutMs)
    : fetchReports(withoutQuestions(context), repository, Math.min(timeoutMs, FIRST_LOOK_MS));
  const isFresh = (await fetching.catch(rethrowIfBug)) === true;
  if (hasServers && !isFresh && replica.config.remotes.length > 0)
    await notice(context, 'no remote has sent reports, so these may be out of date');
  const reports = await store.all();
  if ([...heard.values()].some(({ tagsOfStrangers }) => tagsOfStrangers.includes(name)))
    await notice(
      context,
      say`${name} has servers that this copy doesn’t know yet; to list them, first run: ${wn('sync')}`,
    );
  else if (hasUnknownMove(replica, reports, name))
    await notice(
      context,
      say`servers have a move of ${name} that this copy lacks; to get it: ${wn('sync')}`,
    );
  return rolloutNow(replica, reports, name);
}
