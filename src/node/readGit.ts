/** What an import reads from a Git repository, and a reader for machines without the program `git`. */
import * as disk from 'node:fs';
import { join } from 'node:path';
import { WnError } from '../core/errors.js';

export interface GitCommit {
  readonly id: string;
  readonly tree: string;
  readonly message: string;
  readonly author: string;
  /** `2026-11-20` */
  readonly date: string;
}

export interface GitEntry {
  readonly name: string;
  readonly id: string;
  readonly kind: 'file' | 'executable' | 'link' | 'folder' | 'submodule';
}

/** Read access to a repository's objects. Make one call at a time. */
export interface GitRepositoryReader {
  /** The `.git` folder, or the bare repository. */
  readonly gitFolder: string;
  /** The path of the folder that the user named, from the top of the checkout. Empty for the top. */
  readonly subfolder: string;
  /** The real path of the folder that the user named. Null if it is bare, or without `git`. */
  readonly workTree: string | null;
  /** What `git config --list` prints. Null without the program `git`. */
  readonly settings: ReadonlyMap<string, string> | null;
  /** The current commit and its first parents, oldest first. */
  commits(): Promise<readonly GitCommit[]>;
  readTree(id: string): Promise<readonly GitEntry[]>;
  readBlob(id: string, write: (piece: Uint8Array) => void): Promise<void>;
  close(): void;
}

/** `mode` is the octal number in a tree's entry. */
export function kindOfMode(mode: string): GitEntry['kind'] {
  const bits = parseInt(mode, 8);
  switch (bits & 0o170000) {
    case 0o040000:
      return 'folder';
    case 0o120000:
      return 'link';
    case 0o160000:
      return 'submodule';
    default:
      return (bits & 0o100) === 0 ? 'file' : 'executable';
  }
}

/** `folder` is the top of a checkout, or a bare repository. Throws `not_found`. */
export async function openWithIsomorphicGit(folder: string): Promise<GitRepositoryReader> {
  const dotGit = join(folder, '.git');
  const isCheckout = disk.statSync(dotGit, { throwIfNoEntry: false })?.isDirectory() === true;
  const gitFolder = isCheckout ? dotGit : folder;
  if (!disk.existsSync(join(gitFolder, 'HEAD'))) {
    throw new WnError('not_found', `no Git repository can be read at ${folder}`, {
      hint: 'nothing was changed; name the folder that has .git in it, or install Git',
    });
  }
  const git = await import('isomorphic-git');
  const repository = { fs: disk, gitdir: gitFolder, cache: {} };
  return {
    gitFolder,
    subfolder: '',
    workTree: null,
    settings: null,
    async commits() {
      const commits: GitCommit[] = [];
      let id: string | undefined = await git.resolveRef({ ...repository, ref: 'HEAD' });
      while (id !== undefined) {
        const { commit } = await git.readCommit({ ...repository, oid: id });
        const { tree, message, author } = commit;
        const date = new Date(author.timestamp * 1_000).toISOString().slice(0, 10);
        commits.push({ id, tree, message, author: author.name, date });
        [id] = commit.parent;
      }
      return commits.reverse();
    },
    async readTree(id) {
      const { tree } = await git.readTree({ ...repository, oid: id });
      return tree.map(({ path, oid, mode }) => ({ name: path, id: oid, kind: kindOfMode(mode) }));
    },
    readBlob: async (id, write) => write((await git.readBlob({ ...repository, oid: id })).blob),
    close: () => undefined,
  };
}
