/**
 * Committed files that a `.wnignore` names. They stay on each device and in the history, but their
 * changes are neither committed nor written. When the line is removed, both go on, and the changes
 * merge. Git's ignore files don't do this, because people rely on Git keeping tracked files.
 */
import { memoize } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { baseName, joinPath, parentPath, isAtOrBelow } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import { IgnoreRules } from './ignore.js';
import { readRuleFile, WN_IGNORE } from './ruleFiles.js';
import type { ScanResult } from './scan.js';

export type UnsyncedTest = (item: { readonly path: string; readonly type: string }) => boolean;

export function unsyncedTest(dir: WorkDir): UnsyncedTest {
  return unsyncedTestOfRules(dir, (path) => readRuleFile(dir, path).text);
}

/** `read` gives the text of an ignore file. Each is read once, when a path first needs it. */
export function unsyncedTestOfRules(
  dir: Pick<WorkDir, 'rulesIgnoreCase'>,
  read: (path: string) => string | undefined,
  asWritten = false,
): UnsyncedTest {
  /** The rules inside each folder; null if the folder is ignored. */
  const rulesIn = memoize(Infinity, (folder: string): IgnoreRules | null => enter(folder));
  const isIgnored = (path: string, isFolder: boolean): boolean =>
    rulesIn(parentPath(path))?.ignores(path, isFolder, true) ?? true;
  const enter = (folder: string): IgnoreRules | null => {
    if (folder !== '' && isIgnored(folder, true)) return null;
    const above =
      folder === ''
        ? IgnoreRules.root({
            asWritten,
            // Asked only if there are rules, since the answer needs a probe of the disk.
            get caseInsensitive() {
              return dir.rulesIgnoreCase();
            },
          })
        : rulesIn(parentPath(folder));
    const text = orNull(() => read(joinPath(folder, WN_IGNORE))) ?? undefined;
    return above?.enter(folder, undefined, text) ?? null;
  };
  // A committed `.wnignore` goes on syncing under a rule like `.*`, so that the rule reaches others.
  return ({ path, type }) =>
    baseName(path) === WN_IGNORE
      ? rulesIn(parentPath(path)) === null
      : isIgnored(path, type === 'folder');
}

/**
 * Takes the changes of such files out of a scan, and lists their paths. A file that vanished with a
 * folder that does sync is deleted with it, or the folder would return. `isMeant` selects the
 * paths that the user has named or restored, which are committed anyway.
 */
export function withoutUnsynced(
  dir: WorkDir,
  { entries }: TreeState,
  found: ScanResult,
  isMeant: (path: string) => boolean,
): ScanResult & { readonly unsynced: readonly string[] } {
  const isNamed = unsyncedTest(dir);
  const isUnsynced: UnsyncedTest = (item) => isNamed(item) && !isMeant(item.path);
  const deleted = new Set(
    found.vanished.filter((entry) => !isUnsynced(entry)).map(({ path }) => path),
  );
  const ignored = new Set(
    [
      ...found.modified.filter(isUnsynced),
      ...found.vanished.filter(({ path }) => !isAtOrBelow(path, deleted)),
    ].map(({ path }) => path),
  );
  return {
    ...found,
    // Something of another kind may have taken the place of such a file.
    added: found.added.filter(({ path }) => !isAtOrBelow(path, ignored)),
    modified: found.modified.filter(({ path }) => !ignored.has(path)),
    vanished: found.vanished.filter(({ path }) => !ignored.has(path)),
    refused: found.refused.filter(({ path }) => {
      const entry = entries.get(path);
      return entry === undefined || !isUnsynced(entry);
    }),
    unsynced: [...ignored].sort(),
  };
}
