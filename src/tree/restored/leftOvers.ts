/** Removes untracked files of a restored folder whose content the history has. */
import { parentPath } from '../paths/names.js';
import type { ScannedItem } from '../scan/scan.js';
import { unlessPathFault } from '../write/onDisk.js';
import type { RestoredFolder } from './placeNote.js';

/** Also removes the untracked folders that become empty, which a commit would take for new ones. */
export function removeLeftOver(
  { dir, state }: RestoredFolder,
  { path, stat }: Pick<ScannedItem, 'path' | 'stat'>,
): void {
  unlessPathFault(() => {
    dir.remove(path, { over: stat });
    for (let above = parentPath(path); above !== ''; above = parentPath(above))
      if (state.entries.has(above) || !dir.removeFolder(above)) return;
  });
}
