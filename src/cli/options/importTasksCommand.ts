/** What `wn import beads` and `wn import github` have in common. */
import { countWithNoun } from '../../app/results/counted.js';
import type { TaskSource } from '../../app/tasks/import/exported.js';
import { importTasks, type TaskImportResult } from '../../app/tasks/import/importTasks.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { Args, Flags, WnCommand, type TextOutput } from '../command.js';
import { partlyIf, type Outcome } from '../../app/workspace/outcome.js';

export const IMPORT_TASKS_HELP =
  'wn adds a type to wn.yaml, and commits. It names each record that it can’t read, imports the ' +
  'rest, and exits with 3.\n\n' +
  'A second import takes over only what changed in the other program. Your changes of other ' +
  'fields stay, and so does all that you wrote at the end of a file. If both changed one field, ' +
  'the import wins, and wn names the file.';

const LINES_SHOWN = 20;

export abstract class ImportTasksCommand extends WnCommand<
  typeof ImportTasksCommand,
  TaskImportResult
> {
  static override readonly purpose = 'tasks';
  static override readonly args = {
    file: Args.string({
      required: true,
      description: 'The exported file; - reads standard input.',
    }),
  };
  static override readonly flags = {
    into: Flags.string({
      helpValue: 'FOLDER',
      description: 'The folder for the tasks. Default: the name of the other program.',
    }),
  };
  static override readonly reports = true;
  static override readonly result =
    '{folder, commit, added, updated, deleted, unchanged, refused: [{where, why}], replaced: [{path, parts}], warnings?: [{path, why}]}';

  protected abstract readonly source: TaskSource;

  protected async execute(): Promise<Outcome<TaskImportResult>> {
    const repository = await this.repository();
    const { into } = this.flags;
    const folder = into === undefined ? this.source.name : repository.path(into);
    const options = { file: this.args.file, folder };
    const result = await importTasks(this.context, repository, this.source, options);
    if (result.refused.length === 0) return result;
    const why = `${countWithNoun(result.refused.length, 'record')} left out`;
    return partlyIf(result, why);
  }

  protected render(result: TaskImportResult, out: TextOutput): void {
    const { folder, added, updated, deleted, unchanged, refused, replaced } = result;
    out.line`${folder}/: ${added} added, ${updated} updated, ${deleted} deleted, ${unchanged} unchanged`;
    const shown = out.style.isTerminal ? refused.slice(0, LINES_SHOWN) : refused;
    for (const { where, why } of shown) out.line`  left out: ${where}: ${why}`;
    if (shown.length < refused.length)
      out.line`  and ${refused.length - shown.length} more; --json lists all`;
    for (const { path, why } of result.warnings ?? []) out.line`  ${path}: ${why}`;
    for (const { path, parts } of replaced) {
      out.line`  ${path}: replaced your change of ${parts.join(', ')}; to see it: ${wn('log', [workspacePath(path)])}`;
    }
  }
}
