/**
 * Measures whole processes and functions: medians, CPU time, and runs that alternate with a peer.
 */
import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuMsOf } from '../test/support/usage.js';

// Node.js would read these certificates at each start, which doubles the time of a bare `node`. Every
// benchmark imports this file, so no process that it starts inherits the variable.
delete process.env['NODE_EXTRA_CA_CERTS'];

/** Keeps a command of `wn` from starting or using a warm process. */
export const COLD = { WN_KEEP_WARM: '0' };

export interface Sample {
  readonly wallMs: number;
  readonly cpuMs: number;
  readonly rssMiB: number;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}

/** The sample with the median CPU time. */
export function medianSample(samples: readonly Sample[]): Sample {
  return samples.toSorted((a, b) => a.cpuMs - b.cpuMs)[Math.floor(samples.length / 2)]!;
}

/**
 * Runs a command and measures its CPU time and memory with `/usr/bin/time`. Throws if the command
 * fails. `wn` runs cold unless `env` says otherwise.
 */
export function run(
  command: readonly string[],
  options: { cwd: string; input?: string; env?: Record<string, string> },
): Sample & { readonly stderr: string } {
  const started = performance.now();
  const timed = ['/usr/bin/time', '-f', '%U %S %M', ...command];
  const [program = '', ...args] = timed;
  const { status, stderr } = spawnSync(program, args, {
    cwd: options.cwd,
    encoding: 'utf8',
    env: { ...process.env, ...COLD, ...options.env },
    ...(options.input === undefined ? {} : { input: options.input }),
    maxBuffer: 1 << 30,
  });
  const wallMs = performance.now() - started;
  const lines = stderr.trimEnd().split('\n');
  if (status !== 0)
    throw new Error(`${command.join(' ')} failed (${String(status)}): ${stderr.slice(0, 400)}`);
  const [user = 0, sys = 0, kib = 0] = (lines.at(-1) ?? '').split(' ').map(Number);
  return { wallMs, cpuMs: (user + sys) * 1000, rssMiB: kib / 1024, stderr };
}

/** Waits until the processes together use at most a tenth of a core for `windowMs`. */
export async function untilQuiet(
  pids: readonly number[],
  windowMs: number,
  limitMs: number,
): Promise<void> {
  const cpuMs = (): number => pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0);
  for (const endMs = performance.now() + limitMs; performance.now() < endMs;) {
    const before = cpuMs();
    await sleep(windowMs);
    if (cpuMs() - before <= windowMs / 10) return;
  }
  throw new Error(`still busy after ${limitMs / 1_000} s, although it has nothing to do`);
}

/** Alternates between A and B. Returns the median of each, and the ratio of those. */
export function paired(
  runs: number,
  a: () => number,
  b: () => number,
): { readonly a: number; readonly b: number; readonly ratio: number } {
  const pairs = Array.from({ length: runs }, () => ({ a: a(), b: b() }));
  const ofA = median(pairs.map((pair) => pair.a));
  const ofB = median(pairs.map((pair) => pair.b));
  return { a: ofA, b: ofB, ratio: ofA / ofB };
}

export interface Row {
  readonly measure: string;
  readonly ours: string;
  readonly peer: string;
  readonly ratio: string;
}

export function table(rows: readonly Row[]): string {
  const head = '| measure | ours | peer | ratio |\n|---|---|---|---|\n';
  return (
    head +
    rows.map((row) => `| ${row.measure} | ${row.ours} | ${row.peer} | ${row.ratio} |\n`).join('')
  );
}

export function row(measure: string, ours: string, peer: string, ratio: number): Row {
  return { measure, ours, peer, ratio: `${ratio.toFixed(2)} ×` };
}
