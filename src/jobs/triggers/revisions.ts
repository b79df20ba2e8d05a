/** Names the commits on a trigger's paths as users type them. */
import { listedCommits } from '../../app/results/listedCommits.js';
import { commitsOfChange, includes } from '../../repo/history/api.js';
import { momentOfCommit, momentWithAll, type CommitMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { WatchedCommit } from './changes.js';
import type { DueRun } from './verdict.js';
import { SHORT_ID_CHARS, shortCommitId } from '../../tree/history/undoMessage.js';
import { idOfMoment } from '../../app/results/revisionId.js';
import { approvedState } from './progress.js';
import type { LoadedTrigger } from '../client/triggerFile.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';

type Ref = WatchedCommit['ref'];

/** For a change in several parts, the id of the last, which `wn log` shows. */
export function shortIdOf({ history, strong }: Replica, ref: Ref): string {
  const id =
    typeof ref === 'number'
      ? strong.history.commit(ref).request
      : history.commit(commitsOfChange(history, ref).at(-1)!).id;
  return shortCommitId(id);
}

/** The newest commit that the run is for. */
export function revisionOfRun(replica: Replica, { commits, moment }: DueRun): string {
  const newest = commits.at(-1)?.ref;
  if (newest !== undefined) return shortIdOf(replica, newest);
  const [listed] = listedCommits(replica, { until: moment });
  return shortIdOf(replica, 'at' in listed! ? listed.index : listed!);
}

/** The fewest of these commits, which are sorted by time, that have all the others in their past. */
export function headsAmong(replica: Replica, commits: readonly WatchedCommit[]): readonly string[] {
  const heads = new Map<Ref, CommitMoment>();
  for (const { ref } of commits.toReversed()) {
    const isIn = ({ frontier, strongIndex }: CommitMoment): boolean =>
      typeof ref === 'number' ? ref <= strongIndex : includes(frontier, ref);
    if (heads.values().some(isIn)) continue;
    heads.set(ref, momentOfWatched(replica, ref));
  }
  return [...new Set(heads.keys().map((ref) => shortIdOf(replica, ref)))];
}

/** The command that shows all that an approval of these commits would add at the trigger's paths. */
export function diffSinceApproval(
  replica: Replica,
  found: LoadedTrigger,
  commits: readonly WatchedCommit[],
): UserText {
  const { moment: approved } = approvedState(replica, found);
  const added = commits.map(({ ref }) => momentOfWatched(replica, ref));
  const ids = [approved, momentWithAll(replica, [approved, ...added])].map(
    (moment) => idOfMoment(replica, moment, SHORT_ID_CHARS) ?? 'HEAD',
  );
  const paths = found.job.trigger.paths.filter((path) => path !== '').map(workspacePath);
  // A file that was moved to the paths must show with its content.
  return wn('diff', { 'no-renames': true }, [...ids.map(asTyped), ...paths]);
}

function momentOfWatched(replica: Replica, ref: Ref): CommitMoment {
  return momentOfCommit(
    replica,
    typeof ref === 'number' ? replica.strong.history.commit(ref) : ref,
  );
}
