/**
 * The steps that take changes out of a commit. `wn status` runs the same steps, so it says what a
 * commit would do. They store nothing and need no lock. `../paths/holds.ts` has the reasons.
 */
import type { HeldPath } from '../paths/holds.js';
import { withoutChanges, withoutHeld } from '../scan/leftOut.js';
import type { Findings } from '../scan/moves.js';
import type { TreeState } from '../snapshot/state.js';
import type { CommitOptions, ScanGuard } from './commitTypes.js';
import { findChanges, type FindOptions, type FoundChanges } from './findChanges.js';
import { doubtedNewPaths } from './hookPoints.js';
import { permittedChanges } from './permittedChanges.js';
import { judgeSaves, leftOutAsStale, type SaveVerdicts } from './staleSavePolicy.js';
import { unreadableFiles } from './unreadableFiles.js';
import type { WorkCopy } from './workCopy.js';

export type HoldOptions = Omit<CommitOptions, 'message'> &
  FindOptions & { readonly isStatus?: true };

export interface ScannedFolder {
  readonly work: WorkCopy;
  readonly state: TreeState;
  readonly guard: ScanGuard | undefined;
}

/** Scans the folder. What stays out here is no change, so `wn status` doesn't count it as one. */
export async function findMeantChanges(
  { work, state, guard }: ScannedFolder,
  options: HoldOptions,
): Promise<FoundChanges> {
  const { replica, dir, commitsEachSave } = work;
  const scanned = await replica.progress.interruptible(() =>
    findChanges({ replica, dir, state, commitsEachSave }, options),
  );
  if (options.force === true) return scanned;
  const { found, moves } = scanned;
  const meant = { found: guard?.(state, found, moves) ?? found, moves };
  const doubted =
    options.isStatus || isByUser(options) ? doubtedNewPaths(work, meant, options) : [];
  return { ...scanned, ...withoutChanges(meant, doubted) };
}

/** False for the commits that `wn` makes for its own purposes, such as that of a restore. */
export function isByUser({ named, unattended, automatic }: HoldOptions): boolean {
  return named === true || unattended === true || automatic === true;
}

/**
 * Holds the changes that stay uncommitted. They still count as changes, for `wn status` and for all
 * that protects uncommitted work. `known` are the holds that the caller has found by itself.
 */
export async function holdChanges(
  { work, state }: ScannedFolder,
  changes: FoundChanges,
  options: HoldOptions,
  known: readonly HeldPath[] = [],
): Promise<Findings & { readonly saves: SaveVerdicts }> {
  const { replica, dir } = work;
  const places = { replica, dir, state, schema: work.schemaInForce() };
  let { found, moves } = permittedChanges(work, state, changes, options);

  const { modified } = found;
  const findSecrets = () => modified.flatMap((item) => changes.secrets.refusalOf(item) ?? []);
  if (modified.length > 0)
    found = withoutHeld(found, await replica.progress.interruptible(findSecrets));
  found = withoutHeld(found, unreadableFiles(places, { found, moves }));

  const explained = new Set(found.refused.map(({ path }) => path));
  const unexplained = known.filter(({ path }) => !explained.has(path));
  ({ found, moves } = withoutChanges({ found, moves }, unexplained));

  const saves = await judgeSaves(work, places, { found, moves }, options);
  return { ...withoutChanges({ found, moves }, saves.held.map(leftOutAsStale)), saves };
}
