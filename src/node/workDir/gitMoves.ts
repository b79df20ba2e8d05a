/** Finds the files that Git has put into a work tree, by the log of its HEAD. */
import { statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { GitCheckout } from '../../core/gitPorts.js';
import { relativeWithSlashes } from '../disk/nativePaths.js';
import { readText } from '../disk/readFile.js';
import { gitFolder, gitOutputOrNull, gitWorkTreeRoot, isGitWriting } from './gitCheckout.js';

/** A line of that log for a command that may write files: any but a plain commit or a rename. */
const MOVE = /^\w+ (\w+) [^\t\n]*\t(?!commit(?: \((?:initial|amend)\))?:|Branch: )/gm;

export function gitCheckoutAt(root: string): GitCheckout {
  const gitOf = (): string | null => gitFolder(gitWorkTreeRoot(root) ?? root);
  const position = (): string => {
    const git = gitOf();
    if (git === null) return '';
    const log = statSync(join(git, 'logs', 'HEAD'), { throwIfNoEntry: false });
    // Without a log, only the commit shows a move.
    const head = log
      ? readText(join(git, 'HEAD'))
      : gitOutputOrNull(root, ['rev-parse', '--quiet', '--verify', 'HEAD']);
    return head === null ? '' : `${log?.size ?? 0} ${head.trim()}`;
  };
  return {
    position,
    versionPutSince(since, file) {
      const git = gitOf();
      if (git === null) return null;
      if (isGitWriting(root)) return 'on disk';
      const commit = lastMove(git, since, position());
      if (commit === null) return null;
      const path = relativeWithSlashes(root, resolve(root, file));
      const text = gitOutputOrNull(root, ['cat-file', 'blob', `${commit}:./${path}`]);
      if (text === null) return gitOutputOrNull(root, ['--version']) === null ? 'on disk' : {};
      // This is no UTF-8, and so can't be compared.
      return text.includes('\ufffd') ? 'on disk' : { text };
    },
  };
}

/** The commit that Git last checked out between two positions. Null if it checked out none. */
function lastMove(git: string, since: string, now: string): string | null {
  if (since === now) return null;
  const log = Buffer.from(readText(join(git, 'logs', 'HEAD')) ?? '');
  const from = Number.parseInt(since) || 0;
  // `git gc` shortens the log, and `git switch --orphan` adds no line.
  if (log.length <= from) return 'HEAD';
  return [...log.toString('utf8', from).matchAll(MOVE)].at(-1)?.[1] ?? null;
}
