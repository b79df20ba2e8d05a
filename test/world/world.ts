/**
 * Machines that run the real commands of `wn` in this process, on virtual time and a network in
 * memory. The disk is real. Everything follows from the world's seed. Get a world from `load.ts`.
 *
 * Time moves only while a test waits for a command or calls `advance`, and only when the disk is idle.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { withoutAnchorSecret } from '../../src/app/remotes/connect/address.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { toWnError } from '../../src/app/workspace/failure.js';
import { endingOfError, type CommandEnding } from '../../src/app/workspace/outcome.js';
import { TextOutput } from '../../src/cli/output.js';
import { printCommandOutcome } from '../../src/cli/present.js';
import { prepareCommand } from '../../src/cli/run.js';
import { LOCK_TIMEOUT_MS } from '../../src/core/limits.js';
import { hasFlag } from '../../src/core/text/shellWords.js';
import type { Workspace } from '../../src/library/api.js';
import { OpenedWorkspace } from '../../src/library/openWorkspace.js';
import type { Remote } from '../../src/repo/config/configFiles.js';
import { memoryContext, memorySink, type MemoryContext } from '../cli/memory.js';
import { Machine, type Answer, type Server } from '../commands/machine.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { settle, SimClock } from '../sim/clock.js';
import { Seeded, SimRng } from '../sim/random.js';
import { SimNetwork } from './network.js';
import { CopyObserver, readAnchorState, type CopyState } from './observer.js';
import { Kernel, SimProcess, stopFollowingProcesses } from './process.js';
import type { SimDisk } from './disks.js';

export interface WorldOptions {
  readonly seed?: number;
  /** The folder of all machines, by default a new temporary one. It must not exist yet. */
  readonly root?: string;
}

interface ShellState {
  readonly cwd: string;
  /** Besides those of the machine. */
  readonly env: Readonly<Record<string, string>>;
  /** Set if a person types the command. Questions take their answers from the start of `answers`. */
  readonly terminal?: { readonly hasStdout: boolean; readonly answers: string[] };
}

/** Waits for reads and writes that are still in Node's thread pool, such as those of streams. */
async function untilDiskIsIdle(): Promise<void> {
  const isBusy = (name: string): boolean => /^(FSReq|CloseReq)/.test(name);
  do await settle();
  while (globalThis.process.getActiveResourcesInfo().some(isBusy));
}

export class SimWorld {
  readonly root: string;
  readonly clock = new SimClock({ settle: untilDiskIsIdle });
  readonly network = new SimNetwork(() => this.clock.wallMs());
  readonly kernel = new Kernel();
  readonly random: Seeded;
  /** All that were started, in that order. */
  readonly commands: SimCommand[] = [];
  /** Those of commands and of observers. */
  readonly processes: SimProcess[] = [];
  readonly #machines = new Map<string, SimMachine>();

  constructor({ seed = 1, root }: WorldOptions = {}) {
    if (root !== undefined) mkdirSync(root, { mode: 0o700 });
    this.root = root ?? tempFolder();
    this.random = new Seeded(seed);
  }

  /** The machine of this name. It is made at the first call, with an empty folder. */
  machine(name: string): SimMachine {
    const machine = this.#machines.get(name) ?? new SimMachine(this, name);
    this.#machines.set(name, machine);
    return machine;
  }

  advance(ms: number): Promise<void> {
    return this.clock.advance(ms);
  }

  /**
   * Sets all wall clocks forward. Timers and leases don't notice, so a running anchor costs nothing,
   * whereas `advance` would simulate each of its seconds.
   */
  jump(ms: number): void {
    for (const { clock } of [this, ...this.#machines.values()]) clock.jump(ms);
  }

  /** Lets time pass until `done` returns true. Throws after `limitMs`, by default an hour. */
  until(done: () => boolean, limitMs?: number): Promise<void> {
    return this.clock.runUntil(done, limitMs);
  }

  async dispose(): Promise<void> {
    await untilDiskIsIdle();
    for (const process of this.processes) await process.end();
    stopFollowingProcesses();
    removeFolder(this.root);
  }
}

export class SimMachine extends Machine {
  /** `clock.jump` sets this machine's wall clock wrong. */
  readonly clock: SimClock;
  /** If true, processes hear of what `write`, `remove` and `rename` do. They find other changes by polling. */
  reportsSaves = false;
  readonly #watchers = new Set<(path: string) => void>();
  #observer: CopyObserver | null = null;

  constructor(
    readonly world: SimWorld,
    name: string,
  ) {
    super(world.root, name);
    this.clock = world.clock.machine();
    mkdirSync(this.folder, { recursive: true });
  }

  /** Starts a process on this machine, and returns it with the context that `wn` has in it. */
  newProcess(random: Seeded, { cwd, env }: ShellState, more: Partial<MemoryContext> = {}) {
    const { world, name, home } = this;
    const process = new SimProcess(name, world.kernel, this.clock, random.fork());
    world.processes.push(process);
    const context = memoryContext({
      cwd,
      env: { WN_HOME: home, HOME: home, CI: 'true', PAGER: 'cat', ...this.env, ...env },
      lockTimeoutMs: LOCK_TIMEOUT_MS,
      interactive: this.interactive,
      notify: async (title, text) => void this.notifications.push(`${title}: ${text}`),
      clock: process.clock,
      rng: new SimRng(random.fork()),
      network: world.network.of(process),
      watchFolders: (root, changed) => {
        const watcher = (path: string): void => void process.clock.after(0, () => changed(path));
        if (root === this.folder) this.#watchers.add(watcher);
        const close = (): void => void this.#watchers.delete(watcher);
        return { isWhole: false, follow: () => undefined, close };
      },
      ...more,
    });
    return { process, context };
  }

  override write(path: string, content: string | Uint8Array): void {
    super.write(path, content);
    this.#report(path);
  }

  override remove(path: string): void {
    super.remove(path);
    this.#report(path);
  }

  override rename(from: string, to: string): void {
    super.rename(from, to);
    this.#report(from);
    this.#report(to);
  }

  #report(path: string): void {
    if (this.reportsSaves) for (const watcher of this.#watchers) watcher(path);
  }

  /** The state of the copy in this machine's folder. Reading it doesn't influence the run. */
  observe(): Promise<CopyState> {
    if (this.#observer === null) {
      const { process, context } = this.newProcess(new Seeded(0), { cwd: this.folder, env: {} });
      this.#observer = new CopyObserver(process, context);
    }
    return this.#observer.state();
  }

  /** Closes the observer's files. The next `observe` opens the copy again. */
  async stopObserving(): Promise<void> {
    await this.#observer?.process.end();
    this.#observer = null;
  }

  get hasUnfoldedEntries(): boolean {
    return this.#observer?.hasUnfoldedEntries === true;
  }

  /** What this machine's anchor holds, as a text that is equal for anchors that hold the same. */
  observeAnchor(): Promise<string> {
    const { process, context } = this.newProcess(new Seeded(0), { cwd: this.folder, env: {} });
    return process.enter(() => readAnchorState(context, join(this.folder, 'root')));
  }

  get remotes(): readonly Remote[] {
    return JSON.parse(this.read('.wn/config')).remotes;
  }

  /** Ends all processes. The next command finds another boot id, and so distrusts the index. */
  async reboot(): Promise<void> {
    const { commands, processes, kernel } = this.world;
    for (const command of commands)
      if (command.machine === this && command.isRunning) await command.kill();
    for (const process of processes) if (process.machine === this.name) await process.end();
    this.#observer = null;
    kernel.reboots.set(this.name, (kernel.reboots.get(this.name) ?? 0) + 1);
  }

  /** Puts this machine's folder on a disk of its own. The home stays on a large one. */
  useSmallDisk(bytes: number): SimDisk {
    return this.world.kernel.disks.mount(this.folder, bytes);
  }

  emptyFolder(): void {
    removeFolder(this.folder);
    mkdirSync(this.folder);
  }

  /** Starts a command. It proceeds while the test lets time pass. */
  start(...argv: readonly string[]): SimCommand {
    return this.startWith({ cwd: this.folder, env: {} }, argv);
  }

  startWith(shell: ShellState, argv: readonly string[]): SimCommand {
    const command = new SimCommand(this, argv, shell);
    this.world.commands.push(command);
    return command;
  }

  override run(...argv: readonly string[]): Promise<Answer> {
    return this.start(...argv).wait();
  }

  override async serve(...argv: readonly string[]): Promise<SimServer> {
    const command = this.start(...argv, '--json');
    await this.world.until(() => command.stdout !== '' || !command.isRunning);
    if (!command.isRunning) throw new Error(`wn ${argv.join(' ')} ended: ${command.output}`);
    const ready = JSON.parse(command.stdout.split('\n')[0] ?? '') as Omit<Server, 'stop'>;
    const publicAddress = withoutAnchorSecret(ready.address ?? '');
    return { ...ready, publicAddress, command, stop: () => command.stop() };
  }

  /** Runs a program that has opened this machine's folder with the library. */
  async inLibrary<T>(program: (workspace: Workspace) => Promise<T>) {
    const shell = { cwd: this.folder, env: {} };
    const { process, context } = this.newProcess(this.world.random, shell, {
      json: true,
      quiet: true,
    });
    const warnings: string[] = [];
    const workspace = new OpenedWorkspace(
      this.folder,
      context,
      async (text) => void warnings.push(text),
    );
    let isDone = false;
    const running = process.enter(() => program(workspace).finally(() => workspace.close()));
    running.catch(String).finally(() => (isDone = true));
    await this.world.until(() => isDone);
    await process.end();
    return { answer: await running, warnings };
  }

  /** Starts an anchor that others reach at this machine's name. */
  serveAnchor(): ReturnType<SimMachine['serve']> {
    return this.serve(
      'anchor',
      '--root',
      join(this.folder, 'root'),
      '--listen',
      `${this.name}:5000`,
    );
  }
}

interface SimServer extends Server {
  readonly command: SimCommand;
  /** The address by which members list an anchor. */
  readonly publicAddress: string;
}

/** One run of `wn`, in a process of its own. */
export class SimCommand {
  readonly process: SimProcess;
  readonly startMs: number;
  /** Null while the command runs. */
  endMs: number | null = null;
  /** Null while the command runs, and after a kill. */
  answer: Answer | null = null;
  /** The fields of the result, as the command's help lists them. */
  resultHelp = '';
  readonly isAtTerminal: boolean;
  stdout = '';
  stderr = '';
  /** Both streams, as a terminal shows them. */
  output = '';
  readonly #context: MemoryContext;

  constructor(
    readonly machine: SimMachine,
    readonly argv: readonly string[],
    shell: ShellState,
  ) {
    this.startMs = machine.clock.monotonicMs();
    const { terminal } = shell;
    this.isAtTerminal = terminal !== undefined;
    const sink = (stream: 'stdout' | 'stderr') =>
      memorySink({
        isTty: terminal !== undefined && (stream === 'stderr' || terminal.hasStdout),
        write: async (chunk) => {
          this[stream] += Buffer.from(chunk).toString();
          this.output += Buffer.from(chunk).toString();
        },
      });
    const { process, context } = machine.newProcess(machine.world.random, shell, {
      json: hasFlag(argv, '--json'),
      stdout: sink('stdout'),
      stderr: sink('stderr'),
      ...(terminal && { interactive: true, prompter: this.#prompter(terminal.answers) }),
    });
    [this.process, this.#context] = [process, context];
    this.process.clock.after(0, () => void this.#run());
  }

  #prompter(answers: string[]): MemoryContext['prompter'] {
    return {
      ...memoryContext().prompter,
      confirm: async (_context, { text, isYesUsual = false }) => {
        const answer = answers.shift() ?? '';
        await this.#context.stderr.write(`${text}? ${isYesUsual ? '[Y/n]' : '[y/N]'} ${answer}\n`);
        return answer === 'y' || (answer === '' && isYesUsual);
      },
    };
  }

  get isRunning(): boolean {
    return this.endMs === null;
  }

  /** Lets time pass until the command has ended by itself. */
  async wait(limitMs?: number): Promise<Answer> {
    await this.machine.world
      .until(() => !this.isRunning, limitMs)
      .catch((cause: unknown) => {
        throw new Error(`wn ${this.argv.join(' ')} doesn’t end: ${this.output}`, { cause });
      });
    if (this.answer === null) throw new Error(`wn ${this.argv.join(' ')} was killed`);
    return this.answer;
  }

  /** Sends SIGTERM. */
  interrupt(): void {
    this.process.whenRunning(() => this.#context.interruption.interrupt('SIGTERM'));
  }

  /** Sends SIGTERM, and waits for the end. */
  stop(): Promise<Answer> {
    this.interrupt();
    return this.wait();
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    await this.process.end();
    this.endMs ??= this.machine.clock.monotonicMs();
  }

  /** The steps of `cli/main.ts`, without its signals and its pager. */
  async #run(): Promise<void> {
    const context = this.#context;
    let text = (): TextOutput => new TextOutput();
    let ending: CommandEnding;
    try {
      const { command } = await prepareCommand(this.argv, context);
      this.resultHelp = (command.constructor as { result?: string }).result ?? '';
      const ended = await command.run();
      [ending, text] = [ended, () => command.text(ended)];
    } catch (error) {
      ending = endingOfError(toWnError(error));
    }
    if (context.interruption.reason !== undefined) await context.interruption.cleanUp();
    await closeRepositorySession(context).catch((error: unknown) => {
      if (ending.failure === undefined) ending = endingOfError(toWnError(error));
    });
    const notices = this.stderr;
    await printCommandOutcome(context, ending, text);
    const result: unknown = JSON.parse(JSON.stringify(ending.result ?? null));
    this.answer = {
      exit: ending.exit,
      result,
      text: this.stdout,
      notices,
      failure: ending.failure,
    };
    await this.kill();
  }
}
