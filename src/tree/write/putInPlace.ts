/** Carries out the steps that write no content: it makes folders and links, and renames moved files. */
import { orNull, WnError } from '../../core/errors.js';
import { isFileUnchanged } from '../../core/fileStat.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { baseName } from '../paths/names.js';
import { IGNORE_FILES } from '../scan/ruleFiles.js';
import { isUntouched, type TreeEntry } from '../snapshot/entry.js';
import type { PrivacyUpdate } from './applyPrivacy.js';
import { isSameNameOnDisk, type WritePlanInput, type WriteStep } from './plan.js';

interface Placing extends WritePlanInput {
  readonly modes: PrivacyUpdate;
  /** Gets the steps whose files have left their old paths. */
  readonly renamed: Set<WriteStep>;
  /** See `pathsToRewrite`. */
  readonly rewritten: ReadonlySet<string>;
}

/**
 * Returns 'file' if the caller must write the content, and null if another program has just changed
 * the path. The caller's `writeAll` makes the new names durable.
 */
export function putInPlace(placing: Placing, step: WriteStep): FileStat | 'file' | 'folder' | null {
  const { dir, modes } = placing;
  const { entry, shown, from, over, isOpen } = step;
  const { path, type } = entry;
  modes.refuseIfExposed(path);
  if (isOpen && from !== null) return renameFile(placing, step, from);
  const isOtherwise = from !== null && isSameNameOnDisk(dir, from.path, path);
  // `writeAll` checks itself that nothing has come into the place of a new file.
  if (shown.type === 'file' && from === null && over === null) return 'file';
  const there = type === 'folder' ? null : dir.stat(isOtherwise ? from.path : path);
  if (type !== 'folder' && !isFileUnchanged(over, there)) return null;
  const mayLeave = from !== null && (isOtherwise || !placing.rewritten.has(from.path));
  if (mayLeave && isOnlyMove(step) && (over === null || isOtherwise)) {
    // If the system refuses, as between two disks, the file is copied.
    const renamed = orNull(() => renameFile(placing, step, from));
    if (renamed !== null) return renamed;
  }
  if (isOtherwise) dir.rename(from.path, path);
  if (shown.type === 'file') return 'file';
  if (shown.type === 'folder') {
    const isPrivate = modes.closed.has(entry.node);
    dir.makeFolder(path, { movedFrom: from?.path, isPrivate, syncsLater: true });
    return 'folder';
  }
  const old = there?.kind === 'symlink' ? dir.readLink(path) : null;
  if (there !== null) dir.remove(path);
  try {
    return link(dir, path, shown.target);
  } catch (error) {
    // Without the old link, the next commit would record a delete.
    if (old !== null && error instanceof WnError && error.ofPath !== undefined)
      link(dir, path, old);
    throw error;
  }
}

/** Null if somebody has just put something there. */
function link(dir: WorkDir, path: string, target: string): FileStat | null {
  return orNull(() => dir.symlink(path, target), 'exists');
}

/**
 * Whether the file at the old path has the bytes that the step would write. An ignore file is copied,
 * since its rules must hold at both paths until the files that it hides have moved (`localFiles.ts`).
 */
function isOnlyMove({ entry, from, mine, edited }: WriteStep): boolean {
  if (from?.type !== 'file' || from.path === entry.path || from.hash !== entry.hash) return false;
  if (IGNORE_FILES.includes(baseName(from.path))) return false;
  return (mine?.hash ?? entry.hash) === (edited ?? from.hash);
}

/**
 * The paths at which `blocked` steps write content. A file that moves away from such a path is copied,
 * so that the new one replaces it in one step. After a rename, the path would be missing meanwhile.
 */
export function pathsToRewrite(blocked: readonly WriteStep[]): ReadonlySet<string> {
  const writes = blocked.filter((step) => step.entry.type === 'file' && !isOnlyMove(step));
  return new Set(writes.map(({ entry }) => entry.path));
}

/** Null if the old path has lost the file, or the new one is taken. */
function renameFile(placing: Placing, step: WriteStep, from: TreeEntry): FileStat | null {
  const { dir, state, renamed } = placing;
  const before = dir.stat(from.path);
  if (before?.kind !== 'file' || state.entries.get(from.path)?.node !== from.node) return null;
  if (!step.isOpen && before.executable !== step.executable) return null;
  const after = orNull(
    () => dir.rename(from.path, step.entry.path, { syncsLater: true }),
    'exists',
  );
  if (after === null) return null;
  renamed.add(step);
  // An edit since the plan has gone along. Without a time, the next scan reads the file.
  const isKnown = isUntouched(from, before) && isFileUnchanged(before, after);
  return isKnown ? after : { ...after, mtimeMs: -1 };
}

/**
 * Orders steps whose places were taken, so that each file of a chain such as 1 → 2 → 3 is renamed into
 * the place that the one before has left. Files that swap their names are copied.
 */
export function withChainsOfRenames(steps: readonly WriteStep[]): readonly WriteStep[] {
  const isFolder = ({ entry }: WriteStep): boolean => entry.type === 'folder';
  const rest = new Map(steps.flatMap((step) => (isFolder(step) ? [] : [[step.entry.path, step]])));
  const chained: WriteStep[] = [];
  for (const first of steps.filter((step) => step.over === null && isOnlyMove(step))) {
    let step = rest.get(first.entry.path);
    while (step !== undefined && (step.entry.type !== 'file' || isOnlyMove(step))) {
      rest.delete(step.entry.path);
      chained.push({ ...step, over: null });
      step = isOnlyMove(step) ? rest.get(step.from!.path) : undefined;
    }
  }
  // The folders go first, because the chains may lead into them.
  return [...steps.filter(isFolder), ...chained, ...rest.values()];
}
