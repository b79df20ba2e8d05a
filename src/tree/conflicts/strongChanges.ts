/** The uncommitted changes that only the group can take, each with the user's next step. */
import { orNull } from '../../core/errors.js';
import { changesNeedingStrong } from '../commit/boundFiles.js';
import type { WorkCopyWithoutCommit } from '../commit/edit.js';
import { asPartOfLostCommit, lostCommitPartTest } from '../commit/partsOfLostCommits.js';
import type { SkippedPath } from '../paths/names.js';
import {
  filesForOneAnswer,
  leftOutAsDisputed,
  withDisputeHints,
  type DisputedFiles,
} from './disputeHints.js';
import { countDisputes, listDisputes, type RaceDispute } from './disputes.js';
import type { UncommittedChange } from '../scan/uncommitted.js';

export interface StrongChanges {
  readonly needStrong: readonly SkippedPath[];
  /** The number of disputed places in them. */
  readonly disputes: number;
  /** Present if several files are disputed, and one answer can decide them all. */
  readonly disputedTogether?: DisputedFiles | undefined;
}

export async function strongChangesAmong(
  work: WorkCopyWithoutCommit,
  changes: readonly UncommittedChange[],
): Promise<StrongChanges> {
  if (changes.length === 0) return { needStrong: [], disputes: 0 };
  const disputes = await listDisputes(work, undefined, changes);
  const paths = new Set(disputes.map(({ path }) => path));
  const disputed = leftOutAsDisputed(disputes);
  const others = changes.filter(({ path }) => !paths.has(path));
  const state = await work.treeState();
  const bound = changesNeedingStrong(work, state, others);
  for (const { path } of bound) paths.add(path);
  const isPart = await lostCommitPartTest({ replica: work.replica, dir: work.dir, state });
  const parts = others.filter(({ path }) => !paths.has(path) && isPart?.(path) === true);
  const needStrong = [...disputed, ...bound, ...parts.map(({ path }) => asPartOfLostCommit(path))];
  return {
    needStrong,
    disputes: countDisputes(work.replica, disputes),
    disputedTogether: filesForOneAnswer(work.replica, disputes),
  };
}

/** What a commit has left out, after an exchange that may have moved those files or lost a race. */
export async function leftOutAfterExchange(
  work: WorkCopyWithoutCommit,
  refused: readonly SkippedPath[],
  disputes: readonly RaceDispute[],
): Promise<readonly SkippedPath[]> {
  const state = await work.treeState();
  // A path that can't be read, as on a disk that is away, keeps its reason.
  const isThere = ({ path }: SkippedPath): boolean =>
    state.entries.has(path) || orNull(() => work.dir.stat(path) === null) !== true;
  if (refused.every(isThere)) return withDisputeHints(refused, disputes);
  const { needStrong } = await strongChangesAmong(work, (await work.status()).changes);
  if (needStrong.length === 0) return refused;
  const paths = new Set(needStrong.map(({ path }) => path));
  return [...refused.filter((each) => isThere(each) && !paths.has(each.path)), ...needStrong];
}
