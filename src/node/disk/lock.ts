/**
 * A lock that the operating system ties to a living process: an open-file-description lock
 * (fcntl(2), F_OFD_SETLK; flock(2) on macOS, LockFileEx on Windows). The lock excludes other processes, containers
 * that share the volume, and a second holder within one process. When its holder dies, the lock
 * ends at once, whatever the cause. No process id is written anywhere. The lock file is never
 * deleted, since that would split the lock in two.
 */
import * as fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { assert, hasReason, WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { FILE_MODE } from './durable.js';
import { errnoOf } from './faults.js';
import { withFlockFallback, type LockCalls } from './flockProgram.js';
import { loadedNativeCalls, loadNativeCalls } from './nativeCalls.js';
import { READ_HERE, refuseNetworkDrive } from './networkDrives.js';

/** The last lock file that was found on a local disk. A busy writer takes the same lock again and again. */
let lastLocal: { readonly path: string; readonly dev: number } | undefined;

/**
 * Tries once. Returns null if somebody else holds the lock. Throws `busy` with the reason if a lock
 * wouldn't exclude every writer, and the system's own error if the lock file can't be opened.
 */
export async function tryLock(path: string): Promise<(() => void) | null> {
  const fd = openLockFile(path);
  let held = false;
  try {
    const opened = fs.fstatSync(fd);
    if (lastLocal?.path !== path || lastLocal.dev !== opened.dev) refuseNetworkDrive(path);
    lastLocal = { path, dev: opened.dev };
    held = (await lockFd(fd, path)) && isSameFile(path, opened);
  } finally {
    if (!held) fs.closeSync(fd);
  }
  return held ? releaseOnce(fd) : null;
}

function openLockFile(path: string): number {
  const { O_RDWR, O_CREAT, O_NOFOLLOW } = fs.constants;
  return fs.openSync(path, O_RDWR | O_CREAT | O_NOFOLLOW, FILE_MODE);
}

/** Closing the only descriptor of the open file description releases the lock. */
function releaseOnce(fd: number): () => void {
  let open = true;
  return () => {
    if (open) fs.closeSync(fd);
    open = false;
  };
}

function noLocksError(path: string, error: unknown): WnError {
  return new WnError('busy', `can’t write here: this file system has no locks for '${path}'`, {
    hint:
      errnoOf(error) === 'EINVAL'
        ? say`on a kernel this old, wn needs the program flock (util-linux or BusyBox); until then, ${READ_HERE}`
        : READ_HERE,
    details: { reason: 'no_locks', errno: errnoOf(error) },
    cause: error,
  });
}

/** Whether `error` says that the file system has no reliable locks, so `wn` may only read. */
export function isNoLocksError(error: unknown): boolean {
  return hasReason(error, 'network_file_system', 'no_locks');
}

const TURN_RETRY_MS = 5;

/**
 * An exclusive lock on a file, shared between processes and held for one call of `withLock`.
 * Waiting blocks the thread, so the work must be short. Throws `busy` if the file system has no
 * locks.
 */
export class BlockingFileLock {
  private readonly fd: number;
  private readonly extensions: LockCalls;

  /** Creates the file if needed. Call `loadNativeCalls` first. */
  constructor(private readonly path: string) {
    const extensions = loadedNativeCalls();
    assert(extensions !== undefined, 'the native calls must be loaded before a lock is made');
    this.extensions = withFlockFallback(extensions);
    this.fd = openLockFile(path);
  }

  /**
   * Resolves when no process holds the lock. A holder that was suspended (Ctrl-Z) can keep it for
   * long, so this polls instead of blocking: a blocked thread couldn't handle signals.
   */
  async waitUntilFree(): Promise<void> {
    while (!this.isFree()) await sleep(TURN_RETRY_MS);
  }

  private isFree(): boolean {
    const { fd, extensions } = this;
    const isFree = this.retryInterrupted(() => extensions.tryLock(fd));
    if (isFree) extensions.unlock(fd);
    return isFree;
  }

  withLock<T>(work: () => T): T {
    const { fd, extensions } = this;
    this.retryInterrupted(() => extensions.waitForLockSync(fd));
    try {
      return work();
    } finally {
      extensions.unlock(fd);
    }
  }

  private retryInterrupted<T>(lock: () => T): T {
    for (;;) {
      try {
        return lock();
      } catch (error) {
        if (errnoOf(error) !== 'EINTR') throw noLocksError(this.path, error);
      }
    }
  }

  close(): void {
    fs.closeSync(this.fd);
  }
}

/** Undefined if there is no such file. */
export function inodeAt(path: string): bigint | undefined {
  return fs.statSync(path, { bigint: true, throwIfNoEntry: false })?.ino;
}

async function lockFd(fd: number, path: string): Promise<boolean> {
  const extensions = withFlockFallback(await loadNativeCalls());
  try {
    return extensions.tryLock(fd);
  } catch (error) {
    throw noLocksError(path, error);
  }
}

/** False if somebody put another file in the lock's place between open and lock. */
function isSameFile(path: string, held: fs.Stats): boolean {
  const named = fs.lstatSync(path, { throwIfNoEntry: false });
  return named !== undefined && named.ino === held.ino && named.dev === held.dev;
}
