/** Two calls of Linux that Node.js doesn't offer: syncfs(2), and FICLONE between open files. */
import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { release } from 'node:os';
import { tryOr } from '../../core/errors.js';

/**
 * `f_type` of ext2 to ext4, XFS, Btrfs, tmpfs and overlayfs. With FUSE or a network, syncfs may
 * return before the data is safe.
 */
const WITH_SYNCFS: ReadonlySet<number> = new Set([
  0xef53, 0x5846_5342, 0x9123_683e, 0x0102_1994, 0x794c_7630,
]);

function syncProgram(): string | undefined {
  return ['/usr/bin/sync', '/bin/sync'].find((path) => fs.existsSync(path));
}

export function canSyncDisk(folder: string): boolean {
  // Before Linux 5.8, syncfs reports success even if a write has failed.
  const [major = 0, minor = 0] = release()
    .split('.')
    .map((part) => parseInt(part, 10));
  if (major < 5 || (major === 5 && minor < 8)) return false;
  return syncProgram() !== undefined && WITH_SYNCFS.has(fs.statfsSync(folder).type >>> 0);
}

export function syncDisk(folder: string): Promise<boolean> {
  return new Promise((resolve) => {
    spawn(syncProgram() ?? 'sync', ['-f', '.'], { cwd: folder, stdio: 'ignore' })
      .on('error', () => resolve(false))
      .on('exit', (code) => resolve(code === 0));
  });
}

/** Paths in `/proc` name exactly the open files, and Node can't delete its target there if it fails. */
export function shareBlocks(from: number, to: number): boolean {
  const [source, target] = [`/proc/self/fd/${from}`, `/proc/self/fd/${to}`];
  return tryOr(false, () => {
    fs.copyFileSync(source, target, fs.constants.COPYFILE_FICLONE_FORCE);
    return true;
  });
}
