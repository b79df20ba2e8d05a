/**
 * Reads a repository with commands of `git` that only print. A checkout by Git
 * would follow the user's settings, which can run hooks and filters and write to the repository.
 */
import { existsSync, realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { WnError } from '../../core/errors.js';
import {
  kindOfMode,
  noCommitError,
  shallowCommits,
  type GitCommit,
  type GitEntry,
  type GitRepositoryReader,
} from '../../node/readGit.js';
import type { Context } from '../workspace/context.js';
import { runGit, startGit, type GitProcess } from './runGit.js';

const LIST_COMMITS = [
  ...['rev-list', '--first-parent', '--reverse', '--encoding=UTF-8', '--ignore-missing'],
  ...['--format=%x00%H%x00%T%x00%an%x00%ai %at%x00%B%x00', 'HEAD', '--'],
];

/** `core.fsmonitor` names a program, which Git would run when it reads the index. */
const LIST_PATHS = [
  ...['-c', 'core.fsmonitor=false', 'ls-files', '-z', '--cached', '--others'],
  ...['--directory', '--no-empty-directory'],
];

/** Throws `not_found` without a `git`, and `failed` if `folder` is in no repository. */
export async function openRepositoryReaderViaGit(
  folder: string,
  env: Context['env'],
): Promise<GitRepositoryReader> {
  const git = (...args: string[]): Promise<string> => runGit(['-C', folder, ...args], env);
  const locate = async (flag: string): Promise<string> =>
    (await git('rev-parse', flag)).slice(0, -1);
  const commonFolder = await locate('--git-common-dir');
  const subfolder = (await locate('--show-prefix')).replace(/\/$/, '');
  const realFolder = realpathSync.native(folder);
  const isTop = existsSync(join(folder, '.git')) || (await locate('--git-dir')) === '.';
  // Git finds the repository from any folder below it, even from one that is in no checkout.
  if (subfolder === '' && !isTop) {
    throw new WnError('invalid', `${folder} is no part of a Git checkout`, {
      safe: 'nothing was imported',
      hint: 'name the folder that has .git in it, or the bare repository',
    });
  }
  const workTree = (await locate('--is-inside-work-tree')) === 'true' ? realFolder : null;
  const settings = parseSettings(await git('config', '--list', '-z'));
  const objects = new ObjectReader(startGit(['-C', folder, 'cat-file', '--batch'], env));
  const gitFolder = resolve(realFolder, commonFolder);
  const refs = async (...which: string[]): Promise<readonly string[]> =>
    (await git('for-each-ref', '--format=%(refname)', ...which)).match(/[^\n]+/g) ?? [];
  return {
    gitFolder,
    subfolder,
    workTree,
    settings,
    async commits() {
      const commits = parseCommits(await git(...LIST_COMMITS));
      if (commits.length === 0) throw noCommitError();
      return commits;
    },
    async isHistoryCut() {
      const shallow = shallowCommits(gitFolder);
      if (shallow.size === 0) return false;
      const first = await git('rev-list', '--first-parent', '--max-parents=0', 'HEAD', '--');
      return shallow.has(first.trim());
    },
    otherRefs: async () => [
      ...new Set([...(await refs('--no-merged=HEAD')), ...(await refs('refs/tags'))]),
    ],
    checkoutPaths: async () =>
      workTree === null ? [] : [...new Set((await git(...LIST_PATHS)).match(/[^\0]+/g))],
    async readTree(id) {
      const pieces: Uint8Array[] = [];
      await objects.read(id, (piece) => pieces.push(piece));
      return parseTree(Buffer.concat(pieces), id.length / 2);
    },
    readBlob: (id, write) => objects.read(id, write),
    close: () => objects.close(),
  };
}

/** Each setting is a name, a newline, a value and a zero byte. The last value of a name wins. */
function parseSettings(output: string): ReadonlyMap<string, string> {
  const entries = output.matchAll(/([^\n\0]+)\n?([^\0]*)\0/g);
  return new Map([...entries].map(([, name = '', value = '']) => [name, value]));
}

function parseCommits(output: string): readonly GitCommit[] {
  const entries = output.matchAll(/\0(\w+)\0(\w+)\0([^\0]*)\0([^\0]*)\0([^\0]*)\0/g);
  return [...entries].map(([, id = '', tree = '', author = '', time = '', message = '']) => {
    const [date = '', , zone, seconds] = time.split(' ');
    // Such as -330 for `-0330`.
    const offset = Number(zone) || 0;
    const zoneMinutes = Math.trunc(offset / 100) * 60 + (offset % 100);
    return { id, tree, author, date, seconds: Number(seconds) || 0, zoneMinutes, message };
  });
}

/** Each entry is a mode, a space, a name, a zero byte and an id. */
function parseTree(tree: Buffer, idBytes: number): readonly GitEntry[] {
  const entries: GitEntry[] = [];
  for (let start = 0; start < tree.length;) {
    const [space, zero] = [tree.indexOf(' ', start), tree.indexOf(0, start)];
    if (space < 0 || zero < space) throw unreadable('a damaged tree');
    const kind = kindOfMode(tree.toString('latin1', start, space));
    start = zero + 1 + idBytes;
    const id = tree.toString('hex', zero + 1, start);
    entries.push({ name: tree.toString('utf8', space + 1, zero), id, kind });
  }
  return entries;
}

function unreadable(what: string): WnError {
  return new WnError('failed', `the Git repository has ${what}`, {
    safe: 'nothing was imported',
    hint: 'import from a complete copy of it, made by git clone without --filter',
  });
}

/** `git cat-file --batch` answers each id with a line `ID TYPE SIZE`, the content and a newline. */
class ObjectReader {
  private readonly output: AsyncIterator<Buffer, undefined>;
  private unread: Buffer = Buffer.alloc(0);

  constructor(private readonly git: GitProcess) {
    this.output = git.child.stdout[Symbol.asyncIterator]() as AsyncIterator<Buffer, undefined>;
  }

  async read(id: string, write: (piece: Uint8Array) => void): Promise<void> {
    this.git.child.stdin.write(`${id}\n`);
    const size = /^\w+ \w+ (\d+)$/.exec(await this.readLine(id))?.[1];
    if (size === undefined) throw unreadable(`no object ${id}`);
    for (let left = Number(size); left > 0;) {
      if (this.unread.length === 0) await this.receive(id);
      const piece = this.unread.subarray(0, left);
      this.unread = this.unread.subarray(piece.length);
      left -= piece.length;
      write(piece);
    }
    await this.readLine(id);
  }

  private async readLine(id: string): Promise<string> {
    while (!this.unread.includes('\n')) await this.receive(id);
    const end = this.unread.indexOf('\n');
    const line = this.unread.toString('latin1', 0, end);
    this.unread = this.unread.subarray(end + 1);
    return line;
  }

  private async receive(id: string): Promise<void> {
    const { value } = await this.output.next();
    // Git exits when a partial clone lacks the object, or when the object is damaged.
    if (value === undefined) throw unreadable(`no readable object ${id}`);
    this.unread = this.unread.length === 0 ? value : Buffer.concat([this.unread, value]);
  }

  close(): void {
    this.git.child.stdin.end();
    this.git.child.stdout.destroy();
  }
}
