/** Moves or renames a file or folder. */
import { Args, Flags, WnError, type Outcome } from '../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../app/results/committed.js';
import { committerOf } from '../app/strong/commitLevel.js';
import { moveWorknode } from '../tree/commit/edit.js';
import { CommitCommand, commitFlags, secretFlags } from '../cli/options/commitCommand.js';
import { hasNewWindowsName, joinPath, parentPath, baseName } from '../tree/paths/names.js';
import { safeAndNext } from '../core/errors.js';
import { askingAboutSecrets } from '../app/workspace/secretQuestions.js';

export default class Mv extends CommitCommand<typeof Mv> {
  static override readonly summary = 'Move or rename a file or folder';
  static override readonly purpose = 'files';
  static override readonly description =
    'Moves it on the disk and commits the move. If the target is an existing folder, wn moves it ' +
    'into that folder. A move changes nobody’s rights: those depend on the folder in which a file ' +
    'was made.';
  static override readonly args = {
    from: Args.string({
      required: true,
      multiple: true,
      description: 'The files or folders to move.',
    }),
    to: Args.string({ required: true, description: 'The new path, or a folder to move it into.' }),
  };
  static override readonly flags = {
    ...commitFlags,
    ...secretFlags,
    strong: Flags.boolean({ hidden: true }),
  };
  static override readonly examples = ['wn mv notes.md archive/'];

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    const repository = await this.repository();
    const from = this.args.from.map((each) => repository.path(each));
    const target = repository.newPath(this.args.to);
    // A move onto itself can only be meant to change the form of its accents.
    const name = baseName(repository.typed.path(this.args.to));
    const to = from.includes(target) ? joinPath(parentPath(target), name) : target;
    if (from.length > 1) {
      const hint = safeAndNext('nothing was moved', 'move them one at a time');
      if (to !== '' && repository.replica.view.entry(to)?.type !== 'folder')
        throw new WnError('usage', `${this.args.to} isn’t a committed folder`, { hint });
      if (new Set(from.map(baseName)).size < from.length)
        throw new WnError('usage', 'two of the paths have the same name', { hint });
    }
    const move = { from, to, message: this.flags.message ?? null };
    const by = committerOf(this.context, repository, this.flags);
    const { work, replica } = repository;
    const sources = from.flatMap((path) => replica.view.entry(path) ?? []);
    const committed = await askingAboutSecrets(this.context, this.flags.force, (takesSecrets) =>
      moveWorknode(work, { ...move, takesSecrets }, by),
    );
    const windowsNames = sources.flatMap(({ node, path: former }) => {
      const path = replica.view.pathOf(node) ?? '';
      return hasNewWindowsName(path, former) ? path : [];
    });
    return commitCommandResult(committed, { windowsNames });
  }
}
