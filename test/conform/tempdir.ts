/** Temporary folders and small disks for tests. */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Creates an empty folder with mode 700. */
export function tempFolder(): string {
  return fs.mkdtempSync(join(fs.realpathSync.native(tmpdir()), 'wn-test-'));
}

export function copyFolder(from: string, to: string, options: fs.CopySyncOptions = {}): void {
  fs.cpSync(from, to, { recursive: true, ...options });
}

/** On Windows, a file that is still being closed keeps its folder. `npm test` removes that later. */
export function removeFolder(folder: string): void {
  try {
    fs.rmSync(folder, { recursive: true, force: true });
  } catch (error) {
    if (process.platform !== 'win32') throw error;
  }
}

export interface SmallDisk {
  readonly folder: string;
  makeReadOnly(): void;
  unmount(): void;
}

/** Creates a disk of `size` in memory; null if mounting isn't allowed. */
export function smallDisk(size = '128k'): SmallDisk | null {
  const folder = tempFolder();
  const options = `size=${size},mode=700,uid=${process.getuid?.()}`;
  const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', folder]);
  if (mounted.status !== 0) {
    fs.rmdirSync(folder);
    return null;
  }
  return {
    folder,
    makeReadOnly: () => void execFileSync('mount', ['-o', 'remount,ro', folder]),
    unmount: () => {
      execFileSync('umount', ['--lazy', folder]);
      fs.rmdirSync(folder);
    },
  };
}
