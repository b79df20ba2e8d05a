/**
 * Compares the files of a folder that was copied or restored with the history, before anything is
 * committed. Corrects the tree state so that `materialise.ts` brings older files up to date.
 */
import { orNull } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { keepApart, type RenamedLocalFile } from '../commit/adoptFiles.js';
import { findChanges } from '../commit/findChanges.js';
import type { WorkCopy } from '../commit/workCopy.js';
import type { TreeState } from '../snapshot/state.js';
import type { Findings } from '../scan/moves.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { savedCopyPath } from '../write/materialise.js';
import { statOf, unlessPathFault } from '../write/onDisk.js';
import type { DisplacedEdit } from './displacedEdits.js';
import { removeEmptiedFolders, removeLeftOver } from './leftOvers.js';
import { explainNewerFiles, noteUnexplainedFiles } from './newerFiles.js';
import { findOlderFiles, type EditOfOlder, type OlderFiles } from './olderFiles.js';
import { onRestoreSign, type RestoredFolder } from './placeNote.js';

const PATHS_SHOWN_MAX = 5;
const APART_SUFFIX = 'restored';

/** Call it under the lock, before the files are updated. */
export async function compareIfRestored(work: WorkCopy, state: TreeState): Promise<void> {
  const { replica, dir } = work;
  const nowMs = (): number => replica.ports.clock.wallMs();
  const input = { replica, dir, state, nowMs };
  await onRestoreSign(input, () => compare(input));
  await explainNewerFiles(input);
}

/** False if the scan fails. Then so does the one of a commit, which reports why. */
async function compare(input: RestoredFolder): Promise<boolean> {
  const { replica, state } = input;
  if (state.entries.size === 0) return true;
  const findings = orNull(() => changesOnDisk(input));
  if (findings === null) return false;
  await replica.flush(null);
  const older = findOlderFiles(input, findings);
  const clashing = older.edited.flatMap(
    (edit) => unlessPathFault(() => keepEdit(input, edit)) ?? [],
  );
  const moved = moveDisplaced(input, older.displaced);
  const homes = new Set(moved.flatMap(({ isHome, kept }) => (isHome ? kept : [])));
  const put = older.outdated
    .filter(({ item }) => !homes.has(item.path))
    .map(({ item, entry }): TreeEntry => ({
      ...entry,
      hash: item.hash,
      stamp: null,
    }));
  const vacated = [...clashing, ...moved].flatMap(({ path }) => state.entries.get(path) ?? []);
  const removed = [...older.missing, ...vacated].filter(({ path }) => !homes.has(path));
  for (const { node } of [...put, ...removed]) replica.markOutdated(node);
  if (put.length + removed.length > 0) {
    await replica.flush(null);
    await state.store(
      replica,
      put,
      removed.map(({ path }) => path),
    );
  }
  // Only now: without the left-over file, a repeated comparison would take a move for a delete.
  for (const item of older.leftOver) removeLeftOver(input, item);
  for (const { path } of moved) unlessPathFault(() => removeEmptiedFolders(input, path));
  await noteUnexplainedFiles(replica.ports.storage, older.unexplained);
  const lines = describe(older, clashing, moved);
  if (lines.length > 0)
    replica.ports.onRepair?.(
      joinTexts(
        ['this folder was copied or restored, so wn has compared it with the history', ...lines],
        '\n  ',
      ),
    );
  return true;
}

function changesOnDisk(input: RestoredFolder): Findings {
  const byPath = findChanges(input, { keepsPaths: true });
  const { found } = byPath;
  return found.modified.length === 0 ? byPath : { found, moves: findChanges(input, {}).moves };
}

/** Returns the file's new name if the edit doesn't merge. */
function keepEdit(
  input: RestoredFolder,
  { item, entry, merged }: EditOfOlder,
): RenamedLocalFile | null {
  const { replica, dir, nowMs } = input;
  if (merged === null) return keepApart(input, item.path, APART_SUFFIX, false);
  const saveAs = savedCopyPath(replica.ports.storage, nowMs(), entry.node);
  dir.write(item.path, merged, { saveAs });
  return null;
}

interface MovedEdit extends RenamedLocalFile {
  /** True if the edit is in its document now, false if it is in a file of its own. */
  readonly isHome: boolean;
}

/** All files step aside first, because after a swap each one is in the other's place. */
function moveDisplaced(
  input: RestoredFolder,
  edits: readonly DisplacedEdit[],
): readonly MovedEdit[] {
  const aside = edits.flatMap(({ item, home }) => {
    const file = unlessPathFault(() => keepApart(input, item.path, APART_SUFFIX, false));
    return file === null ? [] : [{ ...file, home }];
  });
  const stuck = new Set(edits.map(({ item }) => item.path));
  for (const { path } of aside) stuck.delete(path);
  return aside.map(({ path, kept, home }) =>
    home !== null &&
    !stuck.has(home.entry.path) &&
    unlessPathFault(() => mergeIntoHome(input, kept, home))
      ? { path, kept: home.entry.path, isHome: true }
      : { path, kept, isHome: false },
  );
}

function mergeIntoHome(
  { replica, dir, nowMs }: RestoredFolder,
  from: string,
  { entry, merged }: NonNullable<DisplacedEdit['home']>,
): boolean {
  const [mine, there] = [statOf(dir, from), statOf(dir, entry.path)];
  if (mine === null || (there !== null && there.kind !== 'file')) return false;
  dir.write(entry.path, merged, {
    executable: entry.stamp?.executable ?? mine.executable,
    isPrivate: entry.privacy?.isPrivate ?? false,
    movedFrom: there === null ? from : undefined,
    saveAs: savedCopyPath(replica.ports.storage, nowMs(), entry.node),
  });
  dir.remove(from, { over: mine });
  return true;
}

function describe(
  older: OlderFiles,
  clashing: readonly RenamedLocalFile[],
  moved: readonly MovedEdit[],
): readonly UserText[] {
  const homes = moved.filter(({ isHome }) => isHome);
  const homePaths = new Set(homes.map(({ kept }) => kept));
  const isListed = (path: string): boolean => !homePaths.has(path);
  const pathOf = ({ path }: { readonly path: string }): string => path;
  const merged = older.edited.filter((edit) => edit.merged !== null);
  const groups: readonly (readonly [string, readonly string[], UserText?])[] = [
    [
      'updated, because the copy had an older version',
      older.outdated.map(({ item }) => item.path).filter(isListed),
      say`to go back to that version, see ${wn('log', [asTyped('PATH')])}, and run: ${wn('restore', [asTyped('PATH')], { at: 'COMMIT' })}`,
    ],
    [
      'written again, because the copy seems older than these',
      older.missing
        .filter(({ type }) => type !== 'folder')
        .map(pathOf)
        .filter(isListed),
      'if you had deleted one, delete it again',
    ],
    [
      'removed, because they were deleted or moved after the copy was made',
      older.leftOver.map(pathOf),
      say`to get a deleted one back: ${wn('restore', [asTyped('PATH')])}`,
    ],
    ['merged, because you had edited an older version', merged.map(({ item }) => item.path)],
    [
      'your edit of an older version doesn’t merge, and is now in',
      clashing.map(({ kept }) => kept),
    ],
    [
      'your edit went with its file, which was renamed after the copy was made',
      homes.map(({ path, kept }) => `${path} → ${kept}`),
    ],
    [
      'the name may belong to another file now, so your version is in',
      moved.filter(({ isHome }) => !isHome).map(({ kept }) => kept),
      'copy what you need from it, and delete it',
    ],
    [
      'taken as your own edit or delete',
      older.doubtful,
      say`if you made none, run ${wn('restore', [asTyped('PATH')], { discard: true })} before the commit, or ${wn('undo')} after it`,
    ],
  ];
  return groups.flatMap(([what, paths, hint]) => {
    if (paths.length === 0) return [];
    const more =
      paths.length > PATHS_SHOWN_MAX ? ` and ${paths.length - PATHS_SHOWN_MAX} more` : '';
    const names = paths.slice(0, PATHS_SHOWN_MAX).map(escapeTerminal).join(', ');
    return say`${what}: ${names}${more}${hint === undefined ? '' : say`; ${hint}`}`;
  });
}
