/** Decides whether a trigger is due. Anchors, workers and `wn status` each do that from their own copy. */
import { memoize } from '../../core/collections.js';
import { rethrowIfBug } from '../../core/errors.js';
import { HLC_MAX } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import { frontierNow, includesAll, withoutHalfChanges } from '../../repo/history/api.js';
import { currentStateOf, stateAtMomentSync, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { listConflicts, pathsOfConflict } from '../../tree/conflicts/conflicts.js';
import { runsDownFrom } from '../../tree/history/triggerRuns.js';
import { foldersAboveAny } from '../../tree/paths/names.js';
import { entryAuthorHadExecuteRight, jobOfNode, type LoadedJob } from '../client/load.js';
import { isFinished } from '../model/job.js';
import { changesBetween, isWatched, mayBePurgedSince, type WatchedCommit } from './changes.js';
import { endOfBurstMs, isMadeByJob } from './commitKinds.js';
import { approvedState, dailyDueMs, lastUsedNumber, seenState } from './progress.js';
import type { LoadedTrigger } from '../client/triggerFile.js';

export interface DueRun {
  readonly is: 'due';
  /** It starts at this time, or once the last run has ended. */
  readonly atMs: number;
  readonly moment: Moment;
  /** The commits of people that no run has had. */
  readonly commits: readonly WatchedCommit[];
}

export type TriggerVerdict =
  | DueRun
  | { readonly is: 'idle' }
  | { readonly is: 'conflict'; readonly paths: readonly string[] }
  /** Of `commits`, which are all since the approved state, those in `waiting` need an approval. */
  | {
      readonly is: 'unapproved';
      readonly commits: readonly WatchedCommit[];
      readonly waiting: readonly WatchedCommit[];
    }
  /** This copy lacks something, such as commits of the last run. */
  | { readonly is: 'unknown'; readonly why: string };

/** Also finds a run that was cleared away. */
export function lastRunOf(replica: Replica, found: LoadedTrigger): LoadedJob | null {
  const [run] = runsDownFrom(replica, found.job.name, lastUsedNumber(replica, found));
  return run === undefined ? null : jobOfNode(replica, run.node);
}

/** False for a run that will never end, because it was deleted, or its worker was revoked. */
export function isUnderWay({ view }: Replica, run: LoadedJob | null): boolean {
  if (run === null || isFinished(run.job) || !view.record(run.node).shown) return false;
  return run.refusal === null || run.job.claimed;
}

/** Null while no worker may create a run, however long it waits. */
export async function nextRun(replica: Replica, found: LoadedTrigger): Promise<DueRun | null> {
  if (isFinished(found.job) || found.refusal !== null) return null;
  if (isUnderWay(replica, lastRunOf(replica, found))) return null;
  const verdict = await judgeTrigger(replica, found);
  return verdict.is === 'due' ? verdict : null;
}

export function judgeTrigger(replica: Replica, found: LoadedTrigger): Promise<TriggerVerdict> {
  return judge(replica, found).catch((error: unknown) => ({
    is: 'unknown',
    why: rethrowIfBug(error).message,
  }));
}

async function judge(replica: Replica, found: LoadedTrigger): Promise<TriggerVerdict> {
  const { paths, daily, trustsWriters } = found.job.trigger;
  const moment = presentMoment(replica);
  const isWhole = includesAll(moment.frontier, frontierNow(replica.history));
  const now = isWhole ? currentStateOf(replica) : stateAtMomentSync(replica, moment);
  // Only the present right counts, because an author chooses the time of a commit.
  const timeMs = replica.ports.clock.wallMs();
  const mayExecute = memoize(Infinity, (author: DeviceId) =>
    entryAuthorHadExecuteRight(replica, found.node, { author, timeMs }),
  );

  const seen = seenState(replica, found);
  const unseen = seen && changesBetween(replica, seen.moment, now, paths);
  const commits: WatchedCommit[] = [];
  for (const commit of unseen?.commits ?? [])
    if (commit.isNew && !(mayExecute(commit.author) && (await isMadeByJob(replica, commit))))
      commits.push(commit);
  const last = lastRunOf(replica, found);
  const isOwed =
    seen === null ||
    unseen!.isRejudged ||
    mayBePurgedSince(replica, seen.stored.purges, paths) ||
    (last !== null && !isFinished(last.job) && !isUnderWay(replica, last));
  if (daily === null && !isOwed && commits.length === 0) return { is: 'idle' };

  const conflicts = conflictsAt(replica, paths);
  if (conflicts.length > 0) return { is: 'conflict', paths: conflicts };
  if (!trustsWriters) {
    const since = changesBetween(replica, approvedState(replica, found).moment, now, paths).commits;
    const waiting = since.filter(({ author }) => !mayExecute(author));
    if (waiting.length > 0) return { is: 'unapproved', commits: since, waiting };
  }
  const burstEndMs = (): number => (isOwed ? 0 : endOfBurstMs(replica, commits, moment.frontier));
  return {
    is: 'due',
    atMs: daily === null ? burstEndMs() : dailyDueMs(replica, found),
    moment,
    commits,
  };
}

export function presentMoment({ history, strong }: Replica): Moment {
  const frontier = withoutHalfChanges(history, frontierNow(history));
  return { frontier, time: HLC_MAX, strong: null, strongIndex: strong.index };
}

function conflictsAt(replica: Replica, paths: readonly string[]): readonly string[] {
  const above = foldersAboveAny(paths);
  const all = new Set(listConflicts(replica).flatMap(pathsOfConflict));
  return [...all].filter((path) => isWatched(path, paths) || above.has(path));
}
