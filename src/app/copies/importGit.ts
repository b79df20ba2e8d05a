/** Makes a workspace of a Git repository's files and their history. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { WnError } from '../../core/errors.js';
import { MESSAGE_BYTES_MAX } from '../../core/limits.js';
import { GitReader, type GitCommit } from '../../node/readGit.js';
import type { Refused } from '../../tree/paths/names.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { workingIn } from '../workspace/repository.js';
import { checkEmpty, makeWorkspace } from './create.js';
import { runGit } from './runGit.js';

export interface ImportedFromGit {
  readonly path: string;
  readonly commits: number;
  /** Files of the last Git commit that aren't in the workspace, with the reasons. */
  readonly refused: readonly Refused[];
  /** The path of the workspace's recovery key. Null if there is none. */
  readonly recoveryKey: string | null;
}

export interface ImportOptions {
  /** A folder in a Git checkout, or a bare repository. */
  readonly from: string;
  /** New or empty. */
  readonly folder: string;
}

/** A Git repository whose states can be written to a folder, one after the other. */
interface GitHistory {
  readonly commits: readonly GitCommit[];
  checkOut(id: string, root: string): Promise<void>;
  close(): void;
}

/**
 * Commits each state on the way to the current Git commit, without those of merged branches. Git's
 * repository stays as it is. After a failure, nothing of the workspace is left.
 */
export async function importGit(
  context: Context,
  { from, folder }: ImportOptions,
  progress: (done: number, total: number) => void,
): Promise<ImportedFromGit> {
  const { cwd, env } = context;
  const root = resolve(cwd, folder);
  checkEmpty(root);
  const git = await openHistory(resolve(cwd, from), env);
  let recoveryKey: string | null = null;
  try {
    const options = { folder: root, noRecoveryKey: !context.interactive, here: false };
    const made = await makeWorkspace(context, options);
    ({ recoveryKey } = made);
    let refused: readonly Refused[] = [];
    await workingIn(context, made.location, async ({ own }) => {
      for (const [done, commit] of git.commits.entries()) {
        progress(done, git.commits.length);
        await git.checkOut(commit.id, root);
        ({ refused } = await own.commit({ message: messageOf(commit), force: true }));
      }
    });
    return { path: root, commits: git.commits.length, refused, recoveryKey };
  } catch (error) {
    if (recoveryKey !== null) rmSync(resolve(cwd, recoveryKey));
    const made = existsSync(root) ? readdirSync(root) : [];
    for (const name of made) rmSync(join(root, name), { recursive: true });
    throw error;
  } finally {
    git.close();
  }
}

/** By the program `git`, which knows all kinds of repositories, or else by a library. */
async function openHistory(folder: string, env: Context['env']): Promise<GitHistory> {
  try {
    return await openByProgram(folder, env);
  } catch (error) {
    if (rethrowIfBug(error).code !== 'not_found') throw error;
  }
  const reader = await GitReader.open(folder);
  const checkOut = (id: string, root: string): Promise<void> => reader.checkOut(id, root);
  return { commits: await reader.commits(), checkOut, close: () => undefined };
}

/** Git writes the files with an index of its own, so that of the repository doesn't change. */
async function openByProgram(folder: string, env: Context['env']): Promise<GitHistory> {
  const source = ['-C', folder];
  const found = await runGit({ env, args: [...source, 'rev-parse', '--absolute-git-dir'] });
  const [gitFolder] = found.split('\n');
  const commits = parseLog(await runGit({ env, args: [...source, ...LOG] }));
  const own = ['log', '-1', '--first-parent', '--format=%H', '--', '.wn'];
  if ((await runGit({ env, args: [...source, ...own] })) !== '') {
    throw new WnError(
      'invalid',
      'the Git repository has a folder .wn, where wn keeps its own data',
      {
        hint: 'nothing was imported; rename it in the history first, or copy the files alone',
      },
    );
  }
  const scratch = mkdtempSync(join(tmpdir(), 'wn-import-'));
  const index = join(scratch, 'index');
  return {
    commits,
    checkOut: async (id, root) => {
      const place = { GIT_DIR: gitFolder, GIT_WORK_TREE: root, GIT_INDEX_FILE: index };
      const args = ['-C', root, 'read-tree', '--reset', '-u', id];
      await runGit({ env: { ...env, ...place }, args });
    },
    close: () => rmSync(scratch, { recursive: true }),
  };
}

const LOG = ['log', '--first-parent', '--reverse', '--format=%H%x1f%an%x1f%as%x1f%B%x00'];

function parseLog(text: string): readonly GitCommit[] {
  return text
    .split('\0')
    .filter((entry) => entry.trim() !== '')
    .map((entry) => {
      const [id = '', author = '', date = '', message = ''] = entry.trimStart().split('\x1f');
      return { id, author, date, message };
    });
}

function messageOf({ id, author, date, message }: GitCommit): string {
  const words = Buffer.from(message.trim())
    .subarray(0, MESSAGE_BYTES_MAX / 2)
    .toString();
  return `${words}\n\nGit ${id.slice(0, 10)}: ${author}, ${date}`;
}
