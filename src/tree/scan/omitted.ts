/** Keeps a commit from adding or deleting files in the folders that this copy leaves out. */
import { skippedPath } from '../paths/names.js';
import { OmittedFolders, WITHOUT } from '../../repo/omittedFolders.js';
import type { Replica } from '../../repo/replica.js';
import type { ScanResult } from './scan.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

/**
 * A new file there would vanish from the disk with its commit, so it stays on this device. An edit of a
 * file that is still there is committed as usual.
 */
export function withoutOmitted(replica: Replica, found: ScanResult): ScanResult {
  const omitted = new OmittedFolders(replica);
  if (omitted.paths.length === 0) return found;
  const files = found.added.filter(({ type }) => type !== 'folder');
  const folders = new Set(files.flatMap((file) => omitted.folderOf(file) ?? []));
  const message = 'this copy leaves the folder out, so the files in it don’t sync';
  const repair = say`move them elsewhere, or sync all folders: ${wn('config', [WITHOUT], { unset: true })}`;
  return {
    ...found,
    added: found.added.filter((item) => !omitted.has(item)),
    vanished: found.vanished.filter(({ node }) => !omitted.hasNode(node)),
    refused: [
      ...found.refused,
      ...[...folders].map((path) => skippedPath(path, { message, repair })),
    ],
  };
}
