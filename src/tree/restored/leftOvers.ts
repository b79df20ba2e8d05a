/** Removes untracked files of a restored folder whose content the history has. */
import { parentPath } from '../paths/names.js';
import type { ScannedItem } from '../scan/scan.js';
import { unlessPathFault } from '../write/onDisk.js';
import type { RestoredFolder } from './placeNote.js';

export function removeLeftOver(
  input: RestoredFolder,
  { path, stat }: Pick<ScannedItem, 'path' | 'stat'>,
): void {
  unlessPathFault(() => {
    input.dir.remove(path, { over: stat });
    removeEmptiedFolders(input, path);
  });
}

/** Removes the empty untracked folders above a path, which a commit would take for new ones. */
export function removeEmptiedFolders({ dir, state }: RestoredFolder, path: string): void {
  for (let above = parentPath(path); above !== ''; above = parentPath(above))
    if (state.entries.has(above) || !dir.removeFolder(above)) return;
}
