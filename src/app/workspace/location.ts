/**
 * Finds a repository, upwards from the current folder. Its data is in `.wn` beside the files. In a
 * Git work tree, the data is in `<git-dir>/wn`, where `git clean` can't delete it, and its file
 * `root` names the tracked folder. `worktree.ts` handles linked worktrees.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { WnError } from '../../core/errors.js';
import { gitFolder } from '../../node/workDir/gitCheckout.js';
import { quotedIfNeeded } from '../../core/text/shellWord.js';
import { orphanedDataFolders, linkedData } from './worktree.js';

export interface Location {
  /** The tracked folder, absolute. */
  readonly root: string;
  /** The repository's data folder, absolute. */
  readonly data: string;
}

/**
 * Throws `no_repository`. If `WN_DIR` is set, it names the tracked folder or the data folder, and
 * there is no search.
 */
export function findRepository(
  cwd: string,
  env: Readonly<Record<string, string | undefined>>,
): Location {
  const found = lookForRepository(cwd, env);
  if (found !== null) return found;
  if (env['WN_DIR']) {
    throw new WnError('no_repository', `WN_DIR names ${env['WN_DIR']}, which is no wn repository`, {
      hint: 'nothing was changed; give the folder of a workspace, or unset WN_DIR',
    });
  }
  const [left] = orphanedDataFolders(cwd);
  throw new WnError('no_repository', `no wn repository at or above ${cwd}`, {
    hint:
      left === undefined
        ? 'to make one here: wn init; to join one: wn join TICKET'
        : `a removed Git worktree has left its workspace behind; to get its files: wn clone ${quotedIfNeeded(left)} FOLDER`,
  });
}

/** Like `findRepository`, but returns null if there is none. */
export function lookForRepository(
  cwd: string,
  env: Readonly<Record<string, string | undefined>>,
): Location | null {
  if (!env['WN_DIR']) return search(cwd);
  const named = resolve(cwd, env['WN_DIR']);
  return repositoryAt(named) ?? (existsSync(join(named, 'format')) ? locationOfData(named) : null);
}

/** The repository whose tracked folder or data folder is `folder`. Null if there is none. */
export function repositoryAt(folder: string): Location | null {
  if (existsSync(join(folder, '.wn'))) return { root: folder, data: join(folder, '.wn') };
  if (['format', 'config', 'root'].every((name) => existsSync(join(folder, name))))
    return locationOfData(folder);
  for (let top = folder; ; top = dirname(top)) {
    const git = gitFolder(top);
    if (git !== null) {
      const found = inGitFolder(top, git);
      return found?.root === folder ? found : null;
    }
    if (dirname(top) === top) return null;
  }
}

/** The repository of a Git work tree. */
export function inGitFolder(top: string, git: string): Location | null {
  return linkedData(top, git) ?? locationOfData(join(git, 'wn'));
}

function locationOfData(data: string): Location | null {
  if (!existsSync(data)) return null;
  const marker = join(data, 'root');
  if (!existsSync(marker)) return { root: dirname(data), data };
  return { root: resolve(data, readFileSync(marker, 'utf8').trimEnd()), data };
}

function search(cwd: string): Location | null {
  for (let folder = cwd; ; folder = dirname(folder)) {
    if (existsSync(join(folder, '.wn'))) return { root: folder, data: join(folder, '.wn') };
    const git = gitFolder(folder);
    const inGit = git === null ? null : inGitFolder(folder, git);
    if (inGit !== null && !relative(inGit.root, cwd).startsWith('..')) return inGit;
    if (dirname(folder) === folder) return null;
  }
}
