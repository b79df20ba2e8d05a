/** The commits that `wn log` lists for people. `HEAD` is the first of them, and `HEAD~N` counts them. */
import { stampTime } from '../../core/model/hlc.js';
import type { Op } from '../../core/model/op.js';
import { includes, withoutHalfChanges, type CommitRef } from '../../repo/history/api.js';
import {
  combineByPath,
  momentOfCommit,
  strongIndexAt,
  type Moment,
  nodeOpsInCommits,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isMemberDecision } from '../../repo/strong/api.js';
import { isTagCommit } from '../../repo/tags/api.js';
import { isAutosave } from '../../tree/history/autosaveRuns.js';
import { messageOf } from './commit.js';
import {
  frontierBeforeStamp,
  openTimeline,
  stampOfListed,
  type TimelineCommit,
  type TimelineOptions,
} from './timeline.js';
import { belongsToRun } from '../../tree/history/triggerRuns.js';
import { areOnlyJobFiles, onlyRecordsJobs } from '../../tree/history/jobRecords.js';
import { JOBS_FOLDER } from '../../core/model/jobFiles.js';

const RIGHTS_OPS: readonly Op['op'][] = [
  'genesis',
  'device',
  'grant',
  'revoke',
  'seen',
  'format',
  'barrier',
];

/** What a commit changes, if that is no file, or only the record of a trigger's run. Git has no commits for such changes. */
export type UnlistedKind = 'rights' | 'tag' | 'run';

/** Null for a listed commit, and if this device can't read all of the commit. */
export function unlistedKindOf(replica: Replica, commit: TimelineCommit): UnlistedKind | null {
  const { history, fold } = replica;
  if ('at' in commit) {
    if (isMemberDecision(commit)) return 'rights';
    return commit.writes.some(({ node }) => belongsToRun(replica, node)) &&
      areOnlyJobFiles(
        replica,
        commit.writes.map(({ node }) => node),
      )
      ? 'run'
      : null;
  }
  if (commit.autosaves !== undefined) return null;
  if (isTagCommit(replica, commit)) return 'tag';
  if (onlyRecordsRuns(replica, commit)) return 'run';
  const groups = fold.groups.of(history.commit(commit));
  // An earlier part may have changed files. The barrier's only other part is the upgrade of the format.
  if (history.record({ log: commit.log, seq: commit.seq - 1 })?.part === true)
    return groups.some((group) => group?.ops.some(({ op }) => op === 'barrier')) ? 'rights' : null;
  const changesOnlyRights = groups.every((group) => group?.ops.length === 0)
    ? precedesDecision(replica, commit)
    : groups.every((group) => group?.ops.every(({ op }) => RIGHTS_OPS.includes(op)) === true);
  return changesOnlyRights ? 'rights' : null;
}

/** Stops at the first other file, so a large commit costs no more than a small one. */
function onlyRecordsRuns(replica: Replica, commit: CommitRef): boolean {
  if (replica.view.entry(JOBS_FOLDER) === null) return false;
  let hasRun = false;
  for (const { node } of nodeOpsInCommits(replica, [commit])) {
    if (!belongsToRun(replica, node)) return false;
    hasRun = true;
  }
  return hasRun && onlyRecordsJobs(replica, commit);
}

/**
 * For a commit without operations. One goes before each request that ends a member's right, and that
 * request may be only a vote, or fail. The other kind is a user's message for an automatic commit.
 */
function precedesDecision(replica: Replica, commit: CommitRef): boolean {
  const { authority, history, strong } = replica;
  if (!authority.roster.isStarted) return false;
  if (strong.decisions.isCut(commit)) return true;
  const previous = { log: commit.log, seq: commit.seq - 1 };
  if (history.record(previous) === null) return true;
  return messageOf(replica, previous) !== null && !isAutosave(replica, previous);
}

/** Newest first. A change in several parts counts once. */
export function* listedCommits(
  replica: Replica,
  options: Pick<TimelineOptions, 'path' | 'since' | 'until' | 'foldsRuns'>,
): Generator<TimelineCommit, void> {
  const isPart = (commit: TimelineCommit): boolean =>
    options.foldsRuns !== true &&
    !('at' in commit) &&
    replica.history.record(commit)?.part === true;
  for (const commit of openTimeline(replica, options).commits)
    if (!isPart(commit) && unlistedKindOf(replica, commit) === null) yield commit;
}

export interface ListedCommit {
  readonly commit: TimelineCommit;
  /** The commit, and all that the list has below it. */
  readonly moment: Moment;
}

/**
 * Skips the newest `steps` listed commits of a moment. The result keeps older work that the author of
 * the next commit hadn't seen, as after a rebase in Git. Otherwise `HEAD~1` would lack more than `HEAD`.
 */
export function listedCommitBack(
  replica: Replica,
  until: Moment,
  steps: number,
  foldsRuns: boolean,
): ListedCommit | null {
  let [left, index] = [steps, strongIndexAt(replica, until)];
  for (const commit of listedCommits(replica, { until, foldsRuns })) {
    if (left-- > 0) {
      if ('at' in commit) index = Math.min(index, commit.index - 1);
      continue;
    }
    const at = stampOfListed(replica.history, commit);
    // The list is sorted by time, so a slow clock can put a commit below an entry that it needs.
    const needed = 'at' in commit ? commit.index : momentOfCommit(replica, commit).strongIndex;
    const upToCommit = (part: Moment): Moment => {
      const older = frontierBeforeStamp(replica.history, part.frontier, at);
      const frontier = new Map(withoutHalfChanges(replica.history, older));
      if (!('at' in commit) && includes(part.frontier, commit))
        frontier.set(commit.log, commit.seq);
      const strongIndex = Math.min(Math.max(index, needed), strongIndexAt(replica, part));
      return { frontier, time: stampTime(at), strong: null, strongIndex };
    };
    return { commit, moment: combineByPath(replica, [until], ([part]) => upToCommit(part!)) };
  }
  return null;
}
