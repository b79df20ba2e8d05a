/** Git's `add --force`. The table of Git's spellings answers all other lines of `add`. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { utf8 } from '../core/bytes.js';
import { decodeSettingsFile } from '../core/text/encodings.js';
import { wn, workspacePath } from '../core/hints/commandLine.js';
import { say, type UserText } from '../core/phrase.js';
import { baseName, joinPath, parentPath } from '../tree/paths/names.js';
import { patternOfPath } from '../tree/scan/ignore.js';
import { WN_IGNORE } from '../tree/scan/ruleFiles.js';
import { explainIgnored } from '../tree/scan/whyIgnored.js';

interface AddResult {
  readonly message: UserText;
}

export default class Add extends WnCommand<typeof Add, AddResult> {
  static override readonly summary = 'Let wn commit take an ignored file';
  static override readonly hidden = true;
  static override readonly description =
    'wn has no staging area, and wn commit takes every change. With --force, wn add writes an ' +
    'exception for an ignored file into .wnignore.';
  static override readonly args = {
    path: Args.string({ required: true, multiple: true, description: 'The ignored files.' }),
  };
  static override readonly flags = {
    force: Flags.boolean({ char: 'f', required: true, description: 'Write the exception.' }),
  };

  protected async execute(): Promise<AddResult> {
    const repository = await this.flushedRepository();
    const { dir } = repository.own;
    const state = await repository.own.treeState();
    const paths = (repository.existing(this.args.path) ?? []).filter(
      (path) => explainIgnored(dir, state, [path]).length > 0,
    );
    if (paths.length === 0)
      return { message: say`nothing to add: ${wn('commit')} takes every change` };
    // An exception for the folder would also send the files beside this one.
    const [folder] = explainIgnored(dir, state, paths.map(parentPath));
    if (folder !== undefined) {
      throw new WnError('invalid', `wn can’t sync a part of the ignored folder ${folder.path}`, {
        safe: 'nothing was changed',
        hint: say`move the file out of it, or see: ${wn('status', [workspacePath(folder.path)])}`,
      });
    }
    for (const path of paths) {
      const file = joinPath(parentPath(path), WN_IGNORE);
      const bytes = dir.read(file);
      const rules = bytes === null ? '' : decodeSettingsFile(bytes).replace(/(?<=[^\n])$/, '\n');
      dir.write(file, utf8(`${rules}!${patternOfPath(baseName(path))}\n`));
    }
    return {
      message: say`${WN_IGNORE} now lets ${paths.join(', ')} sync; to commit: ${wn('commit')}`,
    };
  }

  protected render({ message }: AddResult, out: TextOutput): void {
    out.line`${message}`;
  }
}
