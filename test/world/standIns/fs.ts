/**
 * `node:fs` in a simulated process. Files are real. A sync only takes virtual time, since the world
 * has no power cuts: `test/simulation/crash.ts` tests those. The process owns its descriptors, so its
 * locks end with it.
 */
import * as fs from 'node:fs';
import { currentProcess } from '../process.js';

export * from 'node:fs';

type Callback<T = void> = (error: unknown, result?: T) => void;

export function openSync(...args: Parameters<typeof fs.openSync>): number {
  const fd = fs.openSync(...args);
  currentProcess().resources.set(fd, () => fs.closeSync(fd));
  return fd;
}

export function closeSync(fd: number): void {
  currentProcess().resources.delete(fd);
  fs.closeSync(fd);
}

export function open(path: string, flags: string, mode: number, done: Callback<number>): void {
  try {
    done(null, openSync(path, flags, mode));
  } catch (error) {
    done(error);
  }
}

export function close(fd: number, done: Callback): void {
  closeSync(fd);
  done(null);
}

export function writeSync(...args: Parameters<typeof fs.writeSync>): number {
  currentProcess().beforeDiskWrite();
  return fs.writeSync(...args);
}

export function fsync(_fd: number, done: Callback): void {
  currentProcess().afterDiskSync(done);
}

export function fsyncSync(): void {}

export { fsync as fdatasync, fsyncSync as fdatasyncSync };
