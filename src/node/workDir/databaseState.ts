/**
 * Reads from SQLite's side files whether a database's own file is whole. The offsets are those of
 * https://sqlite.org/fileformat.html and https://sqlite.org/walformat.html. Paths are absolute.
 */
import * as fs from 'node:fs';
import { endianness } from 'node:os';
import { bufferOf } from '../../core/bytes.js';
import {
  hasLogHeader,
  hasSqliteHeader,
  isSqliteSideFile,
  mayBeDatabaseSize,
  SQLITE_HEAD_BYTES,
  type HeadReader,
} from '../../core/sqliteFiles.js';
import { loadedNativeCalls } from '../disk/nativeCalls.js';
import { readBytes, withOpenFile } from '../disk/readFile.js';
import { lstatIfExists, withRegularFile } from './workFile.js';

const LOG = { headerBytes: 32, pageSizeAt: 8, saltAt: 16 };
const FRAME = { headerBytes: 24, saltAt: 8 };
const INDEX = { headerBytes: 100, framesAt: 16, saltAt: 32, copiedFramesAt: 96 };
const SALT_BYTES = 8;
const JOURNAL_FIRST_BYTE = 0xd9;

function readPart(path: string, offset: number, length: number): Buffer | null {
  return withRegularFile(path, (fd) => bufferOf(readBytes(fd, offset, length)));
}

const readHead: HeadReader = (path) => readPart(path, 0, SQLITE_HEAD_BYTES);

/** Null if there is none, also because the name would be too long. */
export function statOfCompanion(path: string): fs.Stats | null {
  return fs.existsSync(path) ? (lstatIfExists(path) ?? null) : null;
}

function sideFiles(path: string, ...endings: readonly string[]): readonly string[] {
  return endings
    .map((ending) => path + ending)
    .filter((side) => statOfCompanion(side) !== null && isSqliteSideFile(side, readHead));
}

/** An encrypted database counts only while it has a side file. */
export function isDatabase(path: string, { size }: fs.Stats): boolean {
  if (!mayBeDatabaseSize(size)) return false;
  return hasSqliteHeader(readHead(path)) || sideFiles(path, '-wal', '-journal').length > 0;
}

/** The side file without which the database lacks rows, or has half a transaction. Null if none. */
export function neededSideFile(path: string): string | null {
  // SQLite writes a journal's first byte before it changes the database, and clears it afterwards.
  const journal = sideFiles(path, '-journal').find(
    (side) => readHead(side)?.[0] === JOURNAL_FIRST_BYTE,
  );
  return journal ?? sideFiles(path, '-wal').find(() => !isLogCopied(path)) ?? null;
}

interface DatabaseLog {
  readonly file: string;
  readonly stat: fs.Stats;
  /** Whether SQLite would copy pages from the log into any database at that path. */
  readonly hasPages: boolean;
}

/** Pages count even after a checkpoint, which has copied them only into the log's own database. */
export function logsOf(path: string): readonly DatabaseLog[] {
  return sideFiles(path, '-wal', '-journal').flatMap((file) => {
    const stat = lstatIfExists(file);
    if (stat === undefined) return [];
    return { file, stat, hasPages: stat.size > LOG.headerBytes && hasLogHeader(readHead(file)) };
  });
}

/** Whether a checkpoint has copied the whole write-ahead log. Some programs keep such a log. */
function isLogCopied(path: string): boolean {
  const log = readPart(`${path}-wal`, 0, LOG.headerBytes + 1);
  if (log === null || log.length <= LOG.headerBytes) return true;
  const index = readPart(`${path}-shm`, 0, INDEX.headerBytes);
  if (index?.length !== INDEX.headerBytes) return false;
  const salt = log.subarray(LOG.saltAt, LOG.saltAt + SALT_BYTES);
  const numberAt = (at: number): number => index[`readUInt32${endianness()}`](at);
  const frames = numberAt(INDEX.framesAt);
  const isItsIndex = salt.equals(index.subarray(INDEX.saltAt, INDEX.saltAt + SALT_BYTES));
  if (!isItsIndex || numberAt(INDEX.copiedFramesAt) !== frames) return false;
  // The index is never synced, so after a power cut the log may have more frames than it says.
  const end = LOG.headerBytes + frames * (FRAME.headerBytes + log.readUInt32BE(LOG.pageSizeAt));
  return readPart(`${path}-wal`, end + FRAME.saltAt, SALT_BYTES)?.equals(salt) !== true;
}

/**
 * Removes side files that the database doesn't need, because SQLite would apply a log to the next file
 * at this path. False if one is needed, or if a program holds a lock, even from outside our container.
 */
export function removeStaleSideFiles(path: string): boolean {
  const sides = sideFiles(path, '-wal', '-shm', '-journal');
  const stat = sides.length === 0 ? undefined : lstatIfExists(path);
  if (stat?.isFile() !== true || !isDatabase(path, stat)) return true;
  return withOpenFile(path, 'r+', (fd) => {
    if (loadedNativeCalls()?.tryLock(fd) !== true || neededSideFile(path) !== null) return false;
    for (const side of sides) fs.rmSync(side, { force: true });
    return true;
  });
}
