/** The base and the flags of commands that make a commit. */
import type { CommitCommandResult } from '../../app/results/committed.js';
import { firstFew } from '../../core/text/firstFew.js';
import { Flags, WnCommand, type DeclaredArgsAndFlags, type TextOutput } from '../command.js';
import { renderCommitted } from '../render/committed.js';
import { strongCommitFlags } from './groupFlags.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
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

  protected readonly onDiscarded = (paths: readonly string[]): Promise<void> => {
    const [first = '', second] = paths;
    const file = second === undefined ? workspacePath(first) : asTyped('FILE');
    return this.notice(
      say`dropped your uncommitted edits of ${firstFew(paths)}; to get them back and commit them, within 7 days: ${wn('restore', [file], { saved: true })}`,
    );
  };

  protected render(result: CommitCommandResult, out: TextOutput): void {
    renderCommitted(result, out);
  }
}
