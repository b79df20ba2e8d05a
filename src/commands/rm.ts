/** Deletes a file or folder. Its history stays. */
import { Args, Flags, type Outcome } from '../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../app/results/committed.js';
import { untoldOverrides } from '../app/results/overridden.js';
import { committerOf, workCopyAfterClaimCheck } from '../app/strong/commitLevel.js';
import { removeWorknode } from '../tree/history/removeWorknode.js';
import { CommitCommand, commitFlags } from '../cli/options/commitCommand.js';
import { confirmDeletion } from '../app/workspace/confirmDeletion.js';
import { yesFlag } from '../cli/options/deletionFlags.js';
import { isAtOrBelow, isBelowAnyFolder } from '../tree/paths/names.js';
import { firstFew } from '../core/text/firstFew.js';
import type { Repository } from '../app/workspace/repository.js';
import { expandPatterns } from '../cli/options/pathPatterns.js';
import { statOf, unlessPathFault } from '../tree/write/onDisk.js';
import { wn } from '../core/hints/commandLine.js';

const NEW_FILES_NAMED = 3;

export default class Rm extends CommitCommand<typeof Rm> {
  static override readonly summary = 'Delete a file or folder';
  static override readonly purpose = 'files';
  static override readonly description =
    'Deletes it on the disk and commits that. wn refuses to delete uncommitted changes unless you ' +
    'add --force. Nobody else gets those changes, and for 7 days, wn restore FILE --saved brings ' +
    'them back. If a strong commit wrote the file, add --strong.\n\n' +
    'Each path must be committed. At a terminal, new files in a folder stay on disk and out of the history, as in ' +
    'Git. In a script, they count as uncommitted changes.\n\n' +
    'If somebody else edits the file at the same time, it comes back, and wn conflicts lists it.';
  static override readonly args = {
    path: Args.string({
      required: true,
      multiple: true,
      description: "The files or folders, or patterns such as '*.txt'.",
    }),
  };
  static override readonly flags = {
    force: Flags.boolean({ char: 'f', description: 'Delete it even with uncommitted changes.' }),
    recursive: Flags.boolean({ char: 'r', hidden: true }),
    yes: yesFlag,
    ...commitFlags,
  };
  static override readonly examples = ['wn rm old.md', 'wn rm drafts/'];

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    const repository = await this.repository();
    const { replica } = repository;
    const given = this.args.path.map((each) => repository.path(each));
    const named = new Set(expandPatterns(repository, replica.view, given));
    const { force, yes, message = null } = this.flags;
    if (this.context.interactive && !yes && !named.has('')) {
      const all = [...replica.view.walk('')].map(({ path }) => path);
      const paths = all.filter((path) => isAtOrBelow(path, named));
      await confirmDeletion(this.context, replica, { action: 'This', paths, wayBack: wn('undo') });
    }
    const path = [...named].filter((each) => !isBelowAnyFolder(each, named));
    const leavesNewFiles = this.context.interactive;
    const { onDiscarded } = this;
    const request = { path, force, message, leavesNewFiles, onDiscarded };
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const by = committerOf(this.context, repository, this.flags);
    const removed = await removeWorknode(work, request, by);
    if (leavesNewFiles) await this.nameNewFiles(repository, path);
    return commitCommandResult(removed, { overridden: await untoldOverrides(repository) });
  }

  private async nameNewFiles({ own }: Repository, paths: readonly string[]): Promise<void> {
    const left = paths.filter((path) => unlessPathFault(() => statOf(own.dir, path)) !== null);
    if (left.length === 0) return;
    const { changes } = await own.status(left);
    const files = changes.flatMap(({ path, change }) =>
      change === 'added' && statOf(own.dir, path)?.kind !== 'folder' ? path : [],
    );
    if (files.length === 0) return;
    await this.notice(
      `never committed, so still on disk: ${firstFew(files, NEW_FILES_NAMED, ', ')}; the next commit takes new files, so first delete or move what others shouldn’t get`,
    );
  }
}
