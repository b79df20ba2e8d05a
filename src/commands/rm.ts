/** Deletes a file or folder. Its history stays. */
import { Args, Flags, type Outcome } from '../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../app/results/committed.js';
import { committerOf, workCopyAfterClaimCheck } from '../app/strong/commitLevel.js';
import { removeWorknode } from '../tree/commit/edit.js';
import { CommitCommand, commitFlags } from '../cli/options/commitCommand.js';

export default class Rm extends CommitCommand<typeof Rm> {
  static override readonly summary = 'Delete a file or folder';
  static override readonly purpose = 'files';
  static override readonly description =
    'Deletes it on the disk and commits that. wn refuses to delete uncommitted changes unless you ' +
    'add --force. If a strong commit wrote the file, add --strong.\n\n' +
    'If somebody else edits the file at the same time, it comes back, and wn conflicts lists it.';
  static override readonly args = {
    path: Args.string({ required: true, description: 'The file or folder.' }),
  };
  static override readonly flags = {
    force: Flags.boolean({ description: 'Delete it even with uncommitted changes.' }),
    ...commitFlags,
  };
  static override readonly examples = ['wn rm old.md', 'wn rm drafts/'];

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    const repository = await this.repository();
    const path = repository.path(this.args.path);
    const { force, message = null } = this.flags;
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const by = committerOf(this.context, repository, this.flags);
    return commitCommandResult(await removeWorknode(work, { path, force, message }, by));
  }
}
