/**
 * Compares the files of a folder that was copied or restored with the history, before anything is
 * committed. Corrects the tree state so that `materialise.ts` brings older files up to date.
 */
import { orNull } from '../../core/errors.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { keepApart, type RenamedLocalFile } from '../commit/adoptFiles.js';
import { findChanges } from '../commit/findChanges.js';
import type { WorkCopy } from '../commit/workCopy.js';
import type { TreeState } from '../snapshot/state.js';
import type { Findings } from '../scan/moves.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { savedCopyPath } from '../write/materialise.js';
import { unlessPathFault } from '../write/onDisk.js';
import { removeLeftOver } from './leftOvers.js';
import { explainNewerFiles, noteUnexplainedFiles } from './newerFiles.js';
import { findOlderFiles, type EditOfOlder, type OlderFiles } from './olderFiles.js';
import { onRestoreSign, type RestoreSign, type RestoredFolder } from './placeNote.js';

const PATHS_SHOWN_MAX = 5;
const APART_SUFFIX = 'restored';

/** Call it under the lock, before the files are updated. */
export async function compareIfRestored(work: WorkCopy, state: TreeState): Promise<void> {
  const { replica, dir } = work;
  const nowMs = (): number => replica.ports.clock.wallMs();
  const input = { replica, dir, state, nowMs };
  await onRestoreSign(input, (sign) => compare(input, sign));
  await explainNewerFiles(input);
}

async function compare(input: RestoredFolder, sign: RestoreSign): Promise<void> {
  const { replica, state } = input;
  // If the scan fails, so does the one of a commit, which reports why.
  const findings = state.entries.size === 0 ? null : orNull(() => changesOnDisk(input));
  if (findings === null) return;
  await replica.flush(null);
  const older = findOlderFiles(input, findings, sign);
  const apart = older.edited.flatMap((edit) => unlessPathFault(() => keepEdit(input, edit)) ?? []);
  const put = older.outdated.map(({ item, entry }): TreeEntry => ({
    ...entry,
    hash: item.hash,
    stamp: null,
  }));
  const removed = [...older.missing, ...apart.flatMap(({ path }) => state.entries.get(path) ?? [])];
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
  await noteUnexplainedFiles(replica.ports.storage, older.unexplained);
  const lines = describe(older, apart);
  if (lines.length > 0)
    replica.ports.onRepair?.(
      ['this folder was copied or restored, so wn has compared it with the history', ...lines].join(
        '\n  ',
      ),
    );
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

function describe(older: OlderFiles, apart: readonly RenamedLocalFile[]): readonly string[] {
  const pathOf = ({ path }: { readonly path: string }): string => path;
  const merged = older.edited.filter((edit) => edit.merged !== null);
  const groups: readonly (readonly [string, readonly string[], string?])[] = [
    [
      'updated, because the copy had an older version',
      older.outdated.map(({ item }) => item.path),
      'to go back to that version, see wn log PATH, and run: wn restore PATH --at COMMIT',
    ],
    [
      'written again, because the copy seems older than these',
      older.missing.filter(({ type }) => type !== 'folder').map(pathOf),
      'if you had deleted one, delete it again',
    ],
    [
      'removed, because they were deleted or moved after the copy was made',
      older.leftOver.map(pathOf),
      'to get a deleted one back: wn restore PATH',
    ],
    ['merged, because you had edited an older version', merged.map(({ item }) => item.path)],
    ['your edit of an older version doesn’t merge, and is now in', apart.map(({ kept }) => kept)],
    [
      'taken as your own edit or delete',
      older.doubtful,
      'if you made none, run wn restore PATH --discard before the commit, or wn undo after it',
    ],
  ];
  return groups.flatMap(([what, paths, hint]) => {
    if (paths.length === 0) return [];
    const more =
      paths.length > PATHS_SHOWN_MAX ? ` and ${paths.length - PATHS_SHOWN_MAX} more` : '';
    const names = paths.slice(0, PATHS_SHOWN_MAX).map(escapeTerminal).join(', ');
    return `${what}: ${names}${more}${hint === undefined ? '' : `; ${hint}`}`;
  });
}
