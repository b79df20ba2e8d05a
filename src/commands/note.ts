/** Adds a note to a task. */
import { Args, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { tokenFromFlagOrEnv } from '../app/claims/token.js';
import { noteTask, UNSENT_TEXT, type TaskChanged } from '../app/tasks/changeTasks.js';
import { taskNamedOrNull } from '../app/tasks/findTasks.js';
import { readStdinText } from '../app/workspace/input.js';
import { timeoutFlag, tokenFlag } from '../cli/options/groupFlags.js';
import { askingAboutSecrets } from '../app/workspace/secretQuestions.js';
import { secretFlags } from '../cli/options/commitCommand.js';

export default class Note extends WnCommand<typeof Note, TaskChanged> {
  static override readonly summary = 'Add a note to a task';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Adds the text to the end of the task’s file, with the time in UTC and the name of this ' +
    'device, and sends it. Notes of several devices never conflict. If you have claimed the task, ' +
    'the note also renews the claim.\n\n' +
    'Name the task by its path, its id or its file’s name without .md. Without a task, wn takes the one that ' +
    'you have claimed.';
  static override readonly args = {
    words: Args.string({
      required: true,
      multiple: true,
      description: 'The task, then the note. The note - reads standard input.',
    }),
  };
  static override readonly flags = { ...secretFlags, token: tokenFlag, timeout: timeoutFlag };
  static override readonly examples = [
    'wn note tasks/7.md "The cause is a typo in the URL."',
    'wn note "Tests pass now."',
  ];
  static override readonly result = '{path, unsent?}';

  protected async execute(): Promise<TaskChanged> {
    const { context, flags } = this;
    const group = await this.group();
    const { repository } = group;
    const [first = '', ...rest] = this.args.words;
    if (rest.length === 0 && !/\s/.test(first) && taskNamedOrNull(repository, first) !== null) {
      throw new WnError('usage', `the note for ${first} is missing`, {
        safe: 'nothing was changed',
        hint: 'write it after the task',
      });
    }
    const [name, given] = rest.length === 0 ? [undefined, first] : [first, rest.join(' ')];
    const note = given === '-' ? (await readStdinText(context)).replace(/\r(?!\n)/g, '\n') : given;
    const choice = {
      name,
      token: tokenFromFlagOrEnv(context, repository, flags.token),
      timeoutMs: flags.timeout,
    };
    const noted = await askingAboutSecrets(context, flags.force, (takesSecrets) =>
      noteTask(group, choice, note, takesSecrets),
    );
    if (noted.unsent === true) await this.notice(UNSENT_TEXT);
    return noted;
  }

  protected render({ path }: TaskChanged, out: TextOutput): void {
    out.line`noted in ${path}`;
  }
}
