/**
 * Reads what is on disk at a file's recorded path, or at a path that a file needs. Changes nothing.
 */
import { utf8 } from '../../core/bytes.js';
import { pathFaultOrThrow, WnError } from '../../core/errors.js';
import type { NodeType } from '../../core/model/op.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { isUntouched, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { linkStaysInWorkspace } from '../paths/names.js';
import { fileHash, type RenderedNode } from '../text/renderFile.js';
import { readFileBytes, type FileBytes } from '../text/fileBytes.js';
import { refusedByDisk, type UnwrittenPath } from '../paths/holds.js';

/** A file compared with its recorded entry. */
export type DiskComparison =
  | { readonly is: 'same' }
  | { readonly is: 'edited'; readonly file: FileBytes; readonly executable: boolean }
  /** There is nothing to merge: the file is gone, of another kind, or a link to elsewhere. */
  | { readonly is: 'replaced' };

const SAME: DiskComparison = { is: 'same' };
const REPLACED: DiskComparison = { is: 'replaced' };

export function compareWithDisk(dir: WorkDir, known: TreeEntry): DiskComparison {
  const stat = statOf(dir, known.path);
  if (stat === null || stat.kind !== known.type) return REPLACED;
  if (known.type === 'folder') return SAME;
  if (known.type === 'symlink') {
    const target = dir.readLink(known.path);
    return target !== null && fileHash(utf8(target)) === known.hash ? SAME : REPLACED;
  }
  if (isUntouched(known, stat)) return SAME;
  const file = readFileBytes(dir, known.path, stat.size);
  if (file === null) return REPLACED;
  const { executable } = stat;
  const sameMode = known.stamp === null || known.stamp.executable === executable;
  return sameMode && file.hash === known.hash ? SAME : { is: 'edited', file, executable };
}

/** The path that blocks a `type` from being placed at `path`; null if nothing does. */
export function blockingPath(
  dir: Pick<WorkDir, 'stat'>,
  path: string,
  type: NodeType,
): string | null {
  for (let slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1)) {
    const folder = path.slice(0, slash);
    const stat = dir.stat(folder);
    if (stat === null) return null;
    if (stat.kind !== 'folder') return folder;
  }
  const stat = dir.stat(path);
  return stat === null || (stat.kind === 'folder' && type === 'folder') ? null : path;
}

/**
 * Runs an action on one path. If it fails for a reason of that path alone, returns null and notes
 * the reason in `faults`.
 */
export function catchPathFault<T>(
  faults: Map<string, UnwrittenPath>,
  path: string,
  run: () => T,
): T | null {
  try {
    return run();
  } catch (error) {
    faults.set(path, refusedByDisk(path, pathFaultOrThrow(error)));
    return null;
  }
}

/** Like `catchPathFault`, for a caller that doesn't report the reason. */
export function unlessPathFault<T>(run: () => T): T | null {
  return catchPathFault(new Map(), '', run);
}

/**
 * Describes something at `path` that blocks it for good, since no commit can take it. Null if there
 * is no such thing.
 */
export function whyPermanentlyBlocked(
  dir: WorkDir,
  { entries }: Pick<TreeState, 'entries'>,
  path: string,
): string | null {
  const at = blockingPath(dir, path, 'file');
  const kind = at === null ? undefined : dir.stat(at)?.kind;
  if (at === null || (kind !== 'other' && kind !== 'symlink')) return null;
  const mayCommit = (): boolean =>
    (dir.keepsOutsideLinks?.() === true && (entries.get(at)?.type ?? kind) === kind) ||
    linkStaysInWorkspace(at, dir.readLink(at) ?? '');
  if (kind === 'symlink' && mayCommit()) return null;
  const what = kind === 'symlink' ? 'a link out of the workspace' : 'neither a file nor a folder';
  return `what stands at ${at} is ${what}, which wn can’t commit: move it away`;
}

/** Null also if a folder above has become a symlink, since links aren't followed. */
export function statOf(dir: WorkDir, path: string): FileStat | null {
  try {
    return dir.stat(path);
  } catch (error) {
    if (error instanceof WnError && error.ofPath === undefined) return null;
    throw error;
  }
}

/** Like `statOf`, and null for a path that can't be examined. */
export function statIfReadable(dir: WorkDir, path: string): FileStat | null {
  return unlessPathFault(() => statOf(dir, path));
}

/** Null if there is no regular file. */
export function fileOnDisk(dir: WorkDir, path: string): FileBytes | null {
  const stat = statOf(dir, path);
  return stat?.kind === 'file' ? readFileBytes(dir, path, stat.size) : null;
}

/** Whether `arriving`, at the path `to`, is meant for another document than the one `seen` on disk. */
export type MixingTest = (
  known: TreeEntry,
  seen: DiskComparison | null,
  to: string,
  arriving: RenderedNode,
) => boolean;
