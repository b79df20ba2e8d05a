/**
 * `node:fs` in a simulated process. Files are real. A sync only takes virtual time, since the world
 * has no power cuts: `test/simulation/crash.ts` tests those. The process owns its descriptors, so its
 * locks end with it.
 */
import * as fs from 'node:fs';
import { currentProcess, diskError } from '../process.js';

export * from 'node:fs';

type Callback<T = void> = (error: unknown, result?: T) => void;

export function openSync(...args: Parameters<typeof fs.openSync>): number {
  currentProcess().beforeOpen();
  const fd = fs.openSync(...args);
  currentProcess().resources.set(fd, () => fs.closeSync(fd));
  currentProcess().kernel.disks.noteOpened(fd, args[0]);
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
  const [fd, content, ...rest] = args as unknown as [number, string | Uint8Array, ...number[]];
  const disk = currentProcess().kernel.disks.ofOpenFile(fd);
  if (disk !== undefined) {
    const [length, position] = typeof content === 'string' ? [undefined, rest[0]] : rest.slice(1);
    if (!disk.fits(fd, length ?? Buffer.byteLength(content), position ?? null))
      throw diskError('ENOSPC');
  }
  return fs.writeSync(...args);
}

type Transfer = [number, Uint8Array, number, number, number, Callback<number>];

/** A read on the thread pool would end in real time, perhaps after its process. */
export function read(...[fd, bytes, offset, length, position, done]: Transfer): void {
  done(null, fs.readSync(fd, bytes, offset, length, position));
}

export function write(...[fd, bytes, offset, length, position, done]: Transfer): void {
  try {
    done(null, (writeSync as typeof fs.writeSync)(fd, bytes, offset, length, position));
  } catch (error) {
    done(error);
  }
}

export function writev(fd: number, pieces: readonly Uint8Array[], done: Callback<number>): void {
  const bytes = Buffer.concat(pieces);
  try {
    done(null, (writeSync as typeof fs.writeSync)(fd, bytes, 0, bytes.byteLength));
  } catch (error) {
    done(error);
  }
}

export function statfsSync(path: string) {
  return { ...fs.statfsSync(path), ...currentProcess().kernel.disks.statsAt(path) };
}

export function fsync(_fd: number, done: Callback): void {
  currentProcess().afterDiskSync(done);
}

export function fsyncSync(): void {}

export { fsync as fdatasync, fsyncSync as fdatasyncSync };
