/** Lists the files and fields that only strong commits can change. */
import { strongFilesUnder, type StrongFile } from '../../app/strong/releaseFields.js';
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';

interface StrongListResult {
  readonly items: readonly StrongFile[];
}

export default class StrongList extends WnCommand<typeof StrongList, StrongListResult> {
  static override readonly summary = 'List what only strong commits can change';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'Shows each file’s strong fields, as far as this copy knows; body means the file’s text. ' +
    'Fields that wn.yaml declares as strong are marked, since no release frees them.';
  static override readonly args = {
    path: Args.string({ multiple: true, description: 'A file or folder. Default: all files.' }),
  };
  static override readonly examples = ['wn strong list', 'wn strong list tasks'];
  static override readonly result = '{items: [{path, fields, declared}]}';

  protected async execute(): Promise<StrongListResult> {
    const repository = await this.repository();
    const paths = (this.args.path ?? []).map((path) => repository.path(path));
    return { items: strongFilesUnder(repository, paths.length > 0 ? paths : ['']) };
  }

  protected render({ items }: StrongListResult, out: TextOutput): void {
    if (out.style.isPlain && items.length === 0) return out.prose`No file or field is strong.`;
    out.table(
      items.map(({ path, fields, declared }) => [
        out.style.path(path),
        [...fields, ...declared.map((name) => `${name} (wn.yaml)`)].join(', '),
      ]),
    );
  }
}
