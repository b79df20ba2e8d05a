/** Follows the files of pending commits through edits and renames, and ends a commit that has no change left. */
import { orNull } from '../../core/errors.js';
import { baseName, foldersAboveAny } from '../paths/names.js';
import { movesAmong } from '../scan/renames.js';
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
  /** Its uncommitted changes, with the renames of the folders above its files. */
  readonly changes: readonly UncommittedChange[];
}

function entryOf({ state }: TrackedFolder, { node, path }: FileOfCommit): TreeEntry | undefined {
  const entry = (node === undefined ? undefined : state.entryOf(node)) ?? state.entries.get(path);
  return entry?.type === 'folder' && entry.node !== node ? undefined : entry;
}

function differs({ dir }: TrackedFolder, entry: TreeEntry): boolean {
  return orNull(() => compareWithDisk(dir, entry).is) !== 'same';
}

/** If a renamed file is back at its old path, as after `wn restore`, the one at the new path is a new file. */
function filesOf(places: TrackedFolder, { files }: PendingCommit): readonly FileOfCommit[] {
  const isThere = (path: string): boolean => statIfReadable(places.dir, path) !== null;
  return files.flatMap((file) => {
    const { path, inode } = file;
    const entry = places.state.entries.has(path) ? undefined : entryOf(places, file);
    if (entry?.type !== 'file' || !isThere(entry.path) || !isThere(path)) return file;
    return [pendingFileAt(places, entry), { path, inode }];
  });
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
    const all = filesOf(places, commit);
    if (!all.some(mayBeChangedTest(places))) return null;
    const files = all.map((file) => {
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
  const moves = new Map(movesAmong(changes).map((move) => [move.path, move]));
  return commits.map((commit) => {
    const successorsOf = successorFinder(places, changes);
    const files = new Map<string, FileOfCommit>();
    const found = new Set<UncommittedChange>();
    for (const file of filesOf(places, commit)) {
      const entry = entryOf(places, file);
      const change = byOldPath.get(entry?.path ?? file.path);
      const path = change?.path ?? entry?.path ?? file.path;
      const now = pendingFileAt(places, { path, from: entry?.path ?? path });
      if (change !== undefined) found.add(change);
      const successors = now.isDeleted && !file.isDeleted ? successorsOf(file) : [];
      if (entry !== undefined || successors.length === 0) files.set(path, now);
      for (const added of successors) {
        found.add(added);
        files.set(added.path, pendingFileAt(places, added));
      }
    }
    for (const path of foldersAboveAny([...found].map((change) => change.path))) {
      const folder = moves.get(path);
      if (folder === undefined) continue;
      found.add(folder);
      files.set(path, pendingFileAt(places, folder));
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
