/** What an import reads from a Git repository, and a reader for machines without the program `git`. */
import * as disk from 'node:fs';
import { join } from 'node:path';
import * as git from 'isomorphic-git';
import { WnError } from '../core/errors.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { readText } from './disk/readFile.js';

export interface GitCommit {
  readonly id: string;
  readonly tree: string;
  readonly message: string;
  readonly author: string;
  /** `2026-11-20` */
  readonly date: string;
  /** The author's time, in seconds since 1970. */
  readonly seconds: number;
  /** The author's zone, in minutes east of UTC. */
  readonly zoneMinutes: number;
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
  /** Whether `commits` ends early, because this is a shallow clone. */
  isHistoryCut(): Promise<boolean>;
  /** The full names of all tags, and of other refs that the current commit doesn't include. */
  otherRefs(): Promise<readonly string[]>;
  /** The paths in `workTree`, committed or not. A folder without tracked files ends in a slash. */
  checkoutPaths(): Promise<readonly string[]>;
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

/** The commits whose parents a shallow clone lacks. */
export function shallowCommits(gitFolder: string): ReadonlySet<string> {
  return new Set(readText(join(gitFolder, 'shallow'))?.match(/\w+/g));
}

export function noCommitError(): WnError {
  return new WnError('not_found', 'the current branch of the Git repository has no commit', {
    safe: 'nothing was imported',
    hint: say`switch to a branch that has one, or run ${elsewhere(wn('init', { here: true }))} in that folder`,
  });
}

/** `folder` is the top of a checkout, or a bare repository. Throws `not_found`. */
export async function openWithIsomorphicGit(folder: string): Promise<GitRepositoryReader> {
  const dotGit = join(folder, '.git');
  const isCheckout = disk.statSync(dotGit, { throwIfNoEntry: false })?.isDirectory() === true;
  const gitFolder = isCheckout ? dotGit : folder;
  if (!disk.existsSync(join(gitFolder, 'HEAD'))) {
    throw new WnError('not_found', `no Git repository can be read at ${folder}`, {
      safe: 'nothing was changed',
      hint: 'name the folder that has .git in it, or install Git',
    });
  }
  if (
    /^\s*(objectformat\s*=\s*sha256|refstorage\s*=\s*reftable)/im.test(
      readText(join(gitFolder, 'config')) ?? '',
    )
  ) {
    throw new WnError('not_found', `only the program git can read the repository at ${folder}`, {
      safe: 'nothing was changed',
      hint: 'install Git',
    });
  }
  const shallow = shallowCommits(gitFolder);
  const ids = new Set<string>();
  const repository = { fs: disk, gitdir: gitFolder, cache: {} };
  const resolve = (ref: string): Promise<string | undefined> =>
    git.resolveRef({ ...repository, ref }).catch(() => undefined);
  return {
    gitFolder,
    subfolder: '',
    workTree: null,
    settings: null,
    async commits() {
      const commits: GitCommit[] = [];
      let id: string | undefined = await resolve('HEAD');
      if (id === undefined) throw noCommitError();
      while (id !== undefined) {
        const { commit } = await git.readCommit({ ...repository, oid: id });
        const { tree, message, author } = commit;
        const date = new Date(author.timestamp * 1_000).toISOString().slice(0, 10);
        const time = { date, seconds: author.timestamp, zoneMinutes: -author.timezoneOffset };
        commits.push({ id, tree, message, author: author.name, ...time });
        ids.add(id);
        id = shallow.has(id) ? undefined : commit.parent[0];
      }
      return commits.reverse();
    },
    isHistoryCut: async () => [...shallow].some((id) => ids.has(id)),
    async otherRefs() {
      const others: string[] = [];
      for (const name of await git.listRefs({ ...repository, filepath: 'refs' })) {
        const ref = `refs/${name}`;
        // Knows only first parents, so it also lists a branch that came in with a merge.
        if (name.startsWith('tags/') || !ids.has((await resolve(ref)) ?? '')) others.push(ref);
      }
      return others;
    },
    checkoutPaths: async () => [],
    async readTree(id) {
      const { tree } = await git.readTree({ ...repository, oid: id });
      return tree.map(({ path, oid, mode }) => ({ name: path, id: oid, kind: kindOfMode(mode) }));
    },
    readBlob: async (id, write) => write((await git.readBlob({ ...repository, oid: id })).blob),
    close: () => undefined,
  };
}
