/** Keeps a commit from adding or deleting files in the folders that this copy leaves out. */
import { hintToReceive, OmittedFolders } from '../../repo/omittedFolders.js';
import type { Replica } from '../../repo/replica.js';
import type { ScanResult } from './scan.js';
import { say } from '../../core/phrase.js';
import { heldPath } from '../paths/holds.js';
import { withoutHeld } from './leftOut.js';

/**
 * A new file there would vanish from the disk with its commit, so it stays on this device. An edit of a
 * file that is still there is committed as usual.
 */
export function withoutOmitted(replica: Replica, found: ScanResult): ScanResult {
  const omitted = new OmittedFolders(replica);
  if (omitted.isEmpty) return found;
  const files = found.added.filter(({ type }) => type !== 'folder');
  const folders = new Set(files.flatMap((file) => omitted.folderOf(file) ?? []));
  const message = 'this copy leaves the folder out, so the files in it don’t sync';
  const added = found.added.filter((item) => !omitted.has(item));
  const vanished = found.vanished.filter(({ node }) => !omitted.hasNode(node));
  const held = [...folders].map((path) => {
    const repair = say`move them elsewhere, or sync all folders: ${hintToReceive(omitted, path)}`;
    return heldPath('omitted_folder', path, { message, repair });
  });
  return withoutHeld({ ...found, added, vanished }, held, () => false);
}
