/** Finishes a task. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { tokenFromFlagOrEnv } from '../app/claims/token.js';
import { skippedPathsMessage } from '../app/results/committed.js';
import { closeTask, UNSENT_TEXT, type TaskClosed } from '../app/tasks/changeTasks.js';
import { timeoutFlag, tokenFlag } from '../cli/options/groupFlags.js';
import { dropTokenFromHints } from '../app/workspace/invocation.js';
import { partlyIf, type Outcome } from '../app/workspace/outcome.js';
import { askingAboutSecrets } from '../app/workspace/secretQuestions.js';

export default class Close extends WnCommand<typeof Close, TaskClosed> {
  static override readonly summary = 'Finish a task';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Commits all your changes, sets the status to done, sends both, and releases your claim. ' +
    'Nobody sees the task as done without your work. A task that nobody has claimed needs no ' +
    'claim.\n\n' +
    'Name the task by its path, its id or its file’s name without .md. Without a task, wn takes the one that ' +
    'you have claimed.\n\n' +
    'If your claim has run out, wn claims the task again. If another device has taken it, wn ' +
    'exits with 14. Each Git worktree has claims of its own. Agents that share one worktree can ' +
    'tell their claims apart with --token.';
  static override readonly args = { task: Args.string({ description: 'The task.' }) };
  static override readonly flags = {
    message: Flags.string({ char: 'm', helpValue: 'TEXT', description: 'Add this note first.' }),
    status: Flags.string({
      helpValue: 'VALUE',
      description: 'The new status. Default: the one that means done in wn.yaml.',
    }),
    force: Flags.boolean({ description: 'Add the note even if it looks like a secret.' }),
    token: tokenFlag,
    timeout: timeoutFlag,
  };
  static override readonly examples = [
    'wn close tasks/7.md -m "Fixed the link."',
    'wn close --status review',
  ];
  static override readonly reports = true;
  static override readonly result = '{path, status, unsent?, refused?: [{path, reason, why}]}';

  protected async execute(): Promise<Outcome<TaskClosed>> {
    const { context, flags } = this;
    const group = await this.group();
    const token = tokenFromFlagOrEnv(context, group.repository, flags.token);
    const choice = { name: this.args.task, token, timeoutMs: flags.timeout };
    const options = { note: flags.message, status: flags.status };
    const closed = await askingAboutSecrets(context, flags.force, (takesSecrets) =>
      closeTask(group, choice, { ...options, takesSecrets }),
    );
    dropTokenFromHints(context);
    if (closed.unsent === true) await this.notice(UNSENT_TEXT);
    return partlyIf(closed, skippedPathsMessage(closed.refused ?? [], []));
  }

  protected render({ path, status, refused = [] }: TaskClosed, out: TextOutput): void {
    out.line`${path} is ${status}`;
    for (const { path: left, why } of refused) out.line`  left out: ${left} (${why})`;
  }
}
