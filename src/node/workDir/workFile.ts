/**
 * Single steps on one file of the working directory, by absolute path and without ever following a
 * symlink. Errors are the system's; `workDir.ts` adds the path.
 */
import * as fs from 'node:fs';
import { basename, dirname } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { crc32c } from '../../core/encoding/crc32c.js';
import type { Ownership } from '../../core/modePorts.js';
import type { WriteOptions } from '../../core/ports.js';
import {
  ensureFolderDurably,
  FILE_MODE,
  fsyncFolderSync,
  TEMP_PREFIX,
  writeFully,
} from '../disk/durable.js';
import { GROUP_AND_OTHERS } from '../disk/entries.js';
import { retryWhileHeldSync } from '../disk/heldFiles.js';
import { errnoOf, ignoringSystemErrors, isMissingFileError } from '../disk/faults.js';
import { withOpenFile } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';
import { REPOSITORY_NAMES } from '../../core/innerRepository.js';
import { pathInside, realPathOf } from '../disk/nativePaths.js';
import { giveBack, modeToGiveBack } from './ownership.js';
import { copyLocalAttributes } from './localAttributes.js';

const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = fs.constants;
const PERMISSION_BITS = 0o777;
const READ_BITS = 0o444;
const RUN_BITS = 0o111;

/** Identifies a file or folder on this machine. */
export interface InodeIdentity {
  readonly dev: number;
  readonly ino: number;
}

export function hasSameInode(a: InodeIdentity | undefined, b: InodeIdentity | undefined): boolean {
  return a !== undefined && b !== undefined && a.ino === b.ino && a.dev === b.dev;
}

export function lstatIfExists(path: string): fs.Stats | undefined {
  try {
    return fs.lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if (isMissingFileError(error)) return undefined;
    throw error;
  }
}

/** A descriptor for reading a regular file; null for anything else. A pipe doesn't block. */
export function openRegularFile(path: string): { fd: number; size: number } | null {
  // Windows lacks that flag, and would follow a link.
  if (O_NOFOLLOW === undefined && lstatIfExists(path)?.isFile() !== true) return null;
  let fd: number;
  try {
    fd = fs.openSync(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  } catch (error) {
    const errno = errnoOf(error);
    if (isMissingFileError(error) || errno === 'ELOOP' || errno === 'ENXIO') return null;
    throw error;
  }
  const stat = fs.fstatSync(fd);
  if (stat.isFile()) return { fd, size: stat.size };
  fs.closeSync(fd);
  return null;
}

/** Calls `use` with the open file, and closes it. Null if there is no regular file at `path`. */
export function withRegularFile<T>(path: string, use: (fd: number, size: number) => T): T | null {
  const file = openRegularFile(path);
  if (file === null) return null;
  try {
    return use(file.fd, file.size);
  } finally {
    fs.closeSync(file.fd);
  }
}

/** The target as the file system stores it; null if `path` is no symlink. */
export function readLinkBytes(path: string): Buffer | null {
  try {
    return fs.readlinkSync(path, { encoding: 'buffer' });
  } catch (error) {
    if (isMissingFileError(error) || errnoOf(error) === 'EINVAL') return null;
    throw error;
  }
}

/** Whether a link leads to a place below `root` in the end, and not into a repository's folder. */
export function leadsInto(root: string, link: string): boolean {
  const path = pathInside(realPathOf(root), realPathOf(link));
  return path?.split('/').every((name) => !REPOSITORY_NAMES.includes(name)) === true;
}

/** New content under a temporary name, open until `fsyncAndClose` or `fsyncAndCloseSync`. */
export interface OpenTempFile {
  readonly path: string;
  readonly fd: number;
  bytes: number;
  /** The fsyncs that run in the background. */
  syncsAhead?: number;
}

/**
 * Depends on the target's name, because some files are written without the writer's lock, such as
 * `WN-CONFLICTS.md`. With one temporary name, a file could get the other writer's content.
 */
export function tempPathOf(target: string, use: string): string {
  return `${dirname(target)}/${TEMP_PREFIX}${use}-${crc32c(utf8(basename(target))).toString(36)}`;
}

/**
 * Writes new content beside `target`, without syncing it. Rights and tags are those of the file
 * at `former`, or else those that the path last had, or of a new file. `slot` tells apart files written
 * at the same time; the leftover of the same write is replaced.
 */
export function writeTemp(
  target: string,
  slot: number,
  pieces: Iterable<Uint8Array>,
  former: string | null,
  options: WriteOptions,
  lastOwnership?: Ownership,
): OpenTempFile {
  const there = former === null ? undefined : lstatIfExists(former);
  const old = there?.isFile() === true ? there : null;
  const { executable = old !== null && (old.mode & RUN_BITS) !== 0, isPrivate = false } = options;
  const path = tempPathOf(target, `write-${slot}`);
  // Others must not be able to open the file before it has the old one's permissions.
  const fd = openNew(
    path,
    newFileMode(isPrivate || (old ?? lastOwnership) !== undefined, executable),
  );
  const temp = { path, fd, bytes: 0 };
  try {
    for (const piece of pieces) appendToTemp(temp, piece);
    if (old === null && lastOwnership !== undefined) {
      const mode = modeToGiveBack(lastOwnership, isPrivate) & PERMISSION_BITS;
      const isAlike = ((mode & fs.constants.S_IXUSR) !== 0) === executable;
      giveBack(fd, lastOwnership, isAlike ? mode : withRunBits(mode, executable));
    }
    if (former === null || old === null) return temp;
    // The access list of an open file would open the new one, too.
    if (isPrivate && (old.mode & GROUP_AND_OTHERS) !== 0) return temp;
    copyLocalAttributes(former, old, fd, withRunBits(old.mode, executable));
    return temp;
  } catch (error) {
    discardTemp(temp);
    throw error;
  }
}

export function newFileMode(isPrivate: boolean, executable: boolean): number {
  return withRunBits(isPrivate ? FILE_MODE : 0o666, executable);
}

function appendToTemp(temp: OpenTempFile, piece: Uint8Array): void {
  writeFully(temp.fd, piece);
  noteAppended(temp, piece.byteLength);
}

export function noteAppended(temp: OpenTempFile, length: number): void {
  const stretchesOf = (bytes: number): number => Math.floor(bytes / SYNC_AHEAD_BYTES);
  const before = stretchesOf(temp.bytes);
  temp.bytes += length;
  const now = stretchesOf(temp.bytes);
  // A synchronous caller never sees an fsync end. So each doubling of the file starts one anyway.
  if (now !== before && (!temp.syncsAhead || Math.clz32(now) !== Math.clz32(before)))
    syncAhead(temp);
}

export function discardTemp({ path, fd }: OpenTempFile): void {
  fs.closeSync(fd);
  fs.rmSync(path, { force: true });
}

/** Node passes a time as a float of seconds, which may fall just short of its millisecond. */
const HALF_MICROSECOND = 5e-7;

/**
 * Sets the modification time, but not to one with which the file could pass for `old`. Many programs
 * compare whole seconds, and FAT keeps only even ones, so this checks what the disk has kept.
 */
export function setModifiedTime(
  { fd, bytes }: OpenTempFile,
  ms: number,
  old: fs.Stats | null,
): void {
  const secondOf = (timeMs: number): number => Math.floor(timeMs / 1_000);
  // Some network drives let nobody set times. The file then has the time of the sync.
  ignoringSystemErrors(() => {
    for (const laterMs of [0, 1_000, 2_000]) {
      const seconds = (ms + laterMs) / 1_000 + HALF_MICROSECOND;
      fs.futimesSync(fd, seconds, seconds);
      if (old === null) return;
      const { mtimeMs } = fs.fstatSync(fd);
      if (secondOf(mtimeMs) !== secondOf(old.mtimeMs)) return;
      if (bytes !== old.size && mtimeMs >= old.mtimeMs + 1) return;
    }
  });
}

/** Puts content and rights on disk, and closes the file. Returns the error, if there was one. */
export function fsyncAndCloseSync({ fd }: OpenTempFile): Error | null {
  try {
    fs.fsyncSync(fd);
  } catch (error) {
    return closed(fd) ?? (error as Error);
  }
  return closed(fd);
}

/** Like `fsyncAndCloseSync`, but runs the fsync on the thread pool. */
export function fsyncAndClose(temp: OpenTempFile | undefined): Promise<Error | null> {
  if (temp === undefined) return Promise.resolve(null);
  return new Promise((resolve) => {
    fs.fsync(temp.fd, (error) => resolve(closed(temp.fd) ?? error));
  });
}

/**
 * Closes a file and returns the error, if any. Some file systems report failed writes only here.
 */
function closed(fd: number): Error | null {
  try {
    fs.closeSync(fd);
    return null;
  } catch (error) {
    return error as Error;
  }
}

/** A large file is synced in stretches of this size, while the rest is written. */
const SYNC_AHEAD_BYTES = 16 * 1024 * 1024;

/**
 * Starts an fsync in the background, so that the final fsync has less to do. It uses its own
 * descriptor: the system reports a failure once per descriptor, and the final fsync must see it.
 */
function syncAhead(temp: OpenTempFile): void {
  try {
    const fd = fs.openSync(temp.path, 'r');
    temp.syncsAhead = (temp.syncsAhead ?? 0) + 1;
    fs.fdatasync(fd, () => {
      temp.syncsAhead = (temp.syncsAhead ?? 1) - 1;
      fs.close(fd, () => undefined);
    });
  } catch {
    // Too many files are open: the last sync takes longer.
  }
}

function openNew(path: string, mode: number): number {
  try {
    return fs.openSync(path, 'wx+', mode);
  } catch (error) {
    if (errnoOf(error) !== 'EEXIST') throw error;
  }
  fs.unlinkSync(path);
  return fs.openSync(path, 'wx+', mode);
}

/** Removes half-written files that a killed process left in a folder. */
export function removeLeftoverTempFiles(folder: string): null {
  for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
    const isOurs = entry.isFile() && entry.name.startsWith(TEMP_PREFIX);
    if (isOurs) fs.rmSync(`${folder}/${entry.name}`, { force: true });
  }
  return null;
}

/** False if there is no such regular file. */
export function setExecutable(path: string, executable: boolean): boolean {
  const isSet = withRegularFile(path, (fd) => {
    if (!SYSTEM.files.hasModes) return true;
    fs.fchmodSync(fd, withRunBits(fs.fstatSync(fd).mode, executable));
    fs.fsyncSync(fd);
    return true;
  });
  return isSet ?? false;
}

/** False if there is no such file or folder. */
export function setPrivate(path: string, isPrivate: boolean): boolean {
  const found = lstatIfExists(path);
  if (found?.isFile() !== true && found?.isDirectory() !== true) return false;
  if (!SYSTEM.files.hasModes) return true;
  withOpenFile(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, (fd) => {
    const mode = fs.fstatSync(fd).mode & ~fs.constants.S_IFMT;
    const likeOwner = ((mode >> 6) & 0o7) * 0o11;
    const next = isPrivate ? mode & ~GROUP_AND_OTHERS : mode | (likeOwner & ~process.umask());
    if (next === mode) return;
    fs.fchmodSync(fd, next);
    fs.fsyncSync(fd);
  });
  return true;
}

/** Returns `mode` with an execute bit for each read bit if `executable`, else with none. */
function withRunBits(mode: number, executable: boolean): number {
  const plain = mode & PERMISSION_BITS & ~RUN_BITS;
  return executable ? plain | ((mode & READ_BITS) >> 2) : plain;
}

/**
 * Gives a file a second name, durably, and makes that name's folder if needed. If no hard link can
 * be made (another file system, FAT), this copies the file.
 */
export function linkOrCopy(file: string, link: string): void {
  ensureFolderDurably(dirname(link));
  try {
    fs.linkSync(file, link);
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') throw error;
    copy(file, link);
  }
  fsyncFolderSync(dirname(link));
}

function copy(file: string, to: string): void {
  fs.copyFileSync(file, to, fs.constants.COPYFILE_EXCL);
  fs.chmodSync(to, FILE_MODE);
  withOpenFile(to, 'r+', fs.fsyncSync);
}

/**
 * Renames a file to a name that differs only in case or Unicode form. This takes two steps, as
 * rename(2) of a file onto itself may do nothing. The intermediate name isn't a temporary one, so
 * that the cleanup after a crash doesn't delete the file.
 */
export function renameToEquivalentName(from: string, to: string): void {
  const between = `${to}.renamed`;
  if (lstatIfExists(between) !== undefined) {
    throw Object.assign(new Error('taken'), { code: 'EEXIST' });
  }
  retryWhileHeldSync(() => fs.renameSync(from, between));
  retryWhileHeldSync(() => fs.renameSync(between, to));
}
