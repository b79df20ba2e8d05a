/**
 * macOS and Windows have no files with the ids of the machine and of the boot. A program must print
 * them, which can take longer than a whole command. So the answer is kept in a file until the next
 * boot.
 */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { hostname, uptime } from 'node:os';
import { dirname } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';

const ANSWER_MS = 60_000;
/** The time of the boot is computed from two clocks, one of which may count whole seconds. */
const BOOT_TOLERANCE_MS = 3_000;

/** Moves when the clock is set, so it is no id of the boot. */
export function bootTimeMs(): number {
  try {
    return Date.now() - uptime() * 1_000;
  } catch {
    // Sandboxes on macOS forbid that call. There, the monotonic clock also counts from the boot on.
    return Date.now() - Number(process.hrtime.bigint() / 1_000_000n);
  }
}

/**
 * The output of a program of the system, or '' if it is missing or fails. Throws `busy` if it
 * doesn't end in time: going on without its answer would make this machine look like another.
 */
export function askProgram(file: string, args: readonly string[], timeoutMs = ANSWER_MS): string {
  try {
    return execFileSync(file, args, {
      encoding: 'utf8',
      timeout: timeoutMs,
      stdio: ['ignore', 'pipe', 'ignore'],
      windowsHide: true,
    });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ETIMEDOUT') return '';
    throw new WnError('busy', `${file} didn’t answer within ${timeoutMs / 1_000} s`, {
      safe: 'nothing is lost',
      hint: 'run the command again when the machine is less busy',
      cause,
    });
  }
}

interface KeptAnswer {
  readonly host: string;
  readonly bootMs: number;
  readonly answer: string;
}

/** The answer that `file` has from this boot, or else that of `ask`. Null isn't kept. */
export function oncePerBoot(file: string, ask: () => string | null): string | null {
  const now = { host: hostname(), bootMs: bootTimeMs() };
  const { host, bootMs = NaN, answer: kept } = readKept(file);
  const isCurrent = host === now.host && Math.abs(bootMs - now.bootMs) <= BOOT_TOLERANCE_MS;
  if (isCurrent && typeof kept === 'string') return kept;
  const answer = ask();
  if (answer !== null) keep(file, { ...now, answer });
  return answer;
}

/**
 * Like `oncePerBoot`, for an id that outlasts a boot. If a sandbox forbids the program, the answer
 * from an earlier boot serves. Otherwise each workspace would look like a copy in there.
 */
export function lastingId(file: string, ask: () => string | null): string | null {
  return oncePerBoot(file, ask) ?? readKept(file).answer ?? null;
}

function readKept(file: string): Partial<KeptAnswer> {
  // The file may be missing, or another process is just writing it.
  return tryOr({}, () => ({ ...(JSON.parse(fs.readFileSync(file, 'utf8')) as object) }));
}

function keep(file: string, kept: KeptAnswer): void {
  try {
    fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    fs.writeFileSync(file, JSON.stringify(kept), { mode: 0o600 });
  } catch {
    // The next process asks again.
  }
}
