/** Finds the Git checkout that a folder is in, and runs the system's `git` there. */
import { existsSync, statSync, type Stats } from 'node:fs';
import { join, resolve } from 'node:path';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { lineage } from '../disk/nativePaths.js';
import { readText } from '../disk/readFile.js';
import { execFileSync } from '../system/childProcess.js';

const ANSWER_BYTES_MAX = 256 * 2 ** 20;
/** Set by Git for its hooks. These variables would point `git` at another repository or index. */
const OF_ONE_REPOSITORY = /^GIT_(?:DIR|WORK_TREE|COMMON_DIR|INDEX_FILE|PREFIX|NAMESPACE)$/;

/** The Git folder of the work tree at `folder`; for a linked worktree, its own. */
export function gitFolder(folder: string): string | null {
  const git = join(folder, '.git');
  const stat = statOrNull(git);
  if (stat === null) return null;
  if (stat.isDirectory()) return git;
  const target = /^gitdir: (.+)$/m.exec(readText(git) ?? '')?.[1];
  return target === undefined ? null : resolve(folder, target);
}

/** The top of the Git work tree that a folder is in; null if it is in none. */
export function gitWorkTreeRoot(folder: string): string | null {
  return lineage(folder).findLast((top) => gitFolder(top) !== null) ?? null;
}

/** The bare repository or Git folder that a folder is, or is in. Null if there is none. */
export function gitDataAround(folder: string): string | null {
  const isGitData = (top: string): boolean =>
    ['HEAD', 'objects', 'refs'].every((name) => existsSync(join(top, name)));
  return lineage(folder).findLast(isGitData) ?? null;
}

/** The Git folder that all worktrees of a repository share. */
export function sharedGitFolder(git: string): string {
  const shared = readText(join(git, 'commondir'))?.trim();
  return shared === undefined || shared === '' ? git : resolve(git, shared);
}

export function withoutRepositoryVariables(env: Environment): Environment {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !OF_ONE_REPOSITORY.test(name)));
}

/** The output of `git` in a folder of a work tree; null if it fails or isn't installed. */
export function gitOutputOrNull(
  folder: string,
  args: readonly string[],
  env: Environment = process.env,
  input = '',
): string | null {
  // Turns off `core.fsmonitor`, by which an untrusted checkout could make Git run any program.
  const options = ['-C', folder, '-c', 'core.fsmonitor=false', '--no-optional-locks'];
  return tryOr(null, () =>
    execFileSync('git', [...options, ...args], {
      env: withoutRepositoryVariables(env),
      encoding: 'utf8',
      maxBuffer: ANSWER_BYTES_MAX,
      input,
      stdio: ['pipe', 'pipe', 'ignore'],
    }),
  );
}

function statOrNull(path: string): Stats | null {
  // Throws if a parent is a file, or can't be read.
  return tryOr(null, () => statSync(path, { throwIfNoEntry: false }) ?? null);
}

/**
 * For each file below `folder` in Git's index: the time of its last change when Git wrote or read
 * it. Git doesn't promise the form of this output, so a time that can't be read is `Infinity`.
 */
export function gitIndexTimesMs(folder: string): ReadonlyMap<string, number> {
  const listed = gitOutputOrNull(folder, ['ls-files', '-z', '--debug']) ?? '';
  const entries = [...listed.matchAll(/([^\0]+)\0((?: {2}\w+: .*\n)*)/g)];
  return new Map(
    entries.map(([, path = '', details = '']) => {
      const [, seconds = 'Infinity', nanos = '0'] = /ctime: (\d+):(\d+)/.exec(details) ?? [];
      return [path, Number(seconds) * 1e3 + Math.floor(Number(nanos) / 1e6)];
    }),
  );
}

/** True while a command of Git changes the work tree around `folder`. */
export function isGitWriting(folder: string): boolean {
  const git = gitFolder(gitWorkTreeRoot(folder) ?? folder);
  return git !== null && existsSync(join(git, 'index.lock'));
}

/** For a command with `-z`. Empty if Git fails. */
export function listedByGit(folder: string, ...args: readonly string[]): readonly string[] {
  return gitOutputOrNull(folder, args)?.match(/[^\0]+/g) ?? [];
}
