/**
 * Devices with real repositories in folders of their own. Commands run in this process, each with a
 * fresh context and session, as from a shell.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { interruptedError, toWnError } from '../../src/app/workspace/failure.js';
import { endingOfError, type CommandEnding } from '../../src/app/workspace/outcome.js';
import { prepareCommand } from '../../src/cli/run.js';
import type { WnError } from '../../src/core/errors.js';
import { NO_PROGRESS } from '../../src/core/progress.js';
import { memoryContext, memorySink, type MemoryContext } from '../cli/memory.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { sharedClock } from './clock.js';

const LOCK_TIMEOUT_MS = 10_000;

/** The outcome of a command: its `result` with `--json`, its text for people, its failure. */
export interface Answer<Result = Json> {
  readonly exit: number;
  readonly result: Result;
  readonly text: string;
  /** Its output on stderr while it ran. */
  readonly notices: string;
  readonly failure: WnError | undefined;
}

export interface Server {
  /** As it prints it when it is ready. */
  readonly address: string;
  /** The address for a phone, of a board. */
  readonly phone?: string;
  readonly stop: () => Promise<Answer>;
}

/** Tests that know a result's shape read it without types. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- as JSON.parse gives it
export type Json = any;

export class Machine {
  readonly home: string;
  /** Variables of the user's shell, besides those that each command gets here. */
  readonly env: Record<string, string> = {};
  /** True if a person types the commands at a terminal. */
  interactive = false;
  /** What its desktop has shown. */
  readonly notifications: string[] = [];

  constructor(
    readonly root: string,
    readonly name: string,
  ) {
    this.home = join(root, `home-${name}`);
    fs.mkdirSync(this.home, { mode: 0o700 });
    fs.writeFileSync(join(this.home, 'device.json'), JSON.stringify({ name }));
  }

  get folder(): string {
    return join(this.root, this.name);
  }

  /** Runs a command in the device's folder. Never throws the command's error. */
  async run(...argv: readonly string[]): Promise<Answer> {
    // A command may end without a turn of the event loop, so polling would starve sockets.
    await setImmediate();
    return this.answer(argv, this.context());
  }

  /** What a command prints if its output is a terminal. */
  async onTerminal(...argv: readonly string[]): Promise<string> {
    return (await this.answer(argv, this.context({ stdout: memorySink({ isTty: true }) }))).text;
  }

  /** The result as a script gets it. That of `ok` lacks the work that only `--json` needs. */
  async forScript(...argv: readonly string[]): Promise<Json> {
    return (await this.answer(argv, this.context({ json: true }))).result;
  }

  /** Like `run`, with a Ctrl-C at the first step of long work that has this label. */
  interruptedAt(label: string, ...argv: readonly string[]): Promise<Answer> {
    const step = async (at: string): Promise<void> => {
      if (at === label) throw interruptedError();
    };
    return this.answer(argv, this.context({ progress: { ...NO_PROGRESS, step } }));
  }

  /** Starts a server in this process. `stop` ends it as a signal does. */
  async serve(...argv: readonly string[]): Promise<Server> {
    let say = (_line: string): void => undefined;
    const said = new Promise<string>((resolve) => (say = resolve));
    const stdout = memorySink({ write: (line) => Promise.resolve(say(String(line))) });
    const context = this.context({ stdout });
    const ended = this.answer([...argv, '--json'], context);
    const early = ended.then(({ failure }) => assert.fail(`it ended: ${failure?.message}`));
    const ready = JSON.parse(await Promise.race([said, early])) as Omit<Server, 'stop'>;
    return {
      ...ready,
      stop: () => {
        context.interruption.interrupt('SIGTERM');
        return ended;
      },
    };
  }

  context(more: Partial<MemoryContext> = {}): MemoryContext {
    return memoryContext({
      cwd: fs.existsSync(this.folder) ? this.folder : this.root,
      env: { WN_HOME: this.home, CI: 'true', ...this.env },
      lockTimeoutMs: LOCK_TIMEOUT_MS,
      clock: sharedClock(this),
      interactive: this.interactive,
      notify: async (title, text) => void this.notifications.push(`${title}: ${text}`),
      ...more,
    });
  }

  private async answer(argv: readonly string[], context: MemoryContext): Promise<Answer> {
    let ending: CommandEnding;
    let text = '';
    try {
      const { command } = await prepareCommand(argv, context);
      ending = await command.run();
      text = String(command.text(ending).content());
    } catch (error) {
      ending = endingOfError(toWnError(error));
    }
    await closeRepositorySession(context);
    await ending.markTold?.();
    const result = JSON.parse(JSON.stringify(ending.result ?? null));
    return {
      exit: ending.exit,
      result,
      text,
      notices: context.stderr.text,
      failure: ending.failure,
    };
  }

  /** The result of a command that must succeed. */
  async ok(...argv: readonly string[]): Promise<Json> {
    const { exit, result, failure } = await this.run(...argv);
    assert.equal(exit, 0, `wn ${argv.join(' ')}: ${failure?.message ?? ''}`);
    return result;
  }

  /** The result of a command that must exit with 3. */
  async partly(...argv: readonly string[]): Promise<Json> {
    const { exit, result } = await this.run(...argv);
    assert.equal(exit, 3, `wn ${argv.join(' ')} must leave a part undone`);
    return result;
  }

  /** The text of a command that must succeed. */
  async text(...argv: readonly string[]): Promise<string> {
    const { exit, text, failure } = await this.run(...argv);
    assert.equal(exit, 0, `wn ${argv.join(' ')}: ${failure?.message ?? ''}`);
    return text;
  }

  write(path: string, content: string | Uint8Array): void {
    const file = join(this.folder, path);
    fs.mkdirSync(join(file, '..'), { recursive: true });
    fs.writeFileSync(file, content);
  }

  read(path: string): string {
    return fs.readFileSync(join(this.folder, path), 'utf8');
  }

  has(path: string): boolean {
    return fs.existsSync(join(this.folder, path));
  }

  remove(path: string): void {
    fs.rmSync(join(this.folder, path), { recursive: true });
  }

  rename(from: string, to: string): void {
    fs.mkdirSync(join(this.folder, to, '..'), { recursive: true });
    fs.renameSync(join(this.folder, from), join(this.folder, to));
  }

  /** Saves as many editors do: the file gets another inode. */
  replace(path: string, content: string | Uint8Array): void {
    this.write(`${path}.part`, content);
    this.rename(`${path}.part`, path);
  }

  /** The paths of all files, sorted. */
  files(): readonly string[] {
    return fs
      .readdirSync(this.folder, { recursive: true, encoding: 'utf8' })
      .map((path) => path.replaceAll('\\', '/'))
      .filter((path) => !path.startsWith('.wn/') && fs.lstatSync(join(this.folder, path)).isFile())
      .sort();
  }
}

/** Machines that share a workspace with some files in it; `dispose` removes all traces. */
export interface Workspace {
  readonly machines: readonly Machine[];
  readonly dispose: () => void;
}

type Files = Readonly<Record<string, string>>;

/** A single device that has committed `files` as its first change. */
export async function workspaceOfOne(
  files: Files,
): Promise<Workspace & { readonly desk: Machine }> {
  const root = tempFolder();
  const desk = new Machine(root, 'desk');
  fs.mkdirSync(desk.folder);
  await desk.ok('init');
  for (const [path, content] of Object.entries(files)) desk.write(path, content);
  if (Object.keys(files).length > 0) await desk.ok('commit', '-m', 'import');
  return { desk, machines: [desk], dispose: () => removeFolder(root) };
}

/** Two devices with the same state; `lap` has `desk` as its remote. */
export async function workspaceOfTwo(
  files: Files,
): Promise<Workspace & { readonly desk: Machine; readonly lap: Machine }> {
  const { desk, dispose } = await workspaceOfOne(files);
  const ticket = join(desk.root, 'ticket');
  await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
  const lap = new Machine(desk.root, 'lap');
  await lap.ok('join', ticket, lap.folder);
  return { desk, lap, machines: [desk, lap], dispose };
}
