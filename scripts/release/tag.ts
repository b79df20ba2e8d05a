/**
 * A release's tag names a commit on no branch. Its tree is the built package, and its parent is the
 * source. Nothing here changes a branch, the index or the files of the checkout.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Git for Windows would change line ends in a clone, and `bin/load.js` reads the bundle by offsets. */
const ATTRIBUTES = '* -text -filter\n';
/** V8's code cache differs between any two builds. */
const BUT_CODE_CACHE = ':!dist/*.cache';
/** For a machine on which Git has no user's name. */
const NAMELESS = ['-c', 'user.name=npm run release', '-c', 'user.email='];

export function tagOf(version: string): string {
  return `v${version}`;
}

/** The id of the commit that `revision` names, or undefined if there is none. */
export function commitOf(root: string, revision: string): string | undefined {
  const args = ['rev-parse', '--quiet', '--verify', `${revision}^{commit}`];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

/**
 * Stores the package in `folder` as a commit on top of HEAD, and returns the commit's id. If the
 * version has a tag already, returns that commit, and puts its files into `folder`. Throws if they
 * differ from the new ones in more than the code cache.
 */
export function commitPackage(root: string, folder: string, version: string): string {
  const index = `${folder}.index`;
  const inFolder = (...args: readonly string[]): string =>
    git(root, ['-c', 'core.fileMode=true', '--work-tree', folder, ...args], index);
  try {
    writeFileSync(join(folder, '.gitattributes'), ATTRIBUTES);
    inFolder('add', '--all', '--force');
    const tree = inFolder('write-tree');
    const tagged = commitOf(root, `refs/tags/${tagOf(version)}`);
    if (tagged === undefined) {
      const message = `Build wn ${version}\n\nBuilt from the parent commit with Node.js ${process.version} on ${process.platform}-${process.arch}.`;
      return git(root, [...identity(root), 'commit-tree', '-p', 'HEAD', '-m', message, tree]);
    }
    const changed = git(root, ['diff', '--name-only', tagged, tree, '--', BUT_CODE_CACHE]);
    if (changed !== '')
      throw new Error(
        `the tag ${tagOf(version)} stays, but this build differs from it in:\n${changed}\n` +
          `Build with the Node.js that this names: git log -1 ${tagOf(version)}`,
      );
    inFolder('read-tree', '--reset', '-u', tagged);
    return tagged;
  } finally {
    rmSync(index, { force: true });
  }
}

/**
 * Makes the version's tag, signed with the SSH key in the file `key`. Returns a sentence that says
 * what it did. It never moves a tag, and throws if the version's tag names another commit.
 */
export function makeTag(root: string, commit: string, version: string, key?: string): string {
  const tag = tagOf(version);
  if (commitOf(root, `refs/tags/${tag}`) === commit)
    return `The tag ${tag} had this build already, and stays as it was.`;
  const kind =
    key === undefined
      ? ['tag', '--annotate']
      : ['-c', 'gpg.format=ssh', '-c', `user.signingKey=${key}`, 'tag', '--sign'];
  git(root, [...identity(root), ...kind, '-m', `wn ${version}`, tag, commit]);
  return `The new tag ${tag} has the built package.`;
}

function identity(root: string): readonly string[] {
  const isKnown = (role: string): boolean =>
    spawnSync('git', ['var', `GIT_${role}_IDENT`], { cwd: root }).status === 0;
  return isKnown('AUTHOR') && isKnown('COMMITTER') ? [] : NAMELESS;
}

function git(root: string, args: readonly string[], index?: string): string {
  const env = { ...process.env, ...(index !== undefined && { GIT_INDEX_FILE: index }) };
  return execFileSync('git', args, { cwd: root, env, encoding: 'utf8', stdio: 'pipe' }).trim();
}
