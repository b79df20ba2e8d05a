/**
 * Runs one client's command in the warm process, by the same code as a cold one. It opens its own
 * repository, and borrows only the workspace's last scan and its connections.
 */
import { stayOf } from '../../app/warm/keepWarm.js';
import { RemoteCheck, whyWritingNeedsClient } from '../../app/warm/needsClient.js';
import type { WarmRun } from '../../app/workspace/warmRun.js';
import type { WarmWorkspace } from '../../app/warm/warmWorkspaces.js';
import { interruptedError } from '../../app/workspace/failure.js';
import { Repository } from '../../app/workspace/repository.js';
import { WnError } from '../../core/errors.js';
import type { TerminalPort } from '../../core/terminal.js';
import { SshLogins } from '../../node/ssh/sshLogin.js';
import { SYSTEM } from '../../node/system/current.js';
import { isCi, isInteractive, terminalOf } from '../../node/tty.js';
import type { RunRequest } from '../../node/warm/protocol.js';
import { hasFlag } from '../../core/text/shellWords.js';
import { callerContext, type ProcessContext } from '../processContext.js';
import { CommandProgress, isImport } from '../progress.js';
import { prepareCommand, type PreparedCommand } from '../run.js';
import { printEnding, runToEnding } from '../runLine.js';
import type { CommandTable } from '../table.js';
import type { RemoteClient } from './remoteClient.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

const READING = ['status', 'log', 'diff', 'show'];

export type ServedEnding = {
  /** True if an interrupted command still runs, or was stopped halfway. The process must end then. */
  readonly isAbandoned?: boolean;
} & ({ readonly exit: number } | { readonly whyCold: string });

export class ServedCommand implements WarmRun {
  private context!: ProcessContext;
  private prepared: PreparedCommand | undefined;
  private whyCold: string | null = null;
  private hasCheckedRemotes = false;
  private hasEffect = false;
  private remotes: RemoteCheck | undefined;
  /** Stays true if Ctrl-C stops a computation, which may leave a cache of any module half changed. */
  isComputing = false;

  constructor(
    private readonly client: RemoteClient,
    private readonly request: RunRequest,
    private readonly workspace: WarmWorkspace,
  ) {}

  async run(table: CommandTable): Promise<ServedEnding> {
    const { client, request, workspace } = this;
    const sshLogins = new SshLogins();
    const context = (this.context = { ...(await this.callerContext(table)), sshLogins });
    const find = async (): Promise<PreparedCommand> =>
      (this.prepared = await prepareCommand(request.argv, context));
    try {
      const ran = await workspace.scans.during(() => runToEnding(context, find));
      const { ending } = ran;
      // The command may have left the scan's results half changed.
      if (ran.isAbandoned || ending.failure?.code === 'failed' || this.wasStopped)
        workspace.scans.close();
      // The far end may answer pings and yet fail each session, as after its folder was replaced.
      if (this.hasCheckedRemotes && this.whyCold === null && ending.failure !== undefined)
        workspace.links.closeLinks();
      const { whyCold } = this;
      const end =
        whyCold === null
          ? { exit: (await printEnding(context, request.argv, ran)) ?? ending.exit }
          : { whyCold };
      return { ...end, isAbandoned: ran.isAbandoned || this.isComputing };
    } finally {
      // Ends what a cold command would leave to its exit.
      client.leave();
      await client.interruption.cleanUp();
      sshLogins.close();
      workspace.links.detach();
    }
  }

  private get wasStopped(): boolean {
    const { reason } = this.client.interruption;
    return this.whyCold === null && reason !== undefined && reason !== 'EPIPE';
  }

  handBack(why: string): never {
    if (!this.client.isRepeatable) {
      throw new WnError('failed', `the background process can’t finish this command: ${why}`, {
        safe: 'nothing is lost',
        hint: say`see ${wn('status')}, and put WN_KEEP_WARM=0 before the command`,
      });
    }
    this.whyCold ??= why;
    this.client.leave();
    throw interruptedError();
  }

  private handBackFor(why: string | null): void {
    if (why !== null) this.handBack(why);
  }

  private get repository(): Repository {
    const { session } = this.context.shared;
    if (session instanceof Repository) return session;
    return this.handBack('it has no repository of its own');
  }

  async noteOpened(): Promise<void> {
    const { context, workspace, repository } = this;
    const { root, data } = repository.location;
    if (root !== workspace.location.root || data !== workspace.location.data)
      this.handBack('it works in another folder than expected');
    const { pid, argv, hasControllingTerminal } = this.request;
    const terminal = hasControllingTerminal ? terminalOf(pid) : null;
    workspace.keepFor(stayOf(context, repository, terminal, workspace.hasOpenTerminal()));
    if (workspace.keptMs === 0) this.handBack('this workspace isn’t kept warm');
    if (!READING.includes(this.prepared?.id ?? ''))
      this.handBackFor(whyWritingNeedsClient(context, repository));
    workspace.scans.attach(repository);
    workspace.links.attach(repository, context, workspace.keptMs);
    this.remotes = new RemoteCheck(context, repository, workspace.links);
    // `beforeRequests` can't wait for the answers.
    if (hasFlag(argv, '--strong')) await this.remotes.findOpenLogins(null);
  }

  noteEffect(): void {
    if (this.client.isGone && !this.hasEffect) throw interruptedError();
    this.hasEffect = true;
    this.client.forbidRepeating();
  }

  async beforeExchange(names: readonly string[] | null): Promise<void> {
    if (this.hasCheckedRemotes) return;
    await this.remotes?.findOpenLogins(names);
    this.checkRemotes(names);
  }

  beforeRequests(): void {
    if (!this.hasCheckedRemotes && this.client.isRepeatable) this.checkRemotes(null);
  }

  private checkRemotes(names: readonly string[] | null): void {
    if (this.remotes === undefined) this.handBack('it has no repository of its own');
    this.handBackFor(this.remotes.whyCold(names));
    this.hasCheckedRemotes = true;
  }

  beforeLogin(): void {
    if (!this.hasCheckedRemotes && this.client.isRepeatable) this.handBack('a login may ask');
  }

  page(chunks: Parameters<WarmRun['page']>[0]): Promise<void> {
    return this.client.page(chunks);
  }

  private async callerContext(table: CommandTable): Promise<ProcessContext> {
    const { client } = this;
    const { argv, env, cwd, columns, hasControllingTerminal } = this.request;
    const [, output, error] = columns;
    const interactive = isInteractive(argv, env, (fd) => columns[fd] !== null);
    // A wrong yes only hands the command back. Windows has no file that the client could try.
    const mayHaveTerminal = hasControllingTerminal || !SYSTEM.programs.hasProcessGroups;
    const ask = async (): Promise<never> => this.handBack('it asks a question');
    const context = await callerContext(table, argv, {
      ...{ cwd, env, interactive, interruption: client.interruption },
      canAsk: !isCi(env) && (mayHaveTerminal || interactive),
      stdout: client.stream('stdout', output),
      stderr: client.stream('stderr', error),
      progress: (sink, ...rest) =>
        new WarmProgress(
          this,
          sink && { ...sink, write: (text) => client.drawProgress(text) },
          ...rest,
        ),
      terminal: () => this.terminal(),
      prompter: { secret: ask, confirm: ask },
    });
    return { ...context, warm: this };
  }

  /** Only the client has the terminal. If it is too late to hand back, a login tries without asking. */
  private terminal(): TerminalPort {
    const { client } = this;
    return {
      get borrower() {
        return client.isRepeatable ? null : 'program';
      },
      questionMs: 0,
      lend: async () => this.handBack('it needs the terminal'),
    };
  }

  /** A cold process is tuned for it, can be stopped at any step, and frees its memory afterwards. */
  noteImport(): void {
    if (this.client.isRepeatable) this.handBack('it reads thousands of files');
  }
}

class WarmProgress extends CommandProgress {
  constructor(
    private readonly command: ServedCommand,
    ...rest: ConstructorParameters<typeof CommandProgress>
  ) {
    super(...rest);
  }

  override async step(label: string, done: number, total?: number): Promise<void> {
    if (isImport(label, total)) this.command.noteImport();
    await super.step(label, done, total);
  }

  override interruptible<T>(work: () => T): Promise<T> {
    const { command } = this;
    return super.interruptible(() => {
      command.isComputing = true;
      try {
        return work();
      } finally {
        // Ctrl-C skips even this.
        command.isComputing = false;
      }
    });
  }
}
