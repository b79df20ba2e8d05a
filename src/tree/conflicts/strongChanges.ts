/** The uncommitted changes that only the group can take, each with the user's next step. */
import { orNull } from '../../core/errors.js';
import { changesNeedingStrong } from '../commit/boundFiles.js';
import type { WorkCopyWithoutCommit } from '../commit/edit.js';
import { findPendingCommits } from '../commit/pendingFiles.js';
import { inPendingCommit } from '../commit/pendingParts.js';
import {
  filesForOneAnswer,
  leftOutAsDisputed,
  withDisputeHints,
  type DisputedFiles,
} from './disputeHints.js';
import { countDisputes, listDisputes, type RaceDispute } from './disputes.js';
import type { UncommittedChange } from '../scan/uncommitted.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

export interface StrongChanges {
  readonly needStrong: readonly HeldPath[];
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
  const found = await findPendingCommits(
    { replica: work.replica, dir: work.dir, state },
    () => changes,
  );
  const pending = new Set(found.flatMap((each) => each.changes));
  const rest = others.filter((change) => !pending.has(change));
  const parts = others.flatMap((change) =>
    pending.has(change) ? inPendingCommit(change.path) : [],
  );
  const needStrong = [...disputed, ...changesNeedingStrong(work, state, rest), ...parts];
  return {
    needStrong,
    disputes: countDisputes(work.replica, disputes),
    disputedTogether: filesForOneAnswer(work.replica, disputes),
  };
}

/** What a commit has left out, after an exchange that may have moved those files or lost a race. */
export async function leftOutAfterExchange(
  work: WorkCopyWithoutCommit,
  before: readonly HeldPath[],
  disputes: readonly RaceDispute[],
): Promise<readonly HeldPath[]> {
  const refused = await withoutEndedPending(work, before);
  const state = await work.treeState();
  // A path that can't be read, as on a disk that is away, keeps its reason.
  const isThere = ({ path }: HeldPath): boolean =>
    state.entries.has(path) || orNull(() => work.dir.stat(path) === null) !== true;
  if (refused.every(isThere))
    return withDisputeHints(await withReleasesExplained(work, refused), disputes);
  const { needStrong } = await strongChangesAmong(work, (await work.status()).changes);
  if (needStrong.length === 0) return refused;
  const paths = new Set(needStrong.map(({ path }) => path));
  return [...refused.filter((each) => isThere(each) && !paths.has(each.path)), ...needStrong];
}

/** The exchange may have brought the news that the group has accepted a pending commit. */
async function withoutEndedPending(
  work: WorkCopyWithoutCommit,
  refused: readonly HeldPath[],
): Promise<readonly HeldPath[]> {
  const wasPending = ({ reason }: HeldPath): boolean => reason === 'pending_commit';
  if (!refused.some(wasPending)) return refused;
  const changed = new Set((await work.status()).changes.map(({ path }) => path));
  return refused.filter((each) => !wasPending(each) || changed.has(each.path));
}

/** The hint for a strong commit would bind a file again whose release has just arrived. */
async function withReleasesExplained(
  work: WorkCopyWithoutCommit,
  refused: readonly HeldPath[],
): Promise<readonly HeldPath[]> {
  const { view } = work.replica;
  const mayBeReleased = ({ path, reason }: HeldPath): boolean => {
    const entry = reason === 'needs_strong' && view.entry(path);
    const fields = entry ? view.record(entry.node).strong?.fields.values() : undefined;
    return [...(fields ?? [])].some(({ released }) => released !== null);
  };
  if (!refused.some(mayBeReleased)) return refused;
  const { needStrong } = await strongChangesAmong(work, (await work.status()).changes);
  const bound = new Set(needStrong.map(({ path }) => path));
  const message = 'was strong until this sync, which has brought its release';
  const repair = 'the next commit takes it';
  return refused.map((each) =>
    mayBeReleased(each) && !bound.has(each.path)
      ? heldPath('strong_released', each.path, { message, repair })
      : each,
  );
}
