/**
 * Keeps incoming changes out of inner repositories (`core/innerRepository.ts`). A file doesn't move out
 * of one either, since it may have edits that this workspace's members must not read. The folder itself
 * moves in one piece.
 */
import { holdsRepository, INNER_REPOSITORY, repositoryFinder } from '../../core/innerRepository.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Draft } from '../../repo/draft.js';
import { isAtOrBelow, matchesPathFilter, overlapsPathFilter, parentPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { isPrivacyUpToDate } from './applyPrivacy.js';
import type { MaterialiseResult } from './materialise.js';
import { catchPathFault, statOf, unlessPathFault } from './onDisk.js';
import type { PassTotals } from './passTotals.js';
import { isSameNameOnDisk, type WritePlanInput } from './plan.js';
import { afterFolderRename } from './renameFolders.js';
import type { WriteTargets } from './targets.js';
import { isUpToDate } from './upToDate.js';
import { unsyncedAfterWriting } from './withheld.js';
import { unwrittenPath } from '../paths/holds.js';

export interface InnerRepositoryPlan {
  /** The targets that may be written. */
  readonly targets: WriteTargets;
  /** The worknodes that stay outdated. */
  readonly held: readonly NodeId[];
  /** The inner repositories for which changes wait. */
  readonly waiting: ReadonlySet<string>;
  /** Paths whose changes nobody waits for, because `.wnignore` names them. */
  readonly withheld: readonly string[];
  /** Such files that were deleted or moved out. They stay on disk, untracked. */
  readonly forgotten: readonly TreeEntry[];
  /** The new path of each inner repository that moves. */
  readonly moves: ReadonlyMap<string, string>;
}

/** Only reads. */
export function planInnerRepositories(
  input: WritePlanInput,
  all: WriteTargets,
): InnerRepositoryPlan {
  const { replica, dir, state } = input;
  const [repositoryOf, isUnsynced] = [repositoryFinder(dir), unsyncedAfterWriting(input)];
  const plan = {
    targets: new Map(all),
    held: [] as NodeId[],
    waiting: new Set<string>(),
    withheld: [] as string[],
    forgotten: [] as TreeEntry[],
    moves: new Map<string, string>(),
  };
  const hold = (node: NodeId): void => {
    plan.targets.delete(node);
    plan.held.push(node);
  };
  for (const [node, target] of all) {
    const from = target?.type === 'folder' ? state.pathOf(node) : null;
    if (target === null || from === null || from === target.path || repositoryOf(from)) continue;
    if (holdsRepository(dir, from) || hasArrived(input, from, target.path))
      plan.moves.set(from, target.path);
  }
  const destinations = new Set(plan.moves.values());
  for (const [node, target] of all) {
    if (target !== null && isAtOrBelow(target.path, destinations)) {
      hold(node);
      continue;
    }
    const [from, to] = [repositoryOf(state.pathOf(node) ?? ''), repositoryOf(target?.path ?? '')];
    const folder = from ?? to;
    if (folder === undefined) continue;
    const known = state.entryOf(node);
    const isInPlace = known !== undefined && known.path === target?.path;
    if (isInPlace && isUpToDate(replica, known) && isPrivacyUpToDate(replica, known)) continue;
    const inside = from === undefined ? target! : known!;
    if (!isUnsynced(inside)) plan.waiting.add(folder);
    else if (to === undefined) {
      plan.forgotten.push(known!);
      continue;
    } else plan.withheld.push(inside.path);
    hold(node);
    // At its old path, a file that has moved in would look synced, but its edits would reach nobody.
    if (from === undefined && known && isUnsynced(inside)) plan.targets.set(node, null);
  }
  return plan;
}

/** True if a killed process has renamed the folder, but not recorded that. */
function hasArrived({ dir, state }: WritePlanInput, from: string, to: string): boolean {
  const isGone = unlessPathFault(() => statOf(dir, from) === null) === true;
  return isGone && !state.entries.has(to) && holdsRepository(dir, to);
}

/** Call it before a batch is planned. Adds to `outcome` what waits. */
export async function spareInnerRepositories(
  input: WritePlanInput,
  all: WriteTargets,
  outcome: PassTotals,
): Promise<InnerRepositoryPlan> {
  const { replica, state } = input;
  const plan = planInnerRepositories(input, all);
  // A file in a moved folder needs its own mark, since the folder's is removed.
  for (const node of plan.held) replica.markOutdated(node);
  for (const { node } of plan.forgotten) replica.markOutdated(node);
  for (const folder of plan.waiting)
    outcome.faults.set(folder, unwrittenPath('inner_repository', folder, INNER_REPOSITORY));
  for (const path of plan.withheld) outcome.withheld.add(path);
  const removed = plan.forgotten.map(({ path }) => path);
  if (removed.length > 0) await state.store(replica, [], removed);
  return plan;
}

/** Call it after the batch is written, so that the new parent folders exist with their modes. */
export async function moveInnerRepositories(
  input: WritePlanInput,
  moves: InnerRepositoryPlan['moves'],
  outcome: PassTotals,
): Promise<void> {
  const { replica, dir, state } = input;
  for (const [from, to] of moves) {
    const isMoved = catchPathFault(outcome.faults, from, () => {
      if (hasArrived(input, from, to)) return true;
      const hasParent = parentPath(to) === '' || state.entries.has(parentPath(to));
      const isFree = statOf(dir, to) === null || isSameNameOnDisk(dir, from, to);
      if (!hasParent || !isFree || matchesPathFilter(to, [from])) return false;
      dir.rename(from, to);
      return true;
    });
    if (isMoved === null) continue;
    // The next attempt removes the old parent, or finds the place free. The last one reports the path.
    outcome.overtaken.add(to);
    if (!isMoved) continue;
    const { put, removed } = afterFolderRename(state, from, to);
    await state.store(replica, put, [...removed]);
    outcome.written += 1;
  }
}

/** A command must report that its own change waits, even if earlier ones wait for the same folder. */
export function withoutChangedRepositories(
  before: MaterialiseResult,
  { replica: { view }, dir }: Pick<WritePlanInput, 'replica' | 'dir'>,
  state: TreeState,
  { targets, parents }: Draft,
): MaterialiseResult {
  if (before.unwritten.length === 0) return before;
  const changed = [...targets]
    .flatMap((node) => (node === null ? [] : [state.pathOf(node), view.pathOf(node)]))
    .flatMap((path) => path || []);
  const isChanged = (folder: string): boolean =>
    overlapsPathFilter(folder, changed) ||
    [...parents].some((node) => matchesPathFilter(view.pathOf(node) ?? '', [folder]));
  const unwritten = before.unwritten.filter(
    ({ path }) => !holdsRepository(dir, path) || !isChanged(path),
  );
  return { ...before, unwritten };
}
