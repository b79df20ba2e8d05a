/**
 * Keeps a save that comes between our last look at a file and its replacement or removal. No system
 * call changes a file only if it is as expected. So the old file first gets a temporary name, and
 * is checked there. If it has changed, or is an open database, it gets its name back.
 *
 * The last check comes after the folder's fsync. That gives an editor which has just opened the old
 * file the time to start writing.
 */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { fsyncFolderSync } from '../disk/durable.js';
import { unlessMissing } from '../disk/faults.js';
import { retryWhileHeldSync } from '../disk/heldFiles.js';
import { swapFiles } from '../disk/nativeCalls.js';
import { isOpenDatabase } from './filesInUse.js';
import type { BegunRemoval } from './removeFiles.js';
import { lstatIfExists, tempPathOf } from './workFile.js';

/** Two files that have just swapped their names. Paths are absolute. */
interface SwappedFiles {
  readonly target: string;
  /** The temporary name, which the replaced file has now. */
  readonly aside: string;
  /** The file that we meant to replace. */
  readonly old: fs.Stats;
  readonly ours: fs.Stats;
}

/** Swaps the file `temp` with `target`. Null if this disk can't, and nothing happened. */
export function swapInto(target: string, temp: string, old: fs.Stats): SwappedFiles | null {
  const ours = lstatIfExists(temp);
  return ours !== undefined && swapFiles(temp, target) ? { target, aside: temp, old, ours } : null;
}

/** Returns true if the replaced file holds a save, and so has its name again. */
export function undoSwapIfSaved({ target, aside, old, ours }: SwappedFiles): boolean {
  // A still later save over our file replaces both.
  if (!isStillNeeded(aside, old) || isChanged(target, ours)) return false;
  fs.renameSync(aside, target);
  fsyncFolderSync(dirname(target));
  return true;
}

/** Deletes the replaced file. Returns false if it holds a save, and so has its name again. */
export function finishSwap(swapped: SwappedFiles): boolean {
  if (undoSwapIfSaved(swapped)) return false;
  unlessMissing(() => fs.unlinkSync(swapped.aside));
  return true;
}

/** The result is false, and the file is kept, if it is no longer `old`. */
export function removeUnlessSaved(target: string, old: fs.Stats, slot: number): BegunRemoval {
  const folder = dirname(target);
  const aside = tempPathOf(target, `removed-${slot}`);
  const finish = (isSaved: boolean): boolean => {
    if (!isSaved || lstatIfExists(target) !== undefined) {
      retryWhileHeldSync(() => fs.rmSync(aside, { force: true }));
      return true;
    }
    retryWhileHeldSync(() => fs.renameSync(aside, target));
    fsyncFolderSync(folder);
    return false;
  };
  retryWhileHeldSync(() => fs.renameSync(target, aside));
  return isStillNeeded(aside, old) ? finish(true) : () => finish(isStillNeeded(aside, old));
}

/** In this order, because a program may write and close the file between the two checks. */
function isStillNeeded(aside: string, old: fs.Stats): boolean {
  return isOpenDatabase(aside) || isChanged(aside, old);
}

/** False for a missing file. Ignores the inode, which a rename changes on some disks. */
function isChanged(path: string, was: fs.Stats): boolean {
  const now = lstatIfExists(path);
  return now !== undefined && (now.size !== was.size || now.mtimeMs !== was.mtimeMs);
}
