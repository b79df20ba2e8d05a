/**
 * The sandboxes of coding agents let a command write to the checkout, but not to `.git`, where hooks
 * could be planted. There the data has to be beside the files, as it is outside of Git.
 */
import { closeSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { withHint, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { fsyncFolder } from '../../node/disk/durable.js';
import { errnoOf, withFileErrors } from '../../node/disk/faults.js';
import { gitFolder, gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import { nameDataInGitFolder, unlessInUse, type RepositoryLocation } from './location.js';

/** Bubblewrap answers `EROFS`, Landlock `EACCES`, and the sandbox of macOS `EPERM`. */
export function isWriteRefused(error: unknown): boolean {
  if (error instanceof WnError) return error.code === 'read_only' || isWriteRefused(error.cause);
  return ['EROFS', 'EACCES', 'EPERM'].includes(errnoOf(error) ?? '');
}

/** Gives a refused write in a Git checkout the hint that helps in a sandbox. */
export function withSandboxHint<Thrown>(
  { root, data }: RepositoryLocation,
  error: Thrown,
): Thrown | WnError {
  if (!(error instanceof WnError) || !isWriteRefused(error)) return error;
  if (gitWorkTreeRoot(root) === null || isWritable(join(data, 'config'))) return error;

  const inSandbox =
    dirname(data) === root
      ? `in a sandbox, allow writes to the workspace, as with codex --add-dir ${shellQuoteIfNeeded(root)}`
      : say`if a sandbox protects .git, run this once outside of it: ${wn('init', [root], { sandbox: true })}`;
  const { hint } = error.wording;
  return withHint(error, hint === undefined ? inSandbox : say`${inSandbox}; otherwise ${hint}`);
}

/** Opens the file, because `access` doesn't know the rules of Landlock. */
function isWritable(file: string): boolean {
  try {
    closeSync(openSync(file, 'r+'));
    return true;
  } catch (error) {
    return !isWriteRefused(error);
  }
}

/** Keeps the data out of Git's commits, and tells other worktrees where it is. */
export async function announceDataBesideFiles(location: RepositoryLocation): Promise<void> {
  const top = gitWorkTreeRoot(location.root);
  const git = top === null ? null : gitFolder(top);
  if (top === null || git === null) return;
  writeFileSync(join(location.data, '.gitignore'), '*\n');
  await nameDataInGitFolder(top, git, location).catch((error: unknown) => {
    if (!isWriteRefused(error)) throw error;
  });
}

/**
 * Renames the data folder, because a copy of it would lose its vote in the group. Throws `busy` if
 * another process is writing.
 */
export async function moveDataBesideFiles(from: RepositoryLocation): Promise<RepositoryLocation> {
  const to = { ...from, data: join(from.root, '.wn') };
  if (from.data === to.data) return from;
  const moved = await unlessInUse(from.data, async () => {
    withFileErrors(from.data, () => {
      writeFileSync(join(from.data, '.gitignore'), '*\n');
      renameSync(from.data, to.data);
      rmSync(join(to.data, 'root'), { force: true });
    });
    await announceDataBesideFiles(to);
    await Promise.all([dirname(from.data), to.root, to.data].map(fsyncFolder));
    return to;
  }).catch((error: unknown) => {
    throw withSandboxHint(from, error);
  });
  if (moved !== null) return moved;
  throw new WnError('busy', 'another process is using this workspace', {
    safe: 'nothing was changed',
    hint: `end ${commandName('up')}, ${commandName('mcp')} and ${commandName('serve')}, then try again`,
  });
}
