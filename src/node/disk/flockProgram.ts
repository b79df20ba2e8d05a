/**
 * Locks for kernels that have no open-file-description locks: Linux before 3.15, as on many NAS,
 * and early versions of gVisor. Node.js has no flock(2), so flock(1) makes the call on a descriptor
 * that it inherits. The lock belongs to the open file, so it outlives that program and ends with
 * this process. No earlier version of `wn` can write on such a kernel, so none needs to see it.
 */
import { spawnSync } from '../system/childProcess.js';
import { errnoOf } from './faults.js';
import type { NativeCalls } from './nativeCalls.js';

export type LockCalls = Pick<NativeCalls, 'tryLock' | 'waitForLockSync' | 'unlock'>;

/** Uses `native`, and flock(1) where the kernel doesn't know the call. */
export function withFlockFallback(native: LockCalls): LockCalls {
  const either =
    <T>(call: (fd: number) => T, flags: string) =>
    (fd: number): T | boolean => {
      try {
        return call(fd);
      } catch (error) {
        const isDone = errnoOf(error) === 'EINVAL' ? flock(fd, flags) : null;
        if (isDone === null) throw error;
        return isDone;
      }
    };
  return {
    tryLock: either((fd) => native.tryLock(fd), '-xn'),
    waitForLockSync: either((fd) => native.waitForLockSync(fd), '-x'),
    unlock: either((fd) => native.unlock(fd), '-u'),
  };
}

/** False if another holds the lock. Null if the program is missing or has failed. */
function flock(fd: number, flags: string): boolean | null {
  // With a relative folder in PATH, a synced file named `flock` would run in the workspace.
  const { status, stderr } = spawnSync('flock', [flags, '3'], {
    cwd: '/',
    stdio: ['ignore', 'ignore', 'pipe', fd],
  });
  if (status === 0) return true;
  // BusyBox also exits with 1 after an error, but then prints it.
  return flags === '-xn' && status === 1 && stderr.length === 0 ? false : null;
}
