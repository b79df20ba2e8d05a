/** Looks at the disk for `saves.ts`: which folders to watch, and what is at a changed path. */
import { orNull } from '../../core/errors.js';
import { REPOSITORY_NAMES } from '../../core/innerRepository.js';
import { TREE_DEPTH_MAX } from '../../core/limits.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { isWrittenInPlace } from '../../tree/identity/inodes.js';
import { baseName, isGitOrWnName, joinPath, splitPath } from '../../tree/paths/names.js';
import { IgnoreRules } from '../../tree/scan/ignore.js';
import { IGNORE_FILES, isIgnored, rulesInFolder } from '../../tree/scan/ruleFiles.js';
import { isSideFile, isVimProbe } from '../../tree/scan/temporaryNames.js';
import type { TreeEntries } from '../../tree/snapshot/entries.js';
import type { ChangeKind } from './saveQueue.js';

/** Larger files take a while to write, and a commit of half of one would stay in the history. */
const QUICK_BYTES_MAX = 1024 * 1024;
/** Programs write in blocks of a multiple of this size, so such a file has probably more to come. */
const BLOCK_BYTES = 4_096;
/** A visible name with one short extension. Temporary files of atomic saves rarely have one. */
const ORDINARY_NAME = /^(?!.*\.(?:te?mp|new|bak|lock)$)[^.]+\.[A-Za-z][A-Za-z0-9]{0,5}$/;

export function changeKindAt(dir: WorkDir, entries: TreeEntries, path: string): ChangeKind {
  if (splitPath(path).some(isGitOrWnName) || isSideFile(dir, path)) return 'ignored';
  const name = baseName(path);
  if (path === '' || IGNORE_FILES.includes(name)) return 'tree';
  // A full scan says what is wrong with a path that can't be looked at.
  return (
    orNull((): ChangeKind => {
      const stat = dir.stat(path);
      const known = entries.find(path);
      if (known >= 0) {
        if (stat?.kind !== 'file' || entries.typeAt(known) !== 'file') return 'tree';
        if (entries.isUntouched(known, stat)) return 'ignored';
        const isInPlace = isWrittenInPlace(entries.at(known), stat);
        if (seemsUnfinished(stat)) return isInPlace ? 'unfinished' : 'tree';
        return isInPlace ? 'saved' : 'replaced';
      }
      if (stat === null || isVimProbe(dir, path, name)) return 'ignored';
      if (isIgnored(dir, path, stat.kind === 'folder')) return 'ignored';
      if (stat.kind !== 'file') return 'tree';
      return seemsUnfinished(stat) || !ORDINARY_NAME.test(name) ? 'unfinished' : 'new';
    }) ?? 'tree'
  );
}

function seemsUnfinished({ size }: FileStat): boolean {
  return size > QUICK_BYTES_MAX || size % BLOCK_BYTES === 0;
}

/** The folders on disk that a scan enters, parents first. */
export function foldersToWatch(dir: WorkDir, entries: TreeEntries): ReadonlySet<string> {
  const folders = new Set<string>();
  const visit = (folder: string, above: IgnoreRules, depth: number): void => {
    folders.add(folder);
    const listed = dir.list(folder) ?? [];
    if (folder !== '' && listed.some(({ name }) => REPOSITORY_NAMES.includes(name))) return;
    const below = listed.filter(({ name, kind }) => kind === 'folder' && !isGitOrWnName(name));
    if (below.length === 0 || depth >= TREE_DEPTH_MAX) return;
    const rules = rulesInFolder(dir, folder, above);
    for (const { name } of below) {
      const path = joinPath(folder, name);
      if (entries.has(path) || !rules.ignores(path, true))
        orNull(() => visit(path, rules, depth + 1));
    }
  };
  visit('', IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, dir.outerRules()), 0);
  return folders;
}
