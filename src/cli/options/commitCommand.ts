/** The base and the flags of commands that make a commit. */
import type { CommitCommandResult } from '../../app/results/committed.js';
import { Flags, WnCommand, type DeclaredArgsAndFlags, type TextOutput } from '../command.js';
import { renderCommitted } from '../render/committed.js';
import { strongCommitFlags } from './groupFlags.js';

export const commitFlags = {
  message: Flags.string({
    char: 'm',
    helpValue: 'TEXT',
    description: 'Describe the change for the history.',
  }),
  ...strongCommitFlags,
};

export abstract class CommitCommand<Class extends DeclaredArgsAndFlags> extends WnCommand<
  Class,
  CommitCommandResult
> {
  static override readonly reports = true;
  static override readonly result: string = '{commit, hlc, ops, level}';

  protected render(result: CommitCommandResult, out: TextOutput): void {
    renderCommitted(result, out);
  }
}
