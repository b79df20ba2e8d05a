/** A first look at a folder, by names alone: its folders, and what ignore rules keep out. */
import { orNull } from '../../core/errors.js';
import { TREE_DEPTH_MAX } from '../../core/limits.js';
import type { WorkDir } from '../../core/ports.js';
import { isGitOrWnName, joinPath } from '../paths/names.js';
import { IgnoreRules } from './ignore.js';
import { rulesInFolder } from './ruleFiles.js';
import { isTemporaryName } from './temporaryNames.js';

export interface FolderSurvey {
  /** Includes ignored folders, but nothing in them. */
  readonly folders: readonly string[];
  /** Sorted, without the temporary files of programs. A folder ends in a slash. */
  readonly ignored: readonly string[];
}

export function surveyFolder(dir: WorkDir): FolderSurvey {
  const [folders, ignored] = [[] as string[], [] as string[]];
  const visit = (folder: string, above: IgnoreRules, depth: number): void => {
    const entries = dir.list(folder) ?? [];
    if (folder !== '' && entries.some(({ name }) => isGitOrWnName(name))) return;
    const rules = rulesInFolder(dir, folder, above);
    for (const { name, kind } of entries) {
      const [path, isFolder] = [joinPath(folder, name), kind === 'folder'];
      if (isGitOrWnName(name) || isTemporaryName(name, isFolder)) continue;
      if (isFolder) folders.push(path);
      if (rules.ignores(path, isFolder)) ignored.push(isFolder ? `${path}/` : path);
      // The scan reports a folder that can't be read.
      else if (isFolder && depth < TREE_DEPTH_MAX) orNull(() => visit(path, rules, depth + 1));
    }
  };
  visit('', IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, dir.outerRules()), 0);
  return { folders, ignored: ignored.sort() };
}
