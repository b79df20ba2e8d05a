/** Tells the user what stays on this device although no rule ignores it any more. */
import type { Storage } from '../../core/ports.js';
import type { SkippedPath } from '../paths/names.js';
import { forceCommand } from '../scan/forceCommand.js';
import { takeUntold } from '../snapshot/jsonList.js';
import { readPrivateRecord, type PrivateRecord } from './record.js';

export function keptBackIn({ kept }: PrivateRecord): readonly SkippedPath[] {
  return kept
    .filter(({ inode, isPinned }) => inode !== undefined && isPinned !== true)
    .map(({ path, node }) => {
      const [what, it] =
        node === undefined ? ['it stays', 'it'] : ['your edits of it stay', 'them'];
      const ways = `to sync ${it}: ${forceCommand(path)}; or name it in .wnignore`;
      return { path, why: `its ignore rule is gone, but ${what} on this device; ${ways}` };
    })
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** As of the last commit or pull. Needs no scan and no lock. */
export function listKeptBack(storage: Storage): readonly SkippedPath[] {
  return keptBackIn(readPrivateRecord(storage));
}

/** Returns each path once. */
export function takeUntoldKeptBack(storage: Storage): Promise<readonly SkippedPath[]> {
  return takeUntold(storage, 'tree/private-told', listKeptBack(storage));
}
