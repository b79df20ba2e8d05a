/** Runs the built `wn` as a process, the way a script would. */
import { execFileSync, spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { buildSync } from 'esbuild';

export const ROOT = join(import.meta.dirname, '../..');
const BIN = join(ROOT, 'bin/wn.js');
/** A command that still runs after this time hangs. */
const COMMAND_MS_MAX = 120_000;

export interface Finished {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly input?: string | Uint8Array;
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** Kills the process after this time. By default a process may run as long as this one. */
  readonly timeoutMs?: number;
  /** Words before the command that start it elsewhere, for example in a network namespace. */
  readonly launcher?: readonly string[];
  /** Starts it in a session of its own, as cron and CI do, so that it never has a terminal. */
  readonly isAlone?: boolean;
}

/** Leaves out variables of the person who runs the tests. */
export function environment(extra: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  // At a terminal, each command would leave a warm process behind.
  const { PATH, HOME, TMPDIR, NODE_OPTIONS, WN_KEEP_WARM = '0' } = process.env;
  return { PATH, HOME, TMPDIR, NODE_OPTIONS, WN_KEEP_WARM, ...extra };
}

export function startWn(args: readonly string[], options: RunOptions = {}) {
  if (!existsSync(join(ROOT, 'dist/wn.cjs'))) throw new Error('nothing is built: npm run build');
  return start([BIN, ...args], options);
}

/** Installs the commands of the built program in `folder`, for every user. Returns its `wn.js`. */
export function copyProgram(folder: string): string {
  const filter = (source: string): boolean =>
    !/dist\/(standalone|library|board)[^/]*$/.test(source);
  for (const part of ['bin', 'dist', 'package.json', 'oclif.manifest.json'])
    cpSync(join(ROOT, part), join(folder, part), { recursive: true, filter });
  execFileSync('chmod', ['-R', 'a+rX', folder]);
  return join(folder, 'bin/wn.js');
}

let openProgram: string | undefined;

/**
 * The last words of a launcher that changes the user or root's rights. They start a copy of the
 * program, because the checkout may be in a home that only its owner can enter.
 */
export function fromOpenCopy(node = process.execPath): readonly string[] {
  openProgram ??= copyProgram(folderUntilExit('wn-program-'));
  // The launcher gets Node.js and the usual program first.
  return ['sh', '-c', 'program=$1; shift 3; cd /; exec "$0" "$program" "$@"', node, openProgram];
}

function folderUntilExit(prefix: string): string {
  const folder = mkdtempSync(join(tmpdir(), prefix));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** The commands of `probe.ts`, run by the same `main`. */
export function startProbe(args: readonly string[], options: RunOptions = {}) {
  probeBundle ??= bundleProbe();
  return start([probeBundle, ...args], options);
}

let probeBundle: string | undefined;

/** Bundled, because a process that compiles TypeScript takes two seconds to start. */
function bundleProbe(): string {
  const outfile = join(folderUntilExit('wn-probe-'), 'probe.cjs');
  buildSync({
    absWorkingDir: ROOT,
    entryPoints: ['test/cli/probe.ts'],
    outfile,
    bundle: true,
    platform: 'node',
    // The probe has its own commands. It loads neither those of the table nor the transports.
    external: ['typescript', 'ssh2', '../dht/load.js', '../commands/*'],
    // Some packages have a CommonJS form that can't be bundled.
    mainFields: ['module', 'main'],
    logLevel: 'error',
    define: { 'import.meta.dirname': '__dirname', 'import.meta.url': '__filename' },
  });
  return outfile;
}

const running = new Set<ChildProcessWithoutNullStreams>();
process.once('exit', () => running.forEach((child) => child.kill('SIGKILL')));

function start(args: readonly string[], options: RunOptions): ChildProcessWithoutNullStreams {
  const [command = process.execPath, ...words] = [
    ...(options.launcher ?? []),
    process.execPath,
    ...args,
  ];
  const child = spawn(command, words, {
    env: environment(options.env),
    cwd: options.cwd,
    timeout: options.timeoutMs,
    detached: options.isAlone === true,
  });
  running.add(child);
  child.once('exit', () => running.delete(child));
  // A program may end before it has read its input.
  child.stdin.on('error', () => undefined);
  if (options.input !== undefined) child.stdin.end(options.input);
  return child;
}

export async function finished(child: ChildProcessWithoutNullStreams): Promise<Finished> {
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => stderr.push(chunk));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (status, signal) =>
      resolve({
        status,
        signal,
        stdout: Buffer.concat(stdout).toString(),
        stderr: Buffer.concat(stderr).toString(),
      }),
    );
  });
}

export async function wn(args: readonly string[], options: RunOptions = {}): Promise<Finished> {
  return finished(startWn(args, { input: '', timeoutMs: COMMAND_MS_MAX, ...options }));
}

export async function probe(args: readonly string[], options: RunOptions = {}): Promise<Finished> {
  return finished(startProbe(args, { input: '', timeoutMs: COMMAND_MS_MAX, ...options }));
}

export interface Document {
  readonly ok: boolean;
  readonly result?: Readonly<Record<string, unknown>>;
  readonly error?: { readonly code: string; readonly message: string; readonly hint?: string };
}

/** The one document on stdout. Throws if there is anything else, or none. */
export function onlyDocument(stdout: string): Document {
  if (!stdout.endsWith('\n') || stdout.indexOf('\n') !== stdout.length - 1) {
    throw new Error(`not one line: ${JSON.stringify(stdout.slice(0, 500))}`);
  }
  return JSON.parse(stdout) as Document;
}
