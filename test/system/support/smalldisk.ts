/**
 * A small in-memory disk (tmpfs) that a test can fill. Needs root. Removed when the process ends.
 */
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { isAlive } from './namespaces.js';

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

  /**
   * Takes all space that is free now. It must not write until the disk refuses: a running `wn` may
   * delete its spare file meanwhile, and the ballast would take that space, too.
   */
  fill(): void {
    const { bavail, bsize } = statfsSync(this.path);
    try {
      appendFileSync(this.ballast, new Uint8Array(bavail * bsize));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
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
