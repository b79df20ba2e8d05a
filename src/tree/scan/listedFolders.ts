/**
 * Lets a scan skip unchanged folders, as Git's untracked cache does. A folder's time changes
 * whenever a name in it comes, goes or changes. If all names were tracked or ignored, and neither
 * the folder's stamp nor the rules changed since, then nothing is new there. An edit that keeps a
 * file's name and inode shows in the file's own stamp.
 *
 * A folder is listed again if it changed so recently that its next change could leave the same time
 * ("racy Git"). The same goes for folders whose names were tracked or forgotten without a change on
 * disk (`TreeEntries.unlist`).
 */
import type { NodeId } from '../../core/model/ids.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { StatSignature, TreeEntry } from '../snapshot/entry.js';
import { parentPath } from '../paths/names.js';

/** A folder in which a scan found only tracked, ignored and new names. */
export interface ListedFolder {
  readonly path: string;
  /** Taken before the folder was listed. */
  readonly stamp: StatSignature;
  /** `IgnoreRules.digest` */
  readonly rules: string;
  /** Number of new names in it. */
  readonly added: number;
}

/**
 * Tree entries that let later scans skip listing a folder, for each folder whose new names are all
 * in `put`. Leaves out folders that have such an entry already.
 */
export function fullyTrackedFolderEntries(
  listed: readonly ListedFolder[],
  put: readonly TreeEntry[],
  entries: TreeEntries,
  nodeOf: (folder: string) => NodeId | null,
): readonly TreeEntry[] {
  const fresh = put.map(({ path }) => path).filter((path) => !entries.has(path));
  const folders = new Map(
    put.flatMap((each) => (each.type === 'folder' ? [[each.path, each]] : [])),
  );
  const byFolder = Map.groupBy(fresh, parentPath);
  return listed.flatMap(({ path, stamp, rules, added }): TreeEntry[] => {
    const node = path === '' ? null : nodeOf(path);
    if (node === null || (byFolder.get(path)?.length ?? 0) !== added) return [];
    const known = entries.get(path);
    if (known?.hash === rules && known.stamp?.ctimeMs === stamp.ctimeMs) return [];
    const privacy = (folders.get(path) ?? known)?.privacy;
    return [
      { path, node, type: 'folder', stamp, hash: rules, base: null, invalid: false, privacy },
    ];
  });
}
