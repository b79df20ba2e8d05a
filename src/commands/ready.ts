/** Lists the tasks that can start now. */
import { Args, WnCommand, type TextOutput } from '../cli/command.js';
import { pageFlags, pageOptions, SCREEN_LIMIT } from '../cli/render/pages.js';
import { listTasks, type TaskSummary } from '../app/tasks/findTasks.js';
import { wn } from '../core/hints/commandLine.js';

interface ReadyResult {
  readonly tasks: readonly TaskSummary[];
  readonly total: number;
}

export default class Ready extends WnCommand<typeof Ready, ReadyResult> {
  static override readonly summary = 'List the tasks that can start now';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Shows the same tasks as wn list ready, with the most urgent first, and only their priority ' +
    'and title. To take the first one, run wn claim --next ready.';
  static override readonly args = {
    folder: Args.string({ description: 'Only the tasks in this folder.' }),
  };
  static override readonly flags = { limit: pageFlags(SCREEN_LIMIT).limit };
  static override readonly examples = ['wn ready', 'wn ready bugs/ --limit 5'];
  static override readonly result = '{tasks: [{path, title, status, priority?}], total}';

  protected async execute(): Promise<ReadyResult> {
    const { folder } = this.args;
    const words = [...(folder === undefined ? [] : [folder.replace(/\/?$/, '/')]), 'ready'];
    const { limit } = pageOptions(this.flags, this.context, SCREEN_LIMIT);
    const options = { words, limit: limit || Infinity };
    return listTasks(this.context, await this.repository(), options, this.notice);
  }

  protected render({ tasks, total }: ReadyResult, out: TextOutput): void {
    const textOf = (priority: unknown = ''): string =>
      typeof priority === 'string' ? priority : JSON.stringify(priority);
    out.table(tasks.map(({ path, priority, title }) => [path, textOf(priority), title]));
    if (total === 0) out.line`no task is ready; to see those that wait: ${wn('list', ['blocked'])}`;
    if (total > tasks.length)
      out.line`${total - tasks.length} more; to see all: ${wn('ready', { limit: total })}`;
  }
}
