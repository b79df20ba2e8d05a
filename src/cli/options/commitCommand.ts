/** The base and the flags of commands that make a commit. */
import type { CommittedResult } from '../../app/results/committed.js';
import { Flags, WnCommand, type Declared, type TextOutput } from '../command.js';
import { renderCommitted } from '../render/committed.js';
import { levelFlags } from './groupFlags.js';

export const commitFlags = {
  message: Flags.string({
    char: 'm',
    helpValue: 'TEXT',
    description: 'Describe the change for the history.',
  }),
  ...levelFlags,
};

export abstract class CommitCommand<Class extends Declared> extends WnCommand<
  Class,
  CommittedResult
> {
  static override readonly reports = true;
  static override readonly result: string = '{commit, hlc, ops, level}';

  protected render(result: CommittedResult, out: TextOutput): void {
    renderCommitted(result, out);
  }
}
