/**
 * A small in-memory disk (tmpfs) that a test can fill. Needs root. Removed when the process ends.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { isAlive } from './namespaces.js';

const PIECE = new Uint8Array(64 * 1024);

export class SmallDisk {
  private readonly onExit = (): void => this.close();

  constructor(
    readonly path: string,
    mebibytes: number,
  ) {
    sweep();
    mkdirSync(path);
    const options = ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, `wn${process.pid}-disk`, path];
    const { status, stderr } = spawnSync('mount', options, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`mount ${options.join(' ')}: ${stderr}`);
    process.once('exit', this.onExit);
  }

  /** Fills the disk to the last byte. */
  fill(): void {
    const file = openSync(this.ballast, 'a');
    try {
      for (let size = PIECE.length; size > 0;) {
        try {
          writeSync(file, PIECE, 0, size);
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
          size >>= 1;
        }
      }
    } finally {
      closeSync(file);
    }
  }

  empty(): void {
    rmSync(this.ballast, { force: true });
  }

  close(): void {
    process.off('exit', this.onExit);
    spawnSync('umount', ['-l', this.path]);
  }

  private get ballast(): string {
    return join(this.path, 'ballast');
  }
}

/** Unmounts disks that a killed run has left. */
function sweep(): void {
  for (const line of readFileSync('/proc/mounts', 'utf8').split('\n')) {
    const [, pid, path] = /^wn(\d+)-disk (\S+) /.exec(line) ?? [];
    if (pid === undefined || path === undefined || isAlive(Number(pid))) continue;
    spawnSync('umount', ['-l', path]);
  }
}
