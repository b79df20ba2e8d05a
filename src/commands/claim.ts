/** Claims a task for one owner at a time. */
import { asTyped, corrected, wn, workspacePath } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { basename, parse } from 'node:path';
import { orNull } from '../core/errors.js';
import { locateCommand } from '../cli/locate.js';
import { Args, Flags, WnCommand, WnError, type Outcome, type TextOutput } from '../cli/command.js';
import { releaseClaim, type ClaimResult } from '../app/claims/claims.js';
import { claimTask } from '../app/claims/wait.js';
import { leaseFlag, timeoutFlag } from '../cli/options/groupFlags.js';
import { runUnderClaim } from '../app/strong/runUnderClaim.js';
import { taskDetails, taskPath, type TaskDetails } from '../app/tasks/findTasks.js';
import { ticketFlags, withTicket } from '../cli/options/ticketFlags.js';
import { interruptedError } from '../app/workspace/failure.js';
import { pathFromTop } from '../app/runnerHost/reading.js';
import { runUnderRunnersClaim } from '../app/runner/runCommand.js';
import { FILE_MESSAGES } from '../tree/paths/fileMessages.js';
import { renderFields } from '../cli/render/worknode.js';
import { warnEvenIfQuiet } from '../app/workspace/context.js';

type ShownClaim = ClaimResult & Partial<TaskDetails>;

const WITH_COMMAND = corrected('claim', { flags: { '--': 'COMMAND' } });

export default class Claim extends WnCommand<typeof Claim, ShownClaim> {
  static override readonly summary = 'Claim a task, so that nobody else takes it';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'A claim is a lease: only one device has it at a time, until it expires. If somebody else has ' +
    'the task, wn names them and exits with 14.\n\n' +
    'wn prints the path and a fencing token, as in a.md token 901702395547215. Pass the token to wn set, wn ' +
    'commit and wn release with --token, or set WN_TOKEN. Once the claim is over, wn refuses ' +
    'writes with that token.\n\n' +
    'wn returns only when your files show all that earlier holders handed in. If it can’t fetch ' +
    'or write that work, it releases the claim and fails.\n\n' +
    'With --wait, wn waits for a task that is taken, or for a match of --next. Waiters for a path ' +
    'get it in the order in which they asked, unless a storage decides.\n\n' +
    'With --next, wn fetches from remotes, then claims the free match of the query that has the most urgent priority. If ' +
    'there is none, wn exits with 4.\n\n' +
    'With -- COMMAND, the claim lasts as long as the command runs. The command gets the token as ' +
    'WN_TOKEN and the path as WN_TASK. wn exits with the command’s exit code. With --json, the ' +
    'error code of a failed command is always failed.\n\n' +
    'The command doesn’t start if an uncommitted change or a conflict hides the work of an earlier ' +
    'holder. wn then releases the claim, and exits with 14. It warns of other conflicts in code or ' +
    'settings. With --ticket, wn can miss conflicts at a Git host or bucket.\n\n' +
    'When the command ends, wn sends its commits and then releases the claim. If they can’t be ' +
    'sent, the claim stays until it expires, and wn exits with 13 even if the command succeeded. ' +
    'Uncommitted changes aren’t sent, and wn names them. If the command leaves one at or below the ' +
    'claimed path, you keep the claim until you release it or it expires. wn then exits with 3, ' +
    'unless the command has failed.\n\n' +
    'With --commit, wn first commits what the command has changed, even if the command failed or ' +
    'was interrupted. Your earlier edits of other files stay uncommitted. If wn leaves out a ' +
    'file, such as a new one that looks like a key, it names the file and exits with 3. If it ' +
    'can’t commit at all, the claim stays until it expires.\n\n' +
    'After Ctrl-C at a terminal, wn keeps the claim until the command has ended. Another Ctrl-C, ' +
    'a second or more later, kills the command. ' +
    'Other signals stop it: the command gets SIGINT for SIGINT, and SIGTERM for ' +
    'SIGTERM, SIGHUP and SIGQUIT. SIGKILL follows after --kill-after. wn then releases the claim, and ' +
    'exits with 130. On Linux, it also does that if the shell that waits for it is killed. A claim ' +
    'that you start with nohup goes on.\n\n' +
    'If wn loses the claim or can’t renew it in time, it stops the command with SIGTERM and exits ' +
    'with 14. SIGKILL then follows after at most a quarter of the claim’s time. So the command ends ' +
    'before somebody else can claim the task.\n\n' +
    'wn also ends processes that the command started. At a terminal, that works only on Linux; ' +
    'elsewhere, start the last program of a script with exec.';
  static override readonly args = {
    path: Args.string({
      multiple: true,
      description: 'The file to claim. With --next: the rest of the query.',
    }),
  };
  static override readonly flags = {
    next: Flags.string({
      helpValue: 'QUERY',
      description: 'Claim a free match of a query, as in wn list: ready, status=todo, …',
    }),
    'by-path': Flags.boolean({
      description: 'With --next: take the first match by path, whatever its priority.',
    }),
    show: Flags.boolean({ description: 'Also print the task’s fields and text.' }),
    commit: Flags.boolean({
      description: 'With -- COMMAND: commit its changes before the claim is released.',
    }),
    message: Flags.message({
      dependsOn: ['commit'],
      description: 'Describe that commit. Default: the program’s name and the claimed path.',
    }),
    'kill-after': Flags.duration({
      description: 'With -- COMMAND: the time between SIGTERM and SIGKILL (10s).',
    }),
    for: leaseFlag,
    wait: Flags.duration({ description: 'If the task is taken, wait this long for it.' }),
    timeout: timeoutFlag,
    ...ticketFlags,
  };
  static override readonly trailing = 'COMMAND';
  static override readonly examples = [
    'wn claim tasks/7.md --for 30m',
    'wn claim --next ready --show',
    'wn claim deploy.md --wait 10m -- ./deploy.sh',
    'wn claim main.tf --wait 10m --commit -- terraform apply',
    `wn claim --next ready -- sh -c './work.sh "$WN_TASK"'`,
  ];
  static override readonly result = '{path, owner, ownerName, token, until, fields?, body?}';

  protected async execute(): Promise<Outcome<ShownClaim>> {
    const { next, for: leaseMs, timeout: timeoutMs, wait: waitMs = 0 } = this.flags;
    const words = this.args.path ?? [];
    if (next === undefined ? words.length !== 1 : next === '') {
      throw new WnError('usage', 'claim one path, or the next that a query finds', {
        hint: say`${wn('claim', [asTyped('tasks/7.md')])}, or ${wn('claim', { next: 'ready' })}`,
      });
    }
    if (this.flags.commit && this.trailing.length === 0) {
      throw new WnError('usage', '--commit needs a command', {
        safe: 'nothing was claimed',
        hint: say`write it last: ${WITH_COMMAND}`,
      });
    }
    if (this.flags['kill-after'] !== undefined && this.trailing.length === 0) {
      throw new WnError('usage', '--kill-after needs a command', {
        safe: 'nothing was claimed',
        hint: say`write it last: ${WITH_COMMAND}`,
      });
    }
    if (this.flags.ticket !== undefined) return this.claimWithoutCopy(words[0] ?? '');
    const group = await this.group();
    const { repository } = group;
    const terms = { leaseMs, timeoutMs };
    const task =
      next === undefined
        ? { path: taskPath(repository, words[0] ?? '') }
        : { query: [next, ...words] };
    const options = { ...terms, waitMs, byPath: this.flags['by-path'], warn: this.notice };
    const warnOfMissingWork = warnEvenIfQuiet.bind(null, this.context);
    const { claimed, sinceMs } = await claimTask(group, task, { ...options, warnOfMissingWork });
    if (this.trailing.length === 0) {
      await this.releaseIfInterrupted(() => releaseClaim(group, claimed.token, timeoutMs));
      const shown = this.flags.show ? repository.replica.view.entry(claimed.path) : null;
      return { ...claimed, ...(shown && taskDetails(repository, shown)) };
    }
    await this.notice(`${claimed.path} token ${claimed.token}`);
    // Arguments may hold secrets, so they stay out of the history.
    const usual = FILE_MESSAGES.underClaim(claimed.path, basename(this.trailing[0] ?? ''));
    const { commit, message = usual } = this.flags;
    const held = { ...terms, claimed, sinceMs, killAfterMs: this.flags['kill-after'] };
    const handIn = { message: commit ? message : null, isCommit: this.runsWnCommit() };
    return runUnderClaim(group, held, this.trailing, handIn);
  }

  private runsWnCommit(): boolean {
    const [program = '', ...argv] = this.trailing;
    const { table, cwd } = this.context;
    if (parse(program).name !== 'wn') return false;
    return orNull(() => locateCommand(argv, table, cwd))?.id === 'commit';
  }

  private claimWithoutCopy(word: string): Promise<Outcome<ShownClaim>> {
    const { context, flags, trailing } = this;
    const { for: leaseMs, timeout: timeoutMs, wait: waitMs = 0 } = flags;
    const options = { leaseMs, timeoutMs, waitMs, warn: this.notice };
    return withTicket(context, flags, ['next', 'commit', 'show'], async ({ runner, access }) => {
      const granted = await access.claim(pathFromTop(word), options);
      const { claimed } = granted;
      if (trailing.length === 0) {
        await this.releaseIfInterrupted(() => access.release(claimed.token, timeoutMs));
        return claimed;
      }
      await this.notice(`${claimed.path} token ${claimed.token}`);
      const held = { ...granted, leaseMs, timeoutMs, killAfterMs: flags['kill-after'] };
      return runUnderRunnersClaim(context, runner, access, held, trailing);
    });
  }

  /** The claim was granted while wn was being cancelled, so nobody would release it later. */
  private async releaseIfInterrupted(release: () => Promise<unknown>): Promise<void> {
    if (!this.context.interruption.signal.aborted) return;
    await release();
    throw interruptedError();
  }

  protected render({ path, token, until, fields = {}, body }: ShownClaim, out: TextOutput): void {
    if (this.trailing.length > 0) return; // the user only wants the command's own output
    const { style } = out;
    const shown = style.path(path);
    const end = style.when(until).replace('just now', 'within a minute');
    if (style.isPlain)
      out.prose`Claimed ${style.bold(shown)} with token ${token}. The claim ends ${end}.`;
    else out.line`${style.bold(shown)} token ${token}`;
    renderFields(fields, out);
    if (body != null) {
      out.line();
      out.block(body);
    }
    if (style.isPlain) out.nextStep('When you are done', wn('release', [workspacePath(path)]));
  }
}
