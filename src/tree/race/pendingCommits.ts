/**
 * Stores pending commits: the commits of files that wait for the group. Each has a file of its own, so
 * that a command can add one without the writer lock. All other changes need that lock.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';

const FOLDER = 'tree/pending';

/** `node` finds the file after a move. */
export interface NamedFile {
  readonly path: string;
  readonly node?: NodeId | undefined;
}

export interface FileOfCommit extends NamedFile {
  /** Finds a renamed file that has no worknode yet. */
  readonly inode?: number | undefined;
  /** Set once a scan has found the file under no name. */
  readonly isDeleted?: true | undefined;
}

export interface PendingCommit {
  readonly id: string;
  readonly sinceMs: number;
  readonly message: string | null;
  /** False for an ordinary commit under a token. */
  readonly isStrong: boolean;
  readonly files: readonly FileOfCommit[];
  /** The paths that a command names to commit those files. */
  readonly under: readonly NamedFile[];
  /** `file` is null for an expectation about the commit's only path. */
  readonly expect: readonly { readonly file: NamedFile | null; readonly condition: string }[];
  readonly token?: number | undefined;
}

/** Oldest first. */
export async function storedPendingCommits(storage: Storage): Promise<readonly PendingCommit[]> {
  const stored = (await storage.list(FOLDER)).map((path) =>
    decodeCheckedJson(storage.readSync(path)),
  );
  return (stored.filter((each) => each !== null) as PendingCommit[]).sort(
    (a, b) => a.sinceMs - b.sinceMs,
  );
}

export async function addPendingCommit(storage: Storage, commit: PendingCommit): Promise<void> {
  await storage.create(`${FOLDER}/${commit.id}`, encodeCheckedJson(commit));
}

export async function removePendingCommit(storage: Storage, id: string): Promise<void> {
  await changePendingCommits(storage, (commit) => (commit.id === id ? null : commit));
}

/** A commit ends if `change` returns null, or leaves it no files. Returns those that go on. */
export async function changePendingCommits(
  storage: Storage,
  change: (commit: PendingCommit) => PendingCommit | null,
): Promise<readonly PendingCommit[]> {
  const open: PendingCommit[] = [];
  for (const before of await storedPendingCommits(storage)) {
    const after = change(before);
    const path = `${FOLDER}/${before.id}`;
    if (after === null || after.files.length === 0) await storage.remove(path);
    else {
      if (JSON.stringify(after) !== JSON.stringify(before))
        await storage.replace(path, encodeCheckedJson(after));
      open.push(after);
    }
  }
  return open;
}

/** Returns a test for being one of the files, which may have been noted before or after a move. */
export function sameFileTest(files: readonly NamedFile[]): (file: NamedFile) => boolean {
  const nodes = new Set(files.map(({ node }) => node));
  const paths = new Set(files.map(({ path }) => path));
  const untracked = new Set(files.flatMap(({ node, path }) => (node === undefined ? path : [])));
  return ({ node, path }) =>
    node === undefined ? paths.has(path) : nodes.has(node) || untracked.has(path);
}

export function withoutFiles(commit: PendingCommit, files: readonly NamedFile[]): PendingCommit {
  const isTaken = sameFileTest(files);
  return {
    ...commit,
    files: commit.files.filter((file) => !isTaken(file)),
    under: commit.under.filter((file) => !isTaken(file)),
  };
}
