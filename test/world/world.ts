/**
 * Machines that run the real commands of `wn` in this process, on virtual time and a network in
 * memory. The disk is real. Everything follows from the world's seed. Get a world from `load.ts`.
 *
 * Time moves only while a test waits for a command or calls `advance`, and only when the disk is idle.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { toWnError } from '../../src/app/workspace/failure.js';
import { endingOfError, type CommandEnding } from '../../src/app/workspace/outcome.js';
import { TextOutput } from '../../src/cli/output.js';
import { printCommandOutcome } from '../../src/cli/present.js';
import { prepareCommand } from '../../src/cli/run.js';
import { LOCK_TIMEOUT_MS } from '../../src/core/limits.js';
import { hasFlag } from '../../src/core/text/shellWords.js';
import { memoryContext, memorySink, type MemoryContext } from '../cli/memory.js';
import { Machine, type Answer, type Server } from '../commands/machine.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { settle, SimClock } from '../sim/clock.js';
import { Seeded, SimRng } from '../sim/random.js';
import { SimNetwork } from './network.js';
import { Kernel, SimProcess, stopFollowingProcesses } from './process.js';

export interface WorldOptions {
  readonly seed?: number;
}

interface ShellState {
  readonly cwd: string;
  /** Besides those of the machine. */
  readonly env: Readonly<Record<string, string>>;
}

/** Waits for reads and writes that are still in Node's thread pool, such as those of streams. */
async function untilDiskIsIdle(): Promise<void> {
  const isBusy = (name: string): boolean => /^(FSReq|CloseReq)/.test(name);
  do await settle();
  while (globalThis.process.getActiveResourcesInfo().some(isBusy));
}

export class SimWorld {
  readonly root = tempFolder();
  readonly clock = new SimClock({ settle: untilDiskIsIdle });
  readonly network = new SimNetwork();
  readonly kernel = new Kernel();
  readonly random: Seeded;
  /** All that were started, in that order. */
  readonly commands: SimCommand[] = [];
  readonly #machines = new Map<string, SimMachine>();

  constructor({ seed = 1 }: WorldOptions = {}) {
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

  /** Lets time pass until `done` returns true. Throws after `limitMs`, by default an hour. */
  until(done: () => boolean, limitMs?: number): Promise<void> {
    return this.clock.runUntil(done, limitMs);
  }

  async dispose(): Promise<void> {
    await untilDiskIsIdle();
    for (const command of this.commands) await command.kill();
    stopFollowingProcesses();
    removeFolder(this.root);
  }
}

export class SimMachine extends Machine {
  /** `clock.jump` sets this machine's wall clock wrong. */
  readonly clock: SimClock;

  constructor(
    readonly world: SimWorld,
    name: string,
  ) {
    super(world.root, name);
    this.clock = world.clock.machine();
    mkdirSync(this.folder, { recursive: true });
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

  override async serve(...argv: readonly string[]): Promise<Server & { command: SimCommand }> {
    const command = this.start(...argv, '--json');
    await this.world.until(() => command.stdout !== '' || !command.isRunning);
    if (!command.isRunning) throw new Error(`wn ${argv.join(' ')} ended: ${command.output}`);
    const ready = JSON.parse(command.stdout.split('\n')[0] ?? '') as Omit<Server, 'stop'>;
    return { ...ready, command, stop: () => command.stop() };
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

/** One run of `wn`, in a process of its own. */
export class SimCommand {
  readonly process: SimProcess;
  readonly startMs: number;
  /** Null while the command runs. */
  endMs: number | null = null;
  /** Null while the command runs, and after a kill. */
  answer: Answer | null = null;
  stdout = '';
  stderr = '';
  /** Both streams, as a terminal shows them. */
  output = '';
  readonly #context: MemoryContext;

  constructor(
    readonly machine: SimMachine,
    readonly argv: readonly string[],
    { cwd, env }: ShellState,
  ) {
    const { world, name, clock } = machine;
    this.process = new SimProcess(name, world.kernel, clock, world.random.fork());
    this.startMs = clock.monotonicMs();
    const sink = (stream: 'stdout' | 'stderr') =>
      memorySink({
        write: async (chunk) => {
          this[stream] += Buffer.from(chunk).toString();
          this.output += Buffer.from(chunk).toString();
        },
      });
    this.#context = memoryContext({
      cwd,
      env: { WN_HOME: machine.home, HOME: machine.home, CI: 'true', ...machine.env, ...env },
      json: hasFlag(argv, '--json'),
      lockTimeoutMs: LOCK_TIMEOUT_MS,
      interactive: machine.interactive,
      stdout: sink('stdout'),
      stderr: sink('stderr'),
      clock: this.process.clock,
      rng: new SimRng(world.random.fork()),
      network: world.network.of(this.process),
      // As on a disk that reports no changes, `wn` has to poll.
      watchFolders: () => ({ isWhole: false, follow: () => undefined, close: () => undefined }),
    });
    this.process.clock.after(0, () => void this.#run());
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
