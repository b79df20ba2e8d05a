/**
 * Writes and reads the objects of a storage's branches with isomorphic-git. A storage has no
 * repository on this machine, so the library gets one in memory for each commit.
 */
import type { PromiseFsClient } from 'isomorphic-git';
import { WnError } from '../../../core/errors.js';
import type { GitObjectWithId, PackedObject } from './gitPack.js';
import type { ObjectId } from './gitProtocol.js';

export interface GitTreeEntry {
  readonly name: string;
  readonly id: ObjectId;
}

/** Most build services skip a commit with this mark. */
const MESSAGE = 'wn [skip ci]';

/** The library gets no commit from a server: a malformed author takes it quadratic time. */
const TREE_LINE = /^tree ([0-9a-f]{40})\n/;

/** A commit of plain files, and its tree. */
export async function makeCommit(
  files: readonly GitTreeEntry[],
  parent: ObjectId | null,
  seconds: number,
): Promise<readonly [commit: GitObjectWithId, tree: GitObjectWithId]> {
  const git = await import('isomorphic-git');
  const repository = repositoryInMemory();
  const tree = await git.writeTree({
    ...repository,
    tree: files.map(({ name, id }) => ({ type: 'blob', mode: '100644', path: name, oid: id })),
  });
  const author = { name: 'wn', email: 'wn@localhost', timestamp: seconds, timezoneOffset: 0 };
  const parents = parent === null ? [] : [parent];
  const commit = await git.writeCommit({
    ...repository,
    commit: { tree, parent: parents, author, committer: author, message: MESSAGE },
  });
  const read = async (kind: 'commit' | 'tree', id: ObjectId): Promise<GitObjectWithId> => {
    const { object } = await git.readObject({ ...repository, oid: id, format: 'content' });
    return { id, kind, bytes: object as Buffer };
  };
  return [await read('commit', commit), await read('tree', tree)];
}

/** The plain files at the top of a commit. Null if `objects` lacks it or its tree. Throws `invalid`. */
export async function filesOfCommit(
  objects: ReadonlyMap<ObjectId, PackedObject>,
  id: ObjectId,
): Promise<readonly GitTreeEntry[] | null> {
  const commit = objects.get(id);
  if (commit === undefined) return null;
  const oid = TREE_LINE.exec(commit.read().toString('latin1', 0, 64))?.[1];
  if (oid === undefined) throw unreadable(id);
  const object = objects.get(oid)?.read();
  if (object === undefined) return null;
  const git = await import('isomorphic-git');
  const repository = repositoryInMemory();
  await git.writeObject({ ...repository, type: 'tree', object, format: 'content' });
  const { tree } = await git.readTree({ ...repository, oid }).catch((cause: unknown) => {
    throw unreadable(id, cause);
  });
  return tree
    .filter(({ mode }) => mode.startsWith('100'))
    .map((entry) => ({ name: entry.path, id: entry.oid }));
}

function unreadable(id: ObjectId, cause?: unknown): WnError {
  return new WnError('invalid', `the Git commit ${id} is damaged, or has an unsafe file name`, {
    hint: 'nothing was changed here; wn makes no such commit: remove it from the branches wn/…',
    cause,
  });
}

/** An empty repository. The library demands all of these calls, but uses only three for objects. */
function repositoryInMemory(): { readonly fs: PromiseFsClient; readonly gitdir: string } {
  const files = new Map<string, Uint8Array>();
  const missing = (): Promise<never> => Promise.reject(NO_SUCH_FILE);
  const promises = {
    readFile: async (path: string) => files.get(path) ?? missing(),
    writeFile: async (path: string, bytes: Uint8Array) => void files.set(path, bytes),
    ...{ stat: missing, lstat: missing, readdir: missing, readlink: missing },
    ...{ mkdir: missing, rmdir: missing, unlink: missing, symlink: missing },
  };
  return { fs: { promises }, gitdir: '/' };
}

const NO_SUCH_FILE = Object.assign(new Error('no such file'), { code: 'ENOENT' });
