/**
 * The modes of restored files and folders. A path is private if it was so then or is now, because an
 * old version of a secret is a secret, too.
 */
import { isFileUnchanged } from '../../core/fileStat.js';
import type { WorkDir } from '../../core/ports.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { ViewEntry } from '../../repo/view.js';
import { parentPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { isPrivacyChanged } from '../snapshot/privacy.js';
import { isPrivateNode } from '../text/renderFile.js';
import { statOf } from '../write/onDisk.js';

export interface PastAndPresent {
  readonly past: FoldedState;
  readonly present: FoldedState;
}

export function isRestoredPrivately({ past, present }: PastAndPresent, entry: ViewEntry): boolean {
  const successor = present.view.entry(entry.path)?.node ?? entry.node;
  return (
    isPrivateNode(past.view, entry.node) ||
    [entry.node, successor].some((node) => isPrivateNode(present.view, node))
  );
}

/** Makes a missing folder and those above it. Made on the way, a private one would be open. */
export function restoreFolders(dir: WorkDir, states: PastAndPresent, folder: string): void {
  if (folder === '' || statOf(dir, folder)?.kind === 'folder') return;
  restoreFolders(dir, states, parentPath(folder));
  const entry = states.past.view.entry(folder) ?? states.present.view.entry(folder);
  dir.makeFolder(folder, { isPrivate: entry !== null && isRestoredPrivately(states, entry) });
}

/**
 * Runs `write`, which gets whether a new file must be private. Leaves a mode of this copy's own,
 * unless the path becomes private.
 */
export async function withRestoredPrivacy<T>(
  dir: WorkDir,
  { path, type }: ViewEntry,
  { known, isPrivate }: { readonly known: TreeEntry | undefined; readonly isPrivate: boolean },
  write: (isPrivate: boolean) => Promise<T>,
): Promise<T> {
  const stat = statOf(dir, path);
  if (type === 'symlink' || stat?.kind !== type) return write(isPrivate);
  const isChanged =
    isPrivacyChanged(known?.privacy, stat) || (known?.privacy?.isPrivate === true) !== isPrivate;
  if (isPrivate && isChanged) dir.setPrivate(path, true);
  const result = await write(false);
  // Whoever has run `chmod 640` and discards a bad edit doesn't mean to open the file.
  const staysClosed = stat.closed !== undefined && !isFileUnchanged(stat, statOf(dir, path));
  if (!isPrivate && isChanged && !staysClosed) dir.setPrivate(path, false);
  return result;
}
