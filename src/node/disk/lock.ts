/**
 * A lock that the operating system ties to a living process: an open-file-description lock
 * (fcntl(2), F_OFD_SETLK; flock(2) on macOS, LockFileEx on Windows). The lock excludes other processes, containers
 * that share the volume, and a second holder within one process. When its holder dies, the lock
 * ends at once, whatever the cause. No process id is written anywhere. The lock file is never
 * deleted, since that would split the lock in two.
 *
 * Network file systems are refused, with the reason. Whether a lock there excludes other machines
 * depends on the server, its lease and mount options, which can't be proven from here.
 */
import * as fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { WnError } from '../../core/errors.js';
import { FILE_MODE } from './durable.js';
import { errnoOf } from './faults.js';
import { readText } from './readFile.js';

/** `f_type` of statfs(2) on Linux, from `linux/magic.h`. */
const NETWORK_FILE_SYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xff53_4d42, 'CIFS'],
  [0xfe53_4d42, 'SMB 2'],
  [0x0102_1997, '9p'],
  [0x6573_5546, 'FUSE'],
  [0x00c3_6400, 'Ceph'],
  [0x5346_414f, 'AFS'],
  [0x6b41_4653, 'AFS'],
  [0x7375_7245, 'Coda'],
  [0x0bd0_0bd0, 'Lustre'],
  [0x0116_1970, 'GFS2'],
  [0x7461_636f, 'OCFS2'],
  [0x786f_4256, 'VirtualBox share'],
]);

/** The kind of network file system, by `type` (statfs) or the path; null if it is local. */
export function networkFileSystemName(path: string, type: number): string | null {
  if (process.platform !== 'linux') return /^[\\/]{2}(?![?.])/.test(path) ? 'network share' : null;
  const kind = NETWORK_FILE_SYSTEMS.get(type >>> 0) ?? null;
  if (kind !== 'FUSE') return kind;
  return isLocalFuse(path, readText('/proc/self/mountinfo') ?? '') ? null : kind;
}

/** Local file systems by FUSE: NTFS, exFAT, encrypted folders. The kernel keeps their locks. */
const LOCAL_FUSE = /^fuse(?:blk|\.(?:ntfs-3g|exfat|gocryptfs|cryfs|encfs))$/;

/** Whether FUSE mounts a disk of this machine at `path`, by proc_pid_mountinfo(5). */
export function isLocalFuse(path: string, mountinfo: string): boolean {
  let [longest, type] = ['', ''];
  for (const line of mountinfo.split('\n')) {
    const [, , , , point = ''] = line.split(' ');
    const at = point.replace(/\\([0-7]{3})/g, (_, code: string) =>
      String.fromCharCode(parseInt(code, 8)),
    );
    const isAbove = at !== '' && `${path}/`.startsWith(at === '/' ? at : `${at}/`);
    if (!isAbove || at.length < longest.length) continue;
    [longest, type] = [at, line.split(' - ')[1]?.split(' ')[0] ?? ''];
  }
  return LOCAL_FUSE.test(type);
}

/**
 * Tries once. Returns null if somebody else holds the lock. Throws `busy` with the reason if a lock
 * wouldn't exclude every writer, and the system's own error if the lock file can't be opened.
 */
export async function tryLock(path: string): Promise<(() => void) | null> {
  const fd = fs.openSync(
    path,
    fs.constants.O_RDWR | fs.constants.O_CREAT | fs.constants.O_NOFOLLOW,
    FILE_MODE,
  );
  let held = false;
  try {
    refuseNetworkDrive(path);
    held = (await lockFd(fd, path)) && isSameFile(path, fd);
  } finally {
    if (!held) fs.closeSync(fd);
  }
  return held ? releaseOnce(fd) : null;
}

/** Closing the only descriptor of the open file description releases the lock. */
function releaseOnce(fd: number): () => void {
  let open = true;
  return () => {
    if (open) fs.closeSync(fd);
    open = false;
  };
}

const READ_HERE =
  'reading works from here; write in a copy on a disk of this machine (wn clone), and take changes ' +
  'along as files: wn bundle, wn unbundle';

/** Throws `busy` if `path` is on a network drive, where locks may not exclude other machines. */
export function refuseNetworkDrive(path: string): void {
  const kind = networkFileSystemName(fs.realpathSync.native(path), fs.statfsSync(path).type);
  if (kind === null) return;
  throw new WnError(
    'busy',
    `can’t write here: locks on a network drive (${kind}) are not reliable`,
    {
      hint: READ_HERE,
      details: { reason: 'network_file_system', fileSystem: kind },
    },
  );
}

function noLocksError(path: string, error: unknown): WnError {
  return new WnError('busy', `can’t write here: this file system has no locks for '${path}'`, {
    hint: READ_HERE,
    details: { reason: 'no_locks', errno: errnoOf(error) },
    cause: error,
  });
}

/** Whether `error` says that the file system has no reliable locks, so `wn` may only read. */
export function isNoLocksError(error: unknown): boolean {
  const reason = error instanceof WnError ? error.details['reason'] : undefined;
  return reason === 'network_file_system' || reason === 'no_locks';
}

/**
 * The byte range that `BlockingFileLock` locks. macOS has only flock(2), which locks the whole file
 * (length 0). On Windows nobody else can read a locked byte, so there the range lies beyond any
 * content of the file.
 */
const TURN_RANGE: readonly [offset: number, length: number] =
  process.platform === 'win32' ? [Number.MAX_SAFE_INTEGER - 1, 1] : [0, 0];
const TURN_RETRY_MS = 5;

/**
 * An exclusive lock on a file, shared between processes and held for one call of `withLock`.
 * Waiting blocks the thread, so the work must be short. Throws `busy` if the file system has no
 * locks.
 */
export class BlockingFileLock {
  private constructor(
    private readonly path: string,
    private readonly fd: number,
    private readonly extensions: Native,
  ) {}

  /** The file must exist and be writable. */
  static async of(path: string): Promise<BlockingFileLock> {
    const extensions = await loadNative();
    return new BlockingFileLock(path, fs.openSync(path, 'r+'), extensions);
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
    const isFree = this.retryInterrupted(() => extensions.tryLock(fd, ...TURN_RANGE));
    if (isFree) extensions.unlock(fd, ...TURN_RANGE);
    return isFree;
  }

  withLock<T>(work: () => T): T {
    const { fd, extensions } = this;
    this.retryInterrupted(() => extensions.waitForLockSync(fd, ...TURN_RANGE));
    try {
      return work();
    } finally {
      extensions.unlock(fd, ...TURN_RANGE);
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

type Native = (typeof import('fs-native-extensions'))['default'];

/** Loaded with the first lock. */
let native: Promise<typeof import('fs-native-extensions')> | undefined;

async function loadNative(): Promise<Native> {
  return (await (native ??= import('fs-native-extensions'))).default;
}

async function lockFd(fd: number, path: string): Promise<boolean> {
  const extensions = await loadNative();
  try {
    return extensions.tryLock(fd);
  } catch (error) {
    throw noLocksError(path, error);
  }
}

/** False if somebody put another file in the lock's place between open and lock. */
function isSameFile(path: string, fd: number): boolean {
  const named = fs.lstatSync(path, { throwIfNoEntry: false });
  const held = fs.fstatSync(fd);
  return named !== undefined && named.ino === held.ino && named.dev === held.dev;
}
