/** Checks whether this process has a terminal, and so whether a user can be prompted. */
import { closeSync, fstatSync, openSync, statSync } from 'node:fs';
import { tryOr } from '../core/errors.js';
import type { Environment } from '../core/ports.js';
import { hasFlag } from '../core/text/shellWords.js';
import { SYSTEM } from './system/current.js';

/** Whether a descriptor is a terminal. `node:tty` is asked, and loaded, only if it may be one. */
export function isTerminal(fd: 0 | 1 | 2): boolean {
  try {
    const stat = fstatSync(fd);
    const nothing = statSync('/dev/null', { throwIfNoEntry: false });
    if (!stat.isCharacterDevice() || stat.rdev === nothing?.rdev) return false;
  } catch {
    // Closed by whoever started us (`>&-`), or a console that can't be examined.
  }
  return process.getBuiltinModule('node:tty').isatty(fd);
}

/** Somebody is at a terminal and may be asked. `isAtTerminal` can answer for another process. */
export function isInteractive(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  isAtTerminal: (fd: 0 | 1) => boolean = isTerminal,
): boolean {
  return !hasFlag(argv, '--json') && !isCi(env) && isAtTerminal(1) && isAtTerminal(0);
}

/** True even if all standard streams are redirected. */
export function hasControllingTerminal(): boolean {
  const fd = openTerminalFile('input');
  if (fd !== null) closeSync(fd);
  return fd !== null;
}

/** A descriptor of the controlling terminal, which the caller closes. Null if there is none. */
export function openTerminalFile(side: 'input' | 'output'): number | null {
  return tryOr(null, () => openSync(SYSTEM.programs.terminalFiles[side], 'r+'));
}

/** Identifies the terminal of a process that has one, for `isTerminalOpen`. Null if that is unknown. */
export function terminalOf(pid: number): string | null {
  return SYSTEM.programs.terminalSessionOf(pid);
}

export function isTerminalOpen(terminal: string): boolean {
  return terminalOf(Number.parseInt(terminal)) === terminal;
}

export function isCi(env: Environment): boolean {
  return !['', '0', 'false'].includes(env['CI']?.toLowerCase() ?? '');
}

/** Whether a secret may be asked for. A background job that read the terminal would be stopped. */
export function canAsk(argv: readonly string[], env: NodeJS.ProcessEnv): boolean {
  if (isCi(env)) return false;
  return hasControllingTerminal() ? !SYSTEM.programs.isBackgroundJob() : isInteractive(argv, env);
}
