/** Releases a field that only strong commits may change, so that ordinary commits can again. */
import { Args, type Outcome } from '../../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../../app/results/committed.js';
import { releaseFields } from '../../app/strong/strongCommit.js';
import { CommitCommand } from '../../cli/options/commitCommand.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';

export default class StrongRelease extends CommitCommand<typeof StrongRelease> {
  static override readonly summary = 'Let ordinary commits write a strong field again';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'After a strong commit has written a field, only strong commits can change it. This command ' +
    'keeps the value and lifts that limit. An ordinary commit to the field counts only if its ' +
    'author has received the release.';
  static override readonly args = {
    path: Args.string({ required: true, description: 'The file.' }),
    field: Args.string({
      required: true,
      multiple: true,
      description: 'A field; body means the file’s text.',
    }),
  };
  static override readonly flags = { timeout: timeoutFlag };
  static override readonly examples = [
    'wn strong release tasks/7.md status',
    'wn strong release plan.md body',
  ];
  static override readonly result = '{commit, hlc, ops, level, index, term, outcome, receipt}';

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    const group = await this.group();
    const path = group.repository.path(this.args.path);
    return commitCommandResult(
      await releaseFields(group, path, this.args.field, this.flags.timeout),
    );
  }
}
