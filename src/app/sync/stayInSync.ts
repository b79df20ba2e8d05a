/** Runs `wn sync --follow`. */
import { WnError, messageAndHint } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { Remote } from '../../repo/config/api.js';
import { RemoteSupervisor } from '../live/follow.js';
import type { Context } from '../workspace/context.js';
import { tryIntroduceDevice } from '../remotes/exchangeAll.js';
import { withLiveWorkspace } from '../live/liveWorkspace.js';
import { ConflictWatch } from '../trouble/watchTrouble.js';
import { autoCommitSavedFiles } from '../live/saves.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { FollowReport } from '../live/follower.js';
import { openRepositoryToHeal } from '../workspace/repository.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { warnOfUndelivered } from '../remotes/fileTrouble.js';
import { presentNotices, untoldNotices } from '../findings/presentNotices.js';
import { semaphore } from '../../core/pool.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { invocationOf } from '../workspace/invocation.js';
import { chooseRemotes, isWanted, NO_REMOTE } from './chooseRemotes.js';
import { commitBeforeExchange } from './commitStep.js';
import type { SynchroniseOptions } from './types.js';
import { checkBeforeSync, explainDamage, pullLostCommits } from './healStep.js';
import { watchDamage } from '../trouble/watchDamage.js';
import { watchStoredRequests } from '../trouble/watchRequests.js';
import { watchVoidDecisions } from '../trouble/watchVoid.js';

/**
 * Stays connected to the remotes until it is interrupted. If asked to commit, also commits each later
 * save, unless the commit is under a claim. Throws `usage` if there are no remotes.
 */
export async function stayInSync(
  context: Context,
  options: SynchroniseOptions,
  told: (what: FollowReport) => Promise<void>,
): Promise<void> {
  const repository = await openRepositoryToHeal(context);
  await checkBeforeSync(context, repository);
  const { remotes } = await chooseRemotes(repository, options);
  if (remotes.length === 0) throw new WnError('usage', 'nothing to follow', { hint: NO_REMOTE });
  await pullLostCommits(context, repository, { remotes, lan: null });
  const commitsSaves = options.commit !== null && repository.replica.author.tokens.length === 0;
  // After a restart of its service, the first commit must not take what the later ones have held.
  const isScheduled = commitsSaves && !context.interactive;
  const first = { context, repository, options: { ...options, isScheduled } };
  const { waits, heldBack, damage } = await commitBeforeExchange(first);
  if (heldBack !== null && !commitsSaves) throw heldBack;
  if (damage !== null && !commitsSaves) await explainDamage(repository, damage);
  if (waits !== null) await context.stderr.write(`${waits}\n`);
  await tryIntroduceDevice(context, repository);
  const warn = (text: UserText): Promise<void> =>
    context.stderr.write(`${escapeTerminal(printText(text, invocationOf(context)))}\n`);
  if (options.commit !== null && !commitsSaves)
    await warn(say`under a claim, wn commits only once; for later changes, run ${wn('commit')}`);
  await withLiveWorkspace(context, repository, (live) => {
    const tell = (text: UserText): void =>
      void warn(text).catch((error: unknown) => live.fail(error));
    watchDamage(live, tell);
    watchVoidDecisions(live, tell);
    watchStoredRequests(live, tell);
    if (commitsSaves)
      autoCommitSavedFiles(live, new ConflictWatch(live), (problem) =>
        warn(messageAndHint(problem)),
      );
    const now = async (): Promise<readonly Remote[]> =>
      remotesToFollow(context, await currentRemotes(repository.replica, live.shared), options);
    const reportWithNotices = async (what: FollowReport): Promise<void> => {
      // `watchDamage` reports what was healed.
      const untold = await live.read(() =>
        untoldNotices(repository, ({ place }) => place !== 'note'),
      );
      const report = { ...what, ...untold };
      const output = context.quiet && !context.json ? 'quiet' : 'full';
      const markTold = await presentNotices(context, report, output);
      await told(report);
      if (context.interruption.reason !== 'EPIPE') await live.write(markTold);
      if (context.quiet) await warnOfUndelivered(context, [{ ...what, name: what.remote }]);
    };
    // Otherwise two remotes could both report the same notice.
    const oneAtATime = semaphore(1);
    const report = (what: FollowReport): Promise<void> =>
      what.error === null ? oneAtATime(() => reportWithNotices(what)) : told(what);
    return new RemoteSupervisor(context, live, now, report).run();
  });
}

/** Leaves out a ticket's folders and storages, if wn can stay connected to another of its addresses. */
function remotesToFollow(
  { cwd }: Context,
  all: readonly Remote[],
  { remotes: names }: SynchroniseOptions,
): readonly Remote[] {
  const wanted = all.filter((remote) => isWanted(remote, names));
  const fit = wanted.filter(
    (remote) => remote.learned !== true || endpointOrNull(remote, cwd)?.canFollow,
  );
  return fit.some(({ learned }) => learned) ? fit : wanted;
}
