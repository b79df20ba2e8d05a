/** Deletes files and folders in one commit, which has none of their uncommitted changes. */
import { safeAndNext, WnError } from '../../core/errors.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Path } from '../../core/ports.js';
import type { OpSink } from '../../repo/draft.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import type { Replica } from '../../repo/replica.js';
import { readSavedNote, removeSavedFile } from '../../repo/upkeep/api.js';
import { addOpsUnlessOwned } from '../fields/owned.js';
import { checkCanDiscard } from './restoreDrafts.js';
import { draftsIn, prepareBackup, writeSavedFile, type Drafts } from './savedVersions.js';
import { matchesPathFilter } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import { statOf } from '../write/onDisk.js';
import { unwrittenPaths } from '../write/upToDate.js';
import { deleteOps, type ChangeCommitter } from '../commit/edit.js';
import { FilelessCopy } from '../commit/filelessCopy.js';
import { forgetGoneFiles } from '../commit/revival.js';
import type { CommitOutcome, WorkCopy } from '../commit/workCopy.js';

export interface RemoveRequest {
  /** Of several, none is below another. */
  readonly path: string | readonly string[];
  readonly force: boolean;
  readonly message: string | null;
  /** Leaves files that were never committed on disk, as Git does. */
  readonly leavesNewFiles?: boolean;
  /** Called with the files whose uncommitted content `force` has discarded, if there are any. */
  readonly onDiscarded?: (paths: readonly string[]) => Promise<void>;
}

/**
 * Throws `not_found`; `conflict` if the strong log owns the file; `exists` if there are uncommitted
 * changes. `force` discards those, and keeps them on this device for `readSavedVersion`.
 */
export async function removeWorknode(
  work: WorkCopy,
  { path: given, force, message, leavesNewFiles = false, onDiscarded }: RemoveRequest,
  by: ChangeCommitter<CommitOutcome>,
): Promise<CommitOutcome> {
  const paths = [given].flat();
  for (const path of paths) {
    checkCanDiscard(work, work.replica, path);
    if (path === '')
      throw new WnError('invalid', 'the workspace itself is not a file', {
        safe: 'nothing was changed',
      });
    if (!force) refuseOmittedBelow(work.replica, path);
    if (!force) await refuseUnwrittenBehindLink(work, path);
  }
  const findDrafts = async (state: TreeState): Promise<Drafts> => {
    if (work instanceof FilelessCopy) return new Map();
    const drafts = draftsIn(work.dir, state, await work.status(paths, state));
    const isNew = (path: string): boolean => !state.entries.has(path) && !drafts.get(path);
    return new Map([...drafts].filter(([path]) => !(leavesNewFiles && isNew(path))));
  };
  const commitDeletes = async (): Promise<CommitOutcome> =>
    by.change(message, (draft) => addDeletes(work.replica, draft, paths));
  if (!force) {
    refuseDrafts(await findDrafts(await work.treeState()));
    return commitDeletes();
  }
  const committed = paths.flatMap((path) => pathsAtOrBelow(work.replica, path));
  const saved = new Map<string, Path>();
  let outcome: CommitOutcome;
  try {
    // Before the delete, or a commit by cron in between would bring the edited files back.
    await work.transact(async (state) => takeOff(work, state, await findDrafts(state), saved));
    outcome = await commitDeletes();
  } catch (error) {
    if (saved.size > 0) await work.transact(() => putBack(work, saved));
    throw error;
  } finally {
    if (saved.size > 0) await onDiscarded?.([...saved.keys()].reverse());
  }
  // Otherwise, a file that an undo revives would count as deleted on this disk.
  await work.transact((state) => forgetGoneFiles(work, state, committed));
  return outcome;
}

function pathsAtOrBelow({ view }: Replica, path: string): readonly string[] {
  const below = view.entry(path)?.type === 'folder' ? [...view.walk(path)] : [];
  return [path, ...below.map((entry) => entry.path)];
}

function addDeletes(replica: Replica, draft: OpSink, paths: readonly string[]): void {
  const ops = paths.flatMap((path) => deleteOps(replica, path));
  const [first = '', ...more] = paths;
  const command = wn('rm', { strong: true }, [workspacePath(first), ...more.map(workspacePath)]);
  const hint = safeAndNext('nothing was deleted', say`let the group decide: ${command}`);
  addOpsUnlessOwned(draft, replica, ops, hint);
}

/** Takes the drafts off the disk, and notes in `saved` where each is kept. */
async function takeOff(
  work: WorkCopy,
  state: TreeState,
  drafts: Drafts,
  saved: Map<string, Path>,
): Promise<void> {
  const { dir } = work;
  for (const path of [...drafts.keys()].sort().reverse()) {
    const over = statOf(dir, path);
    if (over?.kind === 'folder') dir.removeFolder(path);
    const { saveAs } = await prepareBackup(work, state, path, drafts.get(path));
    if (over === null || saveAs === undefined) continue;
    dir.remove(path, { saveAs, over });
    saved.set(path, saveAs);
  }
}

/** After a failed delete. Leaves in `saved` the files whose place an incoming version has taken. */
async function putBack(work: WorkCopy, saved: Map<string, Path>): Promise<void> {
  const { storage } = work.replica.ports;
  for (const [path, file] of saved) {
    const note = readSavedNote(storage, file);
    if (note === null || statOf(work.dir, path) !== null) continue;
    writeSavedFile(work, { file, note });
    await removeSavedFile(storage, file);
    saved.delete(path);
  }
}

function refuseDrafts(drafts: Drafts): void {
  const [first] = drafts.keys();
  if (first === undefined) return;
  throw new WnError('exists', `${first} has changes that are not committed`, {
    safe: 'nothing was deleted',
    hint: say`commit first, or run: ${wn('rm', { force: true }, [asTyped('PATH')])}`,
  });
}

function refuseOmittedBelow(replica: Replica, path: string): void {
  const folder = new OmittedFolders(replica).below(path);
  if (folder === null) return;
  throw new WnError('exists', `${path} also holds ${folder}, which this copy leaves out`, {
    safe: 'nothing was deleted',
    hint: say`to delete that on all devices, too: ${wn('rm', { force: true }, [asTyped('PATH')])}`,
  });
}

/** A folder that was moved behind a link gets no changes, so those of colleagues would be on no disk. */
async function refuseUnwrittenBehindLink(work: WorkCopy, path: string): Promise<void> {
  const { replica, dir } = work;
  if (statOf(dir, path)?.kind !== 'symlink' || replica.view.entry(path)?.type === 'symlink') return;
  const unwritten = unwrittenPaths(replica, await work.treeState(), dir);
  const first = unwritten.find((each) => matchesPathFilter(each, [path]));
  if (first === undefined) return;
  const file = [workspacePath(path)] as const;
  throw new WnError('exists', `${first} has received changes that never reached this disk`, {
    safe: 'nothing was deleted',
    hint: say`to get them: ${wn('restore', file, { at: 'HEAD', to: 'DIR' })}; then: ${wn('rm', { force: true }, file)}`,
  });
}
