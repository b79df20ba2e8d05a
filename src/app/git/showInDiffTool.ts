/**
 * Opens changes in a diff tool. Committed versions are copies in a private folder. As in Git, the
 * tool gets the user's own file for the side on disk, so that what they save there stays.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { tryOr, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { ComparedFile, FileComparison } from '../../tree/history/compare.js';
import { baseName } from '../../tree/paths/names.js';
import { renderNode } from '../../tree/text/renderFile.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { nameForTool, writeForTool, type GitTool } from './gitTool.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';

/** From here on, an exit code means that the shell couldn't run the tool, or that a signal ended it. */
const FIRST_FATAL_EXIT = 126;

export interface DiffToolRequest {
  /** The older and the newer side. Null stands for the files on disk. */
  readonly states: readonly [FoldedState | null, FoldedState | null];
  readonly changes: readonly FileComparison[];
  /** Opens the tool once, with two folders. */
  readonly asFolders: boolean;
  readonly trustsExit: boolean;
  /** Asked before each file. */
  readonly isWanted: (path: string, number: number) => Promise<boolean>;
}

/** Returns the paths that the tool has shown. Throws `failed` if it fails, and `not_found` for missing content. */
export async function showInDiffTool(
  context: Context,
  repository: Repository,
  tool: GitTool,
  { states, changes, asFolders, trustsExit, isWanted }: DiffToolRequest,
): Promise<readonly string[]> {
  const top = fs.mkdtempSync(join(tmpdir(), 'wn-diff-'));
  const folders = [join(top, 'left'), join(top, 'right')] as const;
  const open = async (LOCAL: string, REMOTE: string, MERGED: string): Promise<void> => {
    const exit = await tool.run({ LOCAL, REMOTE, MERGED, BASE: MERGED });
    if (context.interruption.signal.aborted) throw interruptedError();
    if (exit >= FIRST_FATAL_EXIT || (trustsExit && exit !== 0)) {
      throw new WnError('failed', `the diff tool ended with ${exit}`, {
        hint: say`no further file was opened; to print the changes: ${wn('diff')}`,
      });
    }
  };
  const omitted = new OmittedFolders(repository.replica);
  // A file that this copy leaves out is only in the history.
  const stateOf = (side: 0 | 1, file: ComparedFile): FoldedState | null =>
    states[side] ??
    (omitted.has(file) && repository.work.dir.stat(file.path) === null
      ? repository.work.shown
      : null);
  const place = (side: 0 | 1, file: ComparedFile | null, name: string): string =>
    file === null
      ? '/dev/null'
      : provide(repository, stateOf(side, file), file, join(folders[side], name));
  try {
    for (const folder of folders) fs.mkdirSync(folder);
    if (asFolders) {
      for (const { before, after } of changes) {
        place(0, before, before?.path ?? '');
        place(1, after, after?.path ?? '');
      }
      await open(...folders, '.');
      return changes.map(({ diff }) => diff.path);
    }
    const shown: string[] = [];
    for (const [at, { diff, before, after }] of changes.entries()) {
      if (!(await isWanted(diff.path, at + 1))) continue;
      const plain = diff.path.split('/').map(nameForTool).join('/');
      const [local = '', remote = ''] = ([0, 1] as const).map((side) => {
        const file = [before, after][side]!;
        const isOwn = file?.type === 'file' && file.path === plain && stateOf(side, file) === null;
        return isOwn ? join(repository.location.root, plain) : place(side, file, baseName(plain));
      });
      await open(local, remote, plain);
      for (const folder of folders) fs.rmSync(join(folder, baseName(plain)), { force: true });
      shown.push(diff.path);
    }
    return shown;
  } finally {
    fs.rmSync(top, { recursive: true, force: true });
  }
}

/** Puts a version at `target`, and returns that. A link shows as the text of its target, as in Git. */
function provide(
  { location, work }: Repository,
  state: FoldedState | null,
  { path, type }: ComparedFile,
  target: string,
): string {
  fs.mkdirSync(dirname(target), { recursive: true });
  if (state === null) {
    const own = join(location.root, path);
    if (type === 'symlink') writeForTool(target, [utf8(work.dir.readLink(path) ?? '')]);
    else if (tryOr(null, () => fs.symlinkSync(own, target)) === null)
      fs.copyFileSync(own, target, fs.constants.COPYFILE_EXCL);
    return target;
  }
  const node = state.view.entry(path)?.node;
  const shown = node === undefined ? null : renderNode(state, node, path);
  if (shown === null || shown.type === 'folder') {
    throw new WnError('not_found', `this copy lacks that version of ${path}`, {
      hint: say`to fetch it: ${wn('show', ['REV:PATH'])}`,
    });
  }
  writeForTool(target, shown.type === 'file' ? shown.pieces() : [utf8(shown.target)]);
  return target;
}
