/** The context of a command started from a shell, with its caller's streams and signals. */
import { resolve } from 'node:path';
import { tryOr } from '../core/errors.js';
import { LOCK_TIMEOUT_MS } from '../core/limits.js';
import { realWorld } from '../node/world/world.js';
import { applyOnlyWriterSetting } from '../node/deviceSettings.js';
import type { PrestartedSsh } from '../node/ssh/sshProcess.js';

import type { CommandContext } from './context.js';
import { ProcessInterruption } from './interrupt.js';
import { colourStyle, PLAIN_STYLE } from './output.js';
import { CommandProgress } from './progress.js';
import { askSecret, confirm } from './prompt.js';
import type { CommandTable } from './table.js';
import { ProcessTerminal } from './terminal.js';
import { streamSink } from './sink.js';
import { canAsk, isInteractive, isTerminal } from '../node/tty.js';
import { hasFlag } from '../core/text/shellWords.js';
import type { Environment } from '../core/ports.js';
import type { TerminalPort } from '../core/terminal.js';
import { standardStream, type StandardStream } from '../node/standardStreams.js';
import type { ColdStart } from '../node/warm/protocol.js';
import { restoreHostPath } from '../node/ssh/hostLauncher.js';

export interface ProcessContext extends CommandContext {
  readonly interruption: ProcessInterruption;
  readonly progress: CommandProgress;
}

/** The process in which the user has typed the command: this one, or a client of the warm process. */
export interface CallingProcess extends Pick<
  ProcessContext,
  'cwd' | 'env' | 'interactive' | 'canAsk' | 'prompter' | 'interruption'
> {
  readonly stdout: StandardStream;
  readonly stderr: StandardStream;
  progress(...given: ConstructorParameters<typeof CommandProgress>): CommandProgress;
  terminal(progress: CommandProgress): TerminalPort;
}

export async function processContext(
  table: CommandTable,
  argv: readonly string[],
  earlyLogin: PrestartedSsh | null,
  start?: ColdStart,
): Promise<ProcessContext> {
  const { env } = process;
  applyOnlyWriterSetting(env);
  const stderr = standardStream(2, isTerminal(2));
  const context = await callerContext(table, argv, {
    cwd: workingFolder(env),
    env,
    interactive: isInteractive(argv, env),
    canAsk: canAsk(argv, env),
    prompter: { secret: askSecret, confirm },
    interruption: new ProcessInterruption(),
    stdout: standardStream(1, isTerminal(1)),
    stderr: start?.written?.length ? withoutRepeating(start.written, stderr) : stderr,
    progress: (...given) => new CommandProgress(...given),
    terminal: (progress) => new ProcessTerminal(progress),
  });
  return { ...context, earlyLogin };
}

export async function callerContext(
  table: CommandTable,
  argv: readonly string[],
  caller: CallingProcess,
): Promise<ProcessContext> {
  const { cwd, env, interactive, canAsk, prompter, interruption } = caller;
  restoreHostPath(env);
  const coloured = caller.stdout.isTty && wantsColour(argv, env);
  const stdout = streamSink('standard output', caller.stdout, () =>
    interruption.interrupt('EPIPE'),
  );
  const stderr = streamSink('standard error', caller.stderr);
  const progress = caller.progress(
    showsProgress(argv, stderr.isTty) ? stderr : null,
    realWorld.clock,
    interruption,
  );
  return {
    cwd,
    env,
    userEnv: env,
    program: [process.execPath, resolve(process.argv[1] ?? '')],
    table,
    json: hasFlag(argv, '--json'),
    quiet: false,
    inBatch: false,
    lockTimeoutMs: LOCK_TIMEOUT_MS,
    stdout: progress.clearing(stdout),
    stderr: progress.clearing(stderr),
    progress,
    style: coloured ? await colourStyle() : PLAIN_STYLE,
    interactive,
    canAsk,
    terminal: caller.terminal(progress),
    prompter,
    unlockedKeys: new Map(),
    gitLogins: new Map(),
    ...realWorld,
    interruption,
    shared: { session: undefined },
  };
}

/** A command that was handed back makes the same remarks again, which the user has seen already. */
function withoutRepeating(written: Uint8Array, stream: StandardStream): StandardStream {
  let seen = Buffer.from(written);
  const write = async (bytes: Uint8Array): Promise<void> => {
    const at = bytes.at(-1) === NEWLINE ? seen.indexOf(bytes) : -1;
    if (at < 0 || (at > 0 && seen[at - 1] !== NEWLINE)) return stream.write(bytes);
    seen = seen.subarray(at + bytes.length);
  };
  return Object.create(stream, { write: { value: write } }) as StandardStream;
}

const NEWLINE = 0x0a;

/**
 * The current folder. If it was deleted, uses the shell's PWD, so that `-C` can still lead to an
 * existing folder.
 */
function workingFolder({ PWD = '/' }: NodeJS.ProcessEnv): string {
  return tryOr(resolve('/', PWD), () => process.cwd());
}

/** See https://no-color.org: any non-empty value turns colours off. */
function wantsColour(argv: readonly string[], env: Environment): boolean {
  if (env['TERM'] === 'dumb') return false;
  return (env['NO_COLOR'] ?? '') === '' && !hasFlag(argv, '--no-color', '--json');
}

export function showsProgress(argv: readonly string[], isTty: boolean): boolean {
  return isTty && !hasFlag(argv, '--json', '--quiet', '-q');
}
