/**
 * Writes that survive a power cut, by absolute path: whole writes, synced folders, files that
 * appear whole or not at all. A failed sync throws an error of its own (`FsyncError`), because
 * afterwards nobody knows what the disk holds. The page may be marked clean though it was never
 * written (LSFMM 2018, "PostgreSQL's fsync() surprise").
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { isOutOfDescriptors } from '../../core/errors.js';
import { errnoOf, ignoringSystemErrors } from './faults.js';
import { retryWhileHeld, retryWhileHeldSync } from './heldFiles.js';
import { withOpenFile } from './readFile.js';
import { SYSTEM } from '../system/current.js';

/** Prefix of temporary files, which a crash may leave half-written. */
export const TEMP_PREFIX = '.wn-tmp-';

export const FILE_MODE = 0o600;
export const FOLDER_MODE = 0o700;

export class FsyncError extends Error {
  /** The system's code, so that `toFileError` can say what is wrong with the disk. */
  readonly code: string | undefined;

  constructor(cause: unknown) {
    super('a sync failed', { cause });
    this.name = 'SyncFailed';
    this.code = errnoOf(cause);
  }
}

// Promisified once, since a call of `promisify` costs as much as a small write.
// The syncs look `fs` up at each call, so that a test of power cuts sees them.
const fdatasync = promisify((fd: number, done: fs.NoParamCallback) => fs.fdatasync(fd, done));
const fsync = promisify((fd: number, done: fs.NoParamCallback) => fs.fsync(fd, done));
const open = promisify(fs.open);

const failSync = (error: unknown): never => {
  throw new FsyncError(error);
};

/** Resolves when a file's content and length are on disk. */
export function fsyncData(fd: number): Promise<void> {
  return fdatasync(fd).catch(failSync);
}

/** Answers of network drives and of the shared folders of virtual machines that lack the call. */
const NO_FSYNC = new Set([
  'EBADF',
  'EINVAL',
  'EISDIR',
  'ENOSYS',
  'ENOTSUP',
  'ENOTTY',
  'EOPNOTSUPP',
]);

/** True if the disk doesn't offer this fsync. Unlike a failed fsync, that has lost no write. */
export function isFsyncUnsupported(error: unknown): boolean {
  return NO_FSYNC.has(errnoOf(error) ?? '');
}

/** A drop box takes files, but doesn't let this user open the folder itself. */
function cannotSyncFolder(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  return isFsyncUnsupported(error) || (code === 'EACCES' && syscall === 'open');
}

/** Fsyncs a folder, so that its entries survive a power cut. Windows can't and needn't do this. */
export async function fsyncFolder(folder: string): Promise<void> {
  await beginFolderFsync(folder);
}

/**
 * Without a free file descriptor, throws the system's error at once. No fsync has failed then, so a
 * caller that hasn't written yet can simply stop.
 */
export function beginFolderFsync(folder: string): Promise<void> {
  if (!SYSTEM.files.syncsFolders) return Promise.resolve();
  const fail = (error: unknown): void => void (cannotSyncFolder(error) || failSync(error));
  try {
    const fd = fs.openSync(folder, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY);
    return fsync(fd)
      .finally(() => fs.closeSync(fd))
      .catch(fail);
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return Promise.resolve(error).then(fail);
  }
}

/** For an fsync that is kept: if its first caller stops early, the next one gets its failure. */
export function awaitedLater<T>(synced: Promise<T>): Promise<T> {
  synced.catch(() => undefined);
  return synced;
}

/** Fsyncs a folder synchronously. Throws the system's own error, not `FsyncError`. */
export function fsyncFolderSync(folder: string): void {
  if (!SYSTEM.files.syncsFolders) return;
  try {
    withOpenFile(folder, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY, fs.fsyncSync);
  } catch (error) {
    if (!cannotSyncFolder(error)) throw error;
  }
}

/** Writes all of `bytes` at the file's position: a write may take less than it was given. */
export function writeFully(fd: number, bytes: Uint8Array): void {
  for (let done = 0; done < bytes.byteLength;) {
    done += fs.writeSync(fd, bytes, done, bytes.byteLength - done);
  }
}

/** A shorter write takes less time than a trip through the thread pool. */
const BACKGROUND_WRITE_BYTES_MIN = 1024 * 1024;

/** Like `writeFully` for each piece, on the thread pool. */
async function writeInBackground(fd: number, pieces: readonly Uint8Array[]): Promise<void> {
  let written = await new Promise<number>((resolve, reject) => {
    fs.writev(fd, pieces, (error, count) => (error === null ? resolve(count) : reject(error)));
  });
  // A write stops early on a full disk, and only the next one says so.
  for (const piece of pieces) {
    writeFully(fd, piece.subarray(written));
    written = Math.max(0, written - piece.byteLength);
  }
}

/** Makes one folder; false if something of that name is there. */
export function makeFolder(folder: string, mode = FOLDER_MODE): boolean {
  try {
    fs.mkdirSync(folder, { mode });
    return true;
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return false;
    throw error;
  }
}

export async function makeFolderDurably(folder: string): Promise<boolean> {
  if (!makeFolder(folder)) return false;
  await fsyncFolder(dirname(folder));
  return true;
}

/**
 * Makes a folder and the missing ones above it, all or none. Returns the new ones, innermost first.
 * Node's own `mkdir -p` hides why it failed, and never ends in /proc.
 */
export function ensureFolder(folder: string, mode = FOLDER_MODE): readonly string[] {
  try {
    return makeFolder(folder, mode) ? [folder] : [];
  } catch (error) {
    if (errnoOf(error) !== 'ENOENT' || dirname(folder) === folder) throw error;
  }
  const above = ensureFolder(dirname(folder), mode);
  try {
    return makeFolder(folder, mode) ? [folder, ...above] : above;
  } catch (error) {
    removeEmptyFolders(above);
    throw error;
  }
}

/** Like `ensureFolder`, for files that must last: a power cut would take them with a new folder. */
export function ensureFolderDurably(folder: string, mode = FOLDER_MODE): readonly string[] {
  const made = ensureFolder(folder, mode);
  for (const each of made) fsyncFolderSync(dirname(each));
  return made;
}

/** Removes the given folders in order, and stops at the first that can't be removed. */
export function removeEmptyFolders(folders: readonly string[]): void {
  ignoringSystemErrors(() => folders.forEach((folder) => fs.rmdirSync(folder)));
}

/** Writes content under a temporary name beside `path`, and syncs it if it is `lasting`. */
async function writeTemp(
  path: string,
  pieces: readonly Uint8Array[],
  lasting: boolean,
): Promise<string> {
  const temp = `${dirname(path)}/${TEMP_PREFIX}${randomBytes(8).toString('hex')}`;
  // Opens asynchronously: creating a file can block while another file is being fsynced.
  const fd = await open(temp, 'wx', FILE_MODE);
  try {
    const size = pieces.reduce((sum, piece) => sum + piece.byteLength, 0);
    if (size >= BACKGROUND_WRITE_BYTES_MIN) await writeInBackground(fd, pieces);
    else for (const piece of pieces) writeFully(fd, piece);
    if (lasting) await fsync(fd).catch(failSync);
  } catch (error) {
    fs.rmSync(temp, { force: true });
    throw error;
  } finally {
    fs.closeSync(fd);
  }
  return temp;
}

/** Each sweep can take a writer's temporary file only once. */
const TEMP_WRITES_MAX = 5;

/**
 * Writes a temporary file, which `install` gives its name. A sweep in another process can't tell that
 * file from one that a kill has left, so this writes it again if it is gone.
 */
async function throughTemp<T>(
  write: () => Promise<string>,
  install: (temp: string) => T | Promise<T>,
): Promise<T> {
  for (let writes = 1; ; writes++) {
    const temp = await write();
    try {
      return await install(temp);
    } catch (error) {
      fs.rmSync(temp, { force: true });
      if (errnoOf(error) !== 'ENOENT' || writes === TEMP_WRITES_MAX) throw error;
    }
  }
}

/**
 * Replaces or creates a file. After a crash, it holds the old or the new content whole. Without
 * `lasting`, it may hold anything after a power cut.
 */
export async function replaceFileAtomically(
  path: string,
  bytes: Uint8Array | readonly Uint8Array[],
  lasting = true,
): Promise<void> {
  const pieces = bytes instanceof Uint8Array ? [bytes] : bytes;
  await throughTemp(
    () => writeTemp(path, pieces, lasting),
    (temp) => retryWhileHeld(() => fs.renameSync(temp, path)),
  );
  if (lasting) await fsyncFolder(dirname(path));
}

/** Makes a file whole or not at all; false, and nothing changed, if `path` exists. */
export async function createFileIfAbsent(path: string, bytes: Uint8Array): Promise<boolean> {
  if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) return false;
  const write = (): Promise<string> => writeTemp(path, [bytes], true);
  const isMade = await throughTemp(write, (temp) => {
    const isLinked = linkOrRename(temp, path);
    fs.rmSync(temp, { force: true });
    return isLinked;
  });
  if (!isMade) return false;
  await fsyncFolder(dirname(path));
  return true;
}

/** Windows answers EISDIR on FAT and exFAT. */
const NO_HARD_LINKS = new Set([
  'EISDIR',
  'EINVAL',
  'EPERM',
  'EACCES',
  'ENOTSUP',
  'EOPNOTSUPP',
  'ENOSYS',
  'EMLINK',
]);

/**
 * Gives a finished temporary file its name unless the name is taken. link(2) decides atomically.
 * Without hard links (FAT, Android), this checks the name and then renames, which is exclusive only
 * among holders of the repository's lock.
 */
export function linkOrRename(temp: string, path: string): boolean {
  try {
    fs.linkSync(temp, path);
    return true;
  } catch (error) {
    const errno = errnoOf(error);
    if (errno === 'EEXIST') return false;
    if (errno === undefined || !NO_HARD_LINKS.has(errno)) throw error;
  }
  if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) return false;
  retryWhileHeldSync(() => fs.renameSync(temp, path));
  return true;
}
