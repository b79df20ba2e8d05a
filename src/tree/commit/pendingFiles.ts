/** Follows the files of pending commits through edits and renames, and ends a commit that has no change left. */
import { orNull } from '../../core/errors.js';
import { baseName } from '../paths/names.js';
import type { UncommittedChange } from '../scan/uncommitted.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { compareWithDisk, statIfReadable } from '../write/onDisk.js';
import type { TrackedFolder } from '../write/plan.js';
import { formerLostCommits } from './formerLostCommits.js';
import { reopenedPaths } from './lostNotes.js';
import {
  changePendingCommits,
  storedPendingCommits,
  type PendingCommit,
  type FileOfCommit,
} from '../race/pendingCommits.js';

/** A pending commit as a scan finds it. */
export interface FoundCommit {
  /** With the names that its files have now. */
  readonly commit: PendingCommit;
  /** Its uncommitted changes. A move counts only with an edit, since the group decides no moves. */
  readonly changes: readonly UncommittedChange[];
}

function entryOf({ state }: TrackedFolder, { node, path }: FileOfCommit): TreeEntry | undefined {
  const entry = (node === undefined ? undefined : state.entryOf(node)) ?? state.entries.get(path);
  return entry?.type === 'folder' ? undefined : entry;
}

function differs({ dir }: TrackedFolder, entry: TreeEntry): boolean {
  return orNull(() => compareWithDisk(dir, entry).is) !== 'same';
}

export function pendingFileAt(
  { state, dir }: TrackedFolder,
  { path, from = path }: Pick<UncommittedChange, 'path' | 'from'>,
): FileOfCommit {
  const inode = statIfReadable(dir, path)?.ino;
  const node = state.entries.get(from)?.node;
  return { path, node, inode, isDeleted: inode === undefined || undefined };
}

/** Returns a test that needs no scan. So a new file that has vanished counts: it may have another name. */
export function mayBeChangedTest(places: TrackedFolder): (file: FileOfCommit) => boolean {
  const reopened = new Set(reopenedPaths(places.replica));
  return (file) => {
    const entry = entryOf(places, file);
    if (entry !== undefined) return reopened.has(entry.path) || differs(places, entry);
    if (orNull(() => places.dir.stat(file.path) === null) !== true) return true;
    return file.node === undefined && file.isDeleted !== true;
  };
}

/** Call it under the writer lock. Returns whether any commit is still pending. */
export async function endUnchangedCommits(places: TrackedFolder): Promise<boolean> {
  const open = await changePendingCommits(places.replica.ports.storage, (commit) => {
    if (!commit.files.some(mayBeChangedTest(places))) return null;
    const files = commit.files.map((file) => {
      const entry = entryOf(places, file);
      const isThere = entry !== undefined && statIfReadable(places.dir, entry.path) !== null;
      return isThere ? { ...file, path: entry.path, node: entry.node } : file;
    });
    return { ...commit, files };
  });
  return open.length > 0;
}

/** Oldest first. Needs no lock, and calls `scan` only if a commit is pending. */
export async function findPendingCommits(
  places: TrackedFolder,
  scan: () => readonly UncommittedChange[] | Promise<readonly UncommittedChange[]>,
): Promise<readonly FoundCommit[]> {
  const stored = await storedPendingCommits(places.replica.ports.storage);
  const commits = [...formerLostCommits(places), ...stored];
  if (commits.length === 0) return [];
  const changes = await scan();
  const byOldPath = new Map(changes.map((change) => [change.from ?? change.path, change]));
  return commits.map((commit) => {
    const successorsOf = successorFinder(places, changes);
    const files = new Map<string, FileOfCommit>();
    const found = new Set<UncommittedChange>();
    for (const file of commit.files) {
      const entry = entryOf(places, file);
      const change = byOldPath.get(entry?.path ?? file.path);
      const path = change?.path ?? entry?.path ?? file.path;
      const now = pendingFileAt(places, { path, from: entry?.path ?? path });
      const isOnlyMoved = change?.from && entry && !differs(places, { ...entry, path });
      if (change !== undefined && !isOnlyMoved) found.add(change);
      const successors = now.isDeleted && !file.isDeleted ? successorsOf(file) : [];
      if (entry !== undefined || successors.length === 0) files.set(path, now);
      for (const added of successors) {
        found.add(added);
        files.set(added.path, pendingFileAt(places, added));
      }
    }
    return { commit: { ...commit, files: [...files.values()] }, changes: [...found] };
  });
}

/**
 * Finds the new files that a vanished one may have become, if the scan saw no move. An editor's save
 * replaces the inode. Then each new file of that kind has to wait, since one of them may have the edit.
 */
function successorFinder(
  { dir }: TrackedFolder,
  changes: readonly UncommittedChange[],
): (file: FileOfCommit) => readonly UncommittedChange[] {
  const extensionOf = (path: string): string => /\.[^.]*$/.exec(baseName(path))?.[0] ?? '';
  let added: ReadonlyMap<number, UncommittedChange> | undefined;
  const used = new Set<string>();
  return ({ inode = -1, path }) => {
    added ??= new Map(
      changes.flatMap((change) => {
        const stat = change.change === 'added' ? statIfReadable(dir, change.path) : null;
        return stat === null || stat.kind === 'folder' ? [] : [[stat.ino, change] as const];
      }),
    );
    const same = added.get(inode);
    if (same !== undefined) return [same];
    const extension = extensionOf(path);
    if (used.has(extension)) return [];
    used.add(extension);
    return [...added.values()].filter((change) => extensionOf(change.path) === extension);
  };
}
