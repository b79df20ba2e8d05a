/** Creates a file with fields and a body. */
import { Args, Flags, WnError, type TextOutput } from '../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../app/results/committed.js';
import { committerOf } from '../app/strong/commitLevel.js';
import { readStdinText } from '../app/workspace/input.js';
import { createWorknode } from '../tree/commit/edit.js';
import { withWorkspacePaths } from '../app/tasks/references.js';
import { isTitleAmongTasks } from '../app/tasks/findTasks.js';
import { asTyped, elsewhere, wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { baseName, hasNewWindowsName, parentPath } from '../tree/paths/names.js';
import { newTaskFile } from '../tree/tasks/newTask.js';
import { CommitCommand, commitFlags, secretFlags } from '../cli/options/commitCommand.js';
import { ticketFlags, withTicket } from '../cli/options/ticketFlags.js';
import { pathFromTop } from '../app/runnerHost/reading.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import { askingAboutSecrets } from '../app/workspace/secretQuestions.js';

/** `path` is present with `--task`. */
type Created = CommitCommandResult & { readonly path?: string };

export default class New extends CommitCommand<typeof New> {
  static override readonly summary = 'Create a file with fields';
  static override readonly purpose = 'files';
  static override readonly description =
    'Creates the file and any missing folders, and commits them. For a folder, end the path with ' +
    '/. The fields of a Markdown file are in its front matter.\n\n' +
    'With --task, the argument is a title. wn chooses the path and the status of a new task, and ' +
    'prints the path.\n\n' +
    'With --strong, only one device can create a given path. The others exit with 14, until ' +
    'somebody deletes the file with --strong. You can use this as a lock. Files from ordinary ' +
    'commits that haven’t arrived here don’t count.';
  static override readonly args = {
    path: Args.string({
      required: true,
      description: 'Path of the new file. Nothing may exist there.',
    }),
  };
  static override readonly flags = {
    task: Flags.boolean({ description: 'Make a task, with the argument as its title.' }),
    type: Flags.string({
      helpValue: 'TYPE',
      description: 'A type from wn.yaml, which sets default fields.',
    }),
    set: Flags.string({ multiple: true, helpValue: 'K=V', description: 'Set a field.' }),
    body: Flags.string({
      helpValue: 'TEXT|-',
      description: 'The file’s text; - reads standard input.',
    }),
    ...commitFlags,
    ...secretFlags,
    ...ticketFlags,
  };
  static override readonly examples = [
    'wn new tasks/7.md --set status=todo --set due=2026-12-01 --body "Rotate the keys"',
    'wn new --task "Fix the login bug" --set priority=high',
  ];
  static override readonly result = '{commit, hlc, ops, level, path?, …} as in wn commit';

  protected async execute(): Promise<Outcome<Created>> {
    if (this.flags.ticket !== undefined) return this.createWithoutCopy();
    const repository = await this.repository();
    const { path: word } = this.args;
    const { task, type = null, set = [], message = null } = this.flags;
    const body = await this.givenBody();
    const newTask = { title: word, body, priority: undefined, blockedBy: [] };
    const { path, ...file } = task
      ? newTaskFile(repository.replica, repository.work, newTask)
      : { path: repository.newPath(word), body };
    const folder = !task && word.endsWith('/');
    // Then a slash is rather part of a title, as in "Fix CI/CD".
    const parent = parentPath(path);
    const isInNewFolder = parent !== '' && repository.replica.view.entry(parent) === null;
    const assignments = withWorkspacePaths(repository, path, set);
    const request = { path, folder, type, assignments, body: file.body, message };
    const by = committerOf(this.context, repository, this.flags);
    const committed = await askingAboutSecrets(this.context, this.flags.force, (takesSecrets) =>
      createWorknode(repository.work, { ...request, takesSecrets }, by),
    );
    if (!task && !folder && isTitleAmongTasks(repository, path)) {
      await this.notice(
        say`${path} is a plain file, not a task; to make a task instead: ${wn('rm', [asTyped(word)])} && ${wn('new', { task: true }, [asTyped(isInNewFolder ? word : baseName(path))])}`,
      );
    }
    const windowsNames = hasNewWindowsName(path) ? [path] : [];
    const result = commitCommandResult(committed, { windowsNames });
    return task && !(result instanceof ResultWithExitCode) ? { ...result, path } : result;
  }

  private async createWithoutCopy(): Promise<Outcome<Created>> {
    const { path: word } = this.args;
    const { task, type = null, set = [], message = null, strong, timeout, ticket } = this.flags;
    if (ticket === '-' && this.flags.body === '-') {
      throw new WnError('usage', 'standard input can’t hold both the ticket and the text', {
        safe: 'nothing was changed',
        hint: 'give the ticket as a file, or as env:NAME',
      });
    }
    const file = {
      ...(task ? { path: '', title: word } : { path: pathFromTop(word), title: null }),
      ...{ folder: !task && word.endsWith('/'), type, body: await this.givenBody() },
      ...{ assignments: set, message, strong, expect: [], timeoutMs: timeout },
    };
    return withTicket(this.context, this.flags, [], ({ access, token }) =>
      askingAboutSecrets(this.context, this.flags.force, (takesSecrets) =>
        access.create({ ...file, token, takesSecrets }),
      ),
    );
  }

  protected override render(result: Created, out: TextOutput): void {
    if (result.path !== undefined) out.line`${result.path}`;
    super.render(result, out);
  }

  private async givenBody(): Promise<string> {
    const { body = '', ticket } = this.flags;
    if (body !== '-') return body;
    const otherwise =
      ticket === undefined
        ? say`save the file yourself, and run ${wn('commit')}`
        : say`make a copy (${wn('join', ['TICKET', 'DIR'], { as: 'ci' })}), save the file there, and run ${elsewhere(wn('sync', { m: 'MESSAGE' }))}`;
    return readStdinText(
      this.context,
      say`convert a text with iconv; for other files, ${otherwise}`,
    );
  }
}
