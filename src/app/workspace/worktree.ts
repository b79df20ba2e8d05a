/**
 * Places a workspace's data if it is in a linked Git worktree. `git worktree remove` deletes the
 * worktree's own Git folder, which would lose commits that no other copy has. So the data is in the
 * Git folder that all worktrees share, and a file in the worktree's own Git folder names it.
 *
 *   <shared>/wn-worktrees/NAME      the data
 *   <shared>/worktrees/NAME/wn-data its path, then the tracked folder's path below the worktree's top
 */
import { existsSync, readdirSync, realpathSync, renameSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { ensureFolder, replaceFile, syncFolder } from '../../node/disk/durable.js';
import { readText } from '../../node/disk/readFile.js';
import { gitFolder, gitTop, sharedGitFolder } from '../../node/workDir/gitCheckout.js';
import { tryLock } from '../../node/disk/lock.js';
import type { Location } from './location.js';

const POINTER_FILE = 'wn-data';
const DATA_FOLDER = 'wn-worktrees';

/** The location that a work tree's Git folder names. Null if nothing is there. */
export function linkedData(top: string, git: string): Location | null {
  const [named, folder = ''] = (readText(join(git, POINTER_FILE)) ?? '').split('\n');
  if (named === undefined || named === '') return null;
  const data = resolve(git, named);
  return existsSync(data) ? { root: resolve(top, folder), data } : null;
}

/** The linked worktree around a folder. Null in a main work tree, which Git can't remove. */
function linkedWorktree(folder: string): { readonly top: string; readonly git: string } | null {
  const top = gitTop(folder);
  const git = top === null ? null : gitFolder(top);
  return top === null || git === null || sharedGitFolder(git) === git ? null : { top, git };
}

/** Chooses the data folder for `root` and stores its name. Null outside of linked worktrees. */
export async function placeInWorktree(root: string): Promise<string | null> {
  const tree = linkedWorktree(root);
  if (tree === null) return null;
  const { top, git } = tree;
  const kept = join(sharedGitFolder(git), DATA_FOLDER);
  ensureFolder(kept);
  let data = join(kept, basename(git));
  for (let count = 2; existsSync(data); count++) data = join(kept, `${basename(git)}-${count}`);
  const lines = `${relative(git, data)}\n${relative(top, root)}\n`;
  await replaceFile(join(git, POINTER_FILE), utf8(lines));
  return data;
}

/**
 * Moves data out of a worktree's own Git folder, where earlier versions put it. An interruption
 * leaves the data in one of the two places. Leaves the data there if another process is writing.
 */
export async function migrateOutOfWorktree(location: Location): Promise<Location> {
  const { root, data } = location;
  const tree = basename(data) === 'wn' ? linkedWorktree(root) : null;
  if (tree === null || data !== join(tree.git, 'wn')) return location;
  const locks: (() => void)[] = [];
  try {
    for (const name of ['lock', 'strong/lock']) {
      if (!existsSync(join(data, name))) continue;
      const release = await tryLock(join(data, name));
      if (release === null) return location;
      locks.push(release);
    }
    const to = await placeInWorktree(root);
    if (to === null) return location;
    await replaceFile(join(data, 'root'), utf8(`${root}\n`));
    renameSync(data, to);
    await Promise.all([syncFolder(dirname(to)), syncFolder(tree.git)]);
    return { root, data: to };
  } catch (error) {
    if (error instanceof WnError || (error as NodeJS.ErrnoException).code !== undefined) {
      return existsSync(data) ? location : (linkedData(tree.top, tree.git) ?? location);
    }
    throw error;
  } finally {
    for (const release of locks) release();
  }
}

/**
 * True for data that no worktree uses any more. Its tracked folder is gone, or belongs to another
 * workspace now.
 */
export function isOrphaned({ root, data }: Location): boolean {
  if (basename(dirname(data)) !== DATA_FOLDER) return false;
  const tree = linkedWorktree(root);
  const used = tree === null ? null : linkedData(tree.top, tree.git);
  return used === null || realpathSync(used.data) !== realpathSync(data);
}

/** Data folders of workspaces whose worktree was removed. */
export function orphanedDataFolders(folder: string): readonly string[] {
  const top = gitTop(folder);
  const git = top === null ? null : gitFolder(top);
  const kept = git === null ? null : join(sharedGitFolder(git), DATA_FOLDER);
  if (kept === null || !existsSync(kept)) return [];
  return readdirSync(kept)
    .map((name) => join(kept, name))
    .filter((data) => !existsSync(readText(join(data, 'root'))?.trimEnd() ?? data));
}
