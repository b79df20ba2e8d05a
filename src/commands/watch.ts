/** Waits for changes and prints them. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { deviceNameOrShortKey } from '../app/results/authorship.js';
import { revisionSince } from '../cli/options/revisionArgument.js';
import { watchWorkspace, type WatchEvent } from '../app/live/watch.js';
import { spawnShell } from '../node/system/childProcess.js';

export default class Watch extends WnCommand<typeof Watch, WatchEvent> {
  static override readonly summary = 'Wait for changes and print each';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Watches the whole workspace, a path, or the matches of a query. For a query, wn first prints ' +
    'what matches now, then new matches. For example, wn watch ready --once waits for a task that ' +
    'you can claim.\n\n' +
    'wn reports commits made or received here, and claims made anywhere. For ready and --free, it ' +
    'fetches from remotes every 30 s. To receive commits of others at once, also run wn sync ' +
    '--follow. When the time in --timeout is over, wn exits with 4.';
  static override readonly args = {
    what: Args.string({ multiple: true, description: 'A path, or a query as in wn list.' }),
  };
  static override readonly flags = {
    since: Flags.revision({ description: 'Begin with the changes after this revision.' }),
    once: Flags.boolean({ description: 'Stop after the first change.' }),
    free: Flags.boolean({
      description: 'Only files that nobody has claimed and that this device may claim.',
    }),
    timeout: Flags.duration({ description: 'Stop after this time.' }),
    exec: Flags.string({
      helpValue: 'CMD',
      description:
        'Run this shell command for each change once its file is written, with WN_PATH and ' +
        'WN_CHANGE. If it fails, wn says so; ' +
        'with --once, it exits with 1. Put the variables in double quotes: "$WN_PATH", or on ' +
        'Windows "%WN_PATH%".',
    }),
  };
  static override readonly endless = true;
  static override readonly examples = [
    'wn watch ready --once --timeout 15m',
    `wn watch inbox/ --exec 'notify-send "$WN_PATH"'`,
  ];
  static override readonly result = 'a line for each: {path, id, change, by, byName, time}';

  protected async execute(): Promise<void> {
    const repository = await this.repository();
    const { since, once, free, timeout, exec } = this.flags;
    const from =
      since === undefined
        ? undefined
        : await revisionSince(this.context, repository.replica, since);
    const options = {
      words: this.args.what ?? [],
      free,
      since: from?.frontier,
      timeoutMs: timeout,
      needsFiles: exec !== undefined,
      warn: this.notice,
    };

    await watchWorkspace(this.context, repository, options, async (seen) => {
      await this.print(seen);
      const failure = exec === undefined ? null : await this.runFor(exec, seen);
      if (failure !== null && once) throw failure;
      if (failure !== null) await this.notice(failure.message);
      return !once;
    });
  }

  /**
   * Runs the user's command for one change, with its output on stderr. Returns null if it
   * succeeded.
   */
  private async runFor(command: string, { path, change }: WatchEvent): Promise<WnError | null> {
    const { cwd, env } = this.context;
    const variables = { WN_PATH: path, WN_CHANGE: change };
    const child = spawnShell(command, variables, { cwd, env, stdio: ['ignore', 2, 2] });
    const ending = await new Promise<number | string | null>((resolve) =>
      child
        .once('close', (code, signal) => resolve(signal ?? code))
        .once('error', ({ message }) => resolve(message)),
    );
    if (ending === 0) return null;
    return new WnError('failed', `the command of --exec ended with ${ending} for ${path}`, {
      hint: 'the change stays in the workspace; run the command by hand, with WN_PATH and WN_CHANGE set',
    });
  }

  protected render({ path, change, by, byName }: WatchEvent, out: TextOutput): void {
    const who = by === null ? '' : out.style.dim(` (${deviceNameOrShortKey(by, byName)})`);
    out.line`${out.style.bold(path)}: ${change}${who}`;
  }
}
