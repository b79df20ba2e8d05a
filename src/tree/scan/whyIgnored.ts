/** Names the rule that keeps a path out, for a user who asks about that path. */
import { memoize } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { holdsRepository, INNER_REPOSITORY } from '../../core/innerRepository.js';
import type { WorkDir } from '../../core/ports.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import {
  baseName,
  isGitOrWnName,
  joinPath,
  parentPath,
  splitPath,
  whyUnsafeName,
} from '../paths/names.js';
import { CONFLICTS_FILE, IgnoreRules, patternOfPath } from './ignore.js';
import { IGNORE_FILES, readRuleFile, rulesInFolder, WN_IGNORE } from './ruleFiles.js';
import type { TrackedPaths } from './scan.js';
import { unsyncedTest } from './unsynced.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** Each explanation reads the ignore files again. */
const EXPLAINED_MAX = 100;

/** Returns the first of these paths that a commit of the whole workspace passes over in silence. */
export function explainIgnored(
  dir: WorkDir,
  state: TrackedPaths,
  paths: readonly string[],
): readonly HeldPath[] {
  const isUnsynced = unsyncedTest(dir);
  const asked = [...new Set(paths)].filter((path) => {
    const entry = state.entries.get(path);
    return entry === undefined ? !isGitOrWnName(path) : isUnsynced(entry);
  });
  return asked.slice(0, EXPLAINED_MAX).flatMap((path) => {
    const why = orNull(() => whyIgnored(dir, state, path));
    return why === null ? [] : heldPath('ignored', path, why);
  });
}

function whyIgnored(dir: WorkDir, { entries }: TrackedPaths, path: string): UserText | null {
  const byName = say`to commit it anyway: ${wn('commit', [workspacePath(path)])}`;
  const isTracked = entries.has(path);
  const outer = isTracked ? [] : dir.outerRules();
  let rules = IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, outer);
  let at = '';
  for (const name of splitPath(path)) {
    // Only `.wnignore` applies to committed files.
    rules = isTracked
      ? rules.enter(at, undefined, textOf(dir, joinPath(at, WN_IGNORE)))
      : rulesInFolder(dir, at, rules);
    at = joinPath(at, name);
    const isFolder = at !== path || dir.stat(at)?.kind === 'folder';
    const rule = rules.ruleFor(at, isFolder);
    if (rule !== null) {
      // A commit of a folder by name would still leave out its new files.
      const isCommittedFile = isTracked && entries.get(path)?.type !== 'folder';
      const next = isCommittedFile ? byName : includeHint(at);
      return say`ignored by the rule ${rule.pattern} in ${sourceOf(dir, rule)}; ${next}`;
    }
    if (entries.has(at)) continue;
    const what = at === path ? 'it' : at;
    if (isGitOrWnName(name) || at === CONFLICTS_FILE)
      return `ignored, because each device has its own ${name}`;
    if (rules.ignores(at, isFolder))
      return `ignored, because ${what} has a name that programs use for their own files; ${includeHint(at)}`;
    // The scan reports the path itself, but not the folders above it.
    const why = at === path ? null : whyFolderRefused(dir, at);
    if (why !== null) return `left out, because ${why}`;
  }
  return null;
}

/**
 * Returns a function that names the rule against a new file at or below `top`, or gives null. The rules
 * that ignore `top` itself don't count. Reads the ignore files of each folder once.
 */
export function ruleFinderBelow(
  dir: WorkDir,
  top: string,
  isFolder: boolean,
): (path: string) => string | null {
  const first = isFolder ? top : parentPath(top);
  let outer = IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, dir.outerRules());
  const names = splitPath(first);
  for (let depth = 0; depth <= names.length; depth++)
    outer = rulesInFolder(dir, names.slice(0, depth).join('/'), outer);
  const lifted = top === '' ? outer : outer.withoutRulesFor(top, isFolder);
  /** The rules inside a folder, or the name of the rule that ignores the folder. */
  const inside = memoize(Infinity, (folder: string): IgnoreRules | string => {
    if (folder === first) return lifted;
    const above = inside(parentPath(folder));
    if (typeof above === 'string') return above;
    return ruleName(above, folder, true) ?? rulesInFolder(dir, folder, above);
  });
  const ruleName = (rules: IgnoreRules, path: string, isAFolder: boolean): string | null => {
    const rule = rules.ruleFor(path, isAFolder);
    return rule && `the rule ${rule.pattern} in ${sourceOf(dir, rule)}`;
  };
  return (path) => {
    const rules = inside(parentPath(path));
    return typeof rules === 'string' ? rules : ruleName(rules, path, false);
  };
}

function whyFolderRefused(dir: WorkDir, folder: string): string | null {
  const why = whyUnsafeName(baseName(folder));
  if (why !== null) return `the name of ${folder} ${why}; rename it`;
  return holdsRepository(dir, folder) ? `${folder} ${INNER_REPOSITORY.message}` : null;
}

/** The last line of the nearest `.wnignore` overrides every other rule. */
function includeHint(path: string): string {
  const line = `!${patternOfPath(baseName(path))}`;
  const file = joinPath(parentPath(path), WN_IGNORE);
  return `to sync it, add the line ${line} to ${file}`;
}

function sourceOf(dir: WorkDir, { folder, pattern }: { folder: string; pattern: string }): string {
  const lineIn = (text: string): number => text.split(/\r?\n/).lastIndexOf(pattern) + 1;
  for (const name of IGNORE_FILES.toReversed()) {
    const file = joinPath(folder, name);
    const line = lineIn(textOf(dir, file));
    if (line > 0) return `${file}, line ${line}`;
  }
  const outer = dir.outerRules().findLast(({ text }) => lineIn(text) > 0);
  return `the ignore rules of ${outer?.folder ?? (folder || 'the workspace')}`;
}

function textOf(dir: WorkDir, file: string): string {
  return readRuleFile(dir, file).text ?? '';
}
