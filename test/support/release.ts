/** Builds the program of an earlier commit from Git's history, to run it beside today's. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './program.js';

/** All releases, the newest first. Each name is a tag or a commit. `test/abi` has a repository of each. */
export const RELEASES = [
  '9fb5bb4ad',
  '4e447ed38',
  '52e20957',
  'dcc1802e',
  'bc987617',
  '86cd6438',
  '00e43719',
  'bd48f2e7',
  'e164762a',
  'd830cb9f',
  '5343d63f',
  '8c4cb6b',
] as const;
/** Results are compared only with this one, since each release was compared with the one before it. */
export const [LAST_RELEASE] = RELEASES;

/** False in a shallow clone that lacks the commit, and in a checkout without Git. */
export function isInHistory(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT }).status === 0;
}

/**
 * Builds in `folder`, with that commit's packages, unless it has a build. Returns a `launcher` for
 * devices and anchors, which starts that program in place of today's.
 */
export function buildRelease(commit: string, folder: string): readonly string[] {
  const program = join(folder, 'bin/wn.js');
  if (existsSync(program)) return launcherOf(program);
  // Soaks that run at the same time share the folder, so it appears only with a whole build.
  const unfinished = `${folder}-${process.pid}`;
  mkdirSync(unfinished, { recursive: true });
  try {
    build(commit, unfinished);
    renameSync(unfinished, folder);
  } catch (error) {
    // Another process may have been faster.
    if (!existsSync(program)) throw error;
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return launcherOf(program);
}

/** A `launcher` that starts `program`, a `bin/wn.js`, in place of today's. */
export function launcherOf(program: string): readonly string[] {
  // The launcher gets Node's path and today's program as its first two arguments.
  return ['sh', '-c', 'node=$1; shift 2; exec "$node" "$0" "$@"', program];
}

function build(commit: string, folder: string): void {
  if (!isInHistory(commit))
    throw new Error(`this clone lacks the release ${commit}; run: git fetch --unshallow --tags`);
  const archive = join(folder, 'source.tar');
  execFileSync('git', ['archive', '--output', archive, commit], { cwd: ROOT });
  execFileSync('tar', ['-xf', archive], { cwd: folder });
  const inFolder = { cwd: folder, encoding: 'utf8' } as const;
  execFileSync('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit'], inFolder);
  execFileSync('npm', ['run', 'build'], inFolder);
}
