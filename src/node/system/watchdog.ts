/**
 * Kills commands if `wn` is killed, which closes a pipe to the watchdog's process. All commands share
 * that process, since starting one for each took a worker a tenth of its time for a small job.
 */
import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { spawn } from './childProcess.js';
import { SYSTEM } from './current.js';

const watched = new Set<number>();
let watchdog: ChildProcess | null = null;

/** A negative `pid` stands for a process group. Call the result once the command has ended. */
export function killIfWnDies(pid: number): () => void {
  watched.add(pid);
  watchdog ??= start();
  sendWatched();
  return () => {
    watched.delete(pid);
    sendWatched();
  };
}

function sendWatched(): void {
  watchdog?.stdin?.write(`${[...watched].join(' ')}\n`);
}

function start(): ChildProcess | null {
  const [program, ...args] = SYSTEM.programs.watchdogCommand ?? [];
  if (program === undefined) return null;
  // In the current folder, it would keep that disk from being unmounted.
  const child = spawn(program, args, {
    cwd: '/',
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  const forget = (): void => void (watchdog === child && (watchdog = null));
  child.on('error', forget).on('exit', forget).unref();
  (child.stdin as Socket | null)?.on('error', forget).unref();
  return child;
}
