/** The context of a command started from a shell, with the process's own streams and signals. */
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
import { descriptorSink } from './sink.js';
import { canAsk, isInteractive, isTerminal } from '../node/tty.js';
import { hasFlag } from '../core/text/shellWords.js';

export interface ProcessContext extends CommandContext {
  readonly interruption: ProcessInterruption;
  readonly progress: CommandProgress;
}

export async function processContext(
  table: CommandTable,
  argv: readonly string[],
  earlyLogin: PrestartedSsh | null,
): Promise<ProcessContext> {
  const { env } = process;
  const interruption = new ProcessInterruption();
  const outTty = isTerminal(1);
  const json = hasFlag(argv, '--json');
  const coloured = outTty && wantsColour(argv, env);
  const stderr = descriptorSink(2, isTerminal(2));
  const progress = new CommandProgress(
    showsProgress(argv, stderr.isTty) ? stderr : null,
    realWorld.clock,
    interruption,
  );
  applyOnlyWriterSetting(env);
  return {
    cwd: workingFolder(env),
    env,
    userEnv: env,
    table,
    json,
    quiet: false,
    inBatch: false,
    lockTimeoutMs: LOCK_TIMEOUT_MS,
    stdout: progress.clearing(descriptorSink(1, outTty, () => interruption.interrupt('EPIPE'))),
    stderr: progress.clearing(stderr),
    progress,
    style: coloured ? await colourStyle() : PLAIN_STYLE,
    interactive: isInteractive(argv, env),
    canAsk: canAsk(argv, env),
    terminal: new ProcessTerminal(progress),
    prompter: { secret: askSecret, confirm },
    unlockedKeys: new Map(),
    gitLogins: new Map(),
    ...realWorld,
    interruption,
    earlyLogin,
    shared: { session: undefined },
  };
}

/**
 * The current folder. If it was deleted, uses the shell's PWD, so that `-C` can still lead to an
 * existing folder.
 */
function workingFolder({ PWD = '/' }: NodeJS.ProcessEnv): string {
  return tryOr(resolve('/', PWD), () => process.cwd());
}

/** See https://no-color.org: any non-empty value turns colours off. */
function wantsColour(argv: readonly string[], env: NodeJS.ProcessEnv): boolean {
  if (env['TERM'] === 'dumb') return false;
  return (env['NO_COLOR'] ?? '') === '' && !hasFlag(argv, '--no-color', '--json');
}

export function showsProgress(argv: readonly string[], isTty: boolean): boolean {
  return isTty && !hasFlag(argv, '--json', '--quiet', '-q');
}
