/**
 * Handles names that this file system takes for the same, though others don't: they differ only in
 * case or Unicode form. Only one such file or folder has its place on disk.
 */
import type { WorkDir } from '../../core/ports.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { baseName, joinPath, mayFoldNames, nameCollisionKey, parentPath } from '../paths/names.js';
import { statOf } from './onDisk.js';
import type { ScanResult } from '../scan/scan.js';
import type { TreeState } from '../snapshot/state.js';
import type { TrackedFolder } from './plan.js';

/** Why a path can't be written while another name has its place; null if none has. */
export function whyCaseCollision(
  { dir, state }: Omit<TrackedFolder, 'replica'>,
  path: string,
): UserText | null {
  const rival = collidingPath(dir, state, path);
  if (rival === null) return null;
  return say`this disk can’t tell its name from ${rival}; to have both, rename one: ${wn('mv', [workspacePath(path), asTyped('NEW-NAME')])}`;
}

/**
 * Removes folders from `vanished` that only seem gone because another spelling of their name is on
 * disk. The user didn't delete them.
 */
export function withoutCaseCollisions(places: TrackedFolder, found: ScanResult): ScanResult {
  if (!mayFoldNames(places.dir.traits)) return found;
  return { ...found, vanished: found.vanished.filter((entry) => !hasCaseCollision(places, entry)) };
}

function hasCaseCollision(
  { replica, dir, state }: TrackedFolder,
  { path, type }: TreeEntry,
): boolean {
  if (type !== 'folder' || statOf(dir, path)?.kind !== 'folder') return false;
  if (collidingPath(dir, state, path) === null) return false;
  return (replica.view.children(path) ?? []).some(({ node }) => state.pathOf(node) === null);
}

/** The tracked path that has the place of `path`, or of a folder above it, on this disk. */
function collidingPath(dir: WorkDir, state: TreeState, path: string): string | null {
  if (!mayFoldNames(dir.traits)) return null;
  if (path === '' || statOf(dir, path) === null) return null;
  const [folder, name] = [parentPath(path), baseName(path)];
  const folded = nameCollisionKey(name, dir.traits);
  for (const { name: other } of dir.list(folder) ?? []) {
    const rival = joinPath(folder, other);
    if (
      other !== name &&
      nameCollisionKey(other, dir.traits) === folded &&
      state.entries.has(rival)
    )
      return rival;
  }
  return collidingPath(dir, state, folder);
}
