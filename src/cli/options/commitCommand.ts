/** The base and the flags of commands that make a commit. */
import type { CommitCommandResult } from '../../app/results/committed.js';
import type { CommitId } from '../../core/model/ids.js';
import { shortCommitId } from '../../tree/history/undoMessage.js';
import { Flags, WnCommand, type DeclaredArgsAndFlags, type TextOutput } from '../command.js';
import { renderCommitted } from '../render/committed.js';
import { strongCommitFlags } from './groupFlags.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

export const commitFlags = {
  message: Flags.message({ description: 'Describe the change for the history.' }),
  ...strongCommitFlags,
};

/** For a command that changes only the file or job that it names. */
export const secretFlags = {
  force: Flags.boolean({ description: 'Commit it even if it looks like a secret.' }),
};

export abstract class CommitCommand<Class extends DeclaredArgsAndFlags> extends WnCommand<
  Class,
  CommitCommandResult
> {
  static override readonly reports = true;
  static override readonly result: string = '{commit, hlc, ops, level, …} as in wn commit';

  /** A draft that the user wanted to be rid of is now in the history, which others will get. */
  protected readonly onEditsCommitted = (commit: CommitId): Promise<void> =>
    this.notice(
      say`wn first committed your uncommitted edits as ${shortCommitId(commit)}, so others can read them in the history after a sync; next time, first move new files away, and drop edits: ${wn('restore', { discard: true }, [asTyped('PATH')])}`,
    );

  protected render(result: CommitCommandResult, out: TextOutput): void {
    renderCommitted(result, out);
  }
}
