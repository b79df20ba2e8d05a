/** The uncommitted changes that only the group can take, each with the user's next step. */
import { changesNeedingStrong } from '../commit/boundFiles.js';
import type { WorkCopyWithoutCommit } from '../commit/edit.js';
import type { SkippedPath } from '../paths/names.js';
import { leftOutAsDisputed } from './disputeHints.js';
import { listDisputes } from './disputes.js';
import type { UncommittedChange } from '../scan/uncommitted.js';

export interface StrongChanges {
  readonly needStrong: readonly SkippedPath[];
  /** The number of disputed places in them. */
  readonly disputes: number;
}

export async function strongChangesAmong(
  work: WorkCopyWithoutCommit,
  changes: readonly UncommittedChange[],
  /** False if the scan had paths. */
  isAll = true,
): Promise<StrongChanges> {
  if (changes.length === 0) return { needStrong: [], disputes: 0 };
  const disputes = await listDisputes(work, undefined, changes);
  const paths = new Set(disputes.map(({ path }) => path));
  const disputed = leftOutAsDisputed(work.replica, [...paths], disputes, isAll);
  const others = changes.filter(({ path }) => !paths.has(path));
  const needStrong = [...disputed, ...changesNeedingStrong(work, await work.treeState(), others)];
  return { needStrong, disputes: disputes.length };
}
