/** Releases a field that only strong commits may change, so that ordinary commits can again. */
import { Args, type Outcome, type TextOutput } from '../../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../../app/results/committed.js';
import { fetchBoundFields, releaseFields } from '../../app/strong/strongCommit.js';
import { CommitCommand } from '../../cli/options/commitCommand.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { renderNotices } from '../../cli/render/notices.js';
import { fieldsText } from '../../cli/render/strongScreen.js';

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
      multiple: true,
      description:
        'A field; body means the file’s text. Default: all that strong commits have written.',
    }),
  };
  static override readonly flags = { timeout: timeoutFlag };
  static override readonly examples = [
    'wn strong release tasks/7.md status',
    'wn strong release plan.md body',
  ];
  static override readonly result = '{commit, hlc, ops, level, index, term, outcome, receipt}';

  #released = { path: '', fields: [] as readonly string[] };

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    const group = await this.group();
    const path = group.repository.path(this.args.path);
    const { timeout } = this.flags;
    const named = this.args.field ?? [];
    const fields = named.length > 0 ? named : await fetchBoundFields(group, path, timeout);
    this.#released = { path, fields };
    return commitCommandResult(await releaseFields(group, path, fields, timeout));
  }

  protected override render(result: CommitCommandResult, out: TextOutput): void {
    if (!out.style.isPlain || out.isQuiet) return super.render(result, out);
    const { path, fields } = this.#released;
    out.prose`Ordinary commits can change ${fieldsText(fields)} of ${out.style.path(path)} again.`;
    renderNotices(result, out);
  }
}
