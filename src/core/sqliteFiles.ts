/**
 * Recognises SQLite's files (https://sqlite.org/fileformat.html). Beside a database `NAME`, SQLite
 * keeps side files such as `NAME-wal`. They fit only the database on this device. A side file that
 * came from another device, or was deleted for one, would cost committed rows.
 */
import { bufferOf } from './bytes.js';

/** The first bytes of a file, at least `SQLITE_HEAD_BYTES` if it has them. Null without a file. */
export type HeadReader = (path: string) => Uint8Array | null;

export const SQLITE_HEAD_BYTES = 16;

const SIDE_FILE_ENDING = /(?<=[^/])-(?:wal|shm|journal|mj[0-9A-F]{9})$/;
const DATABASE_ENDING = /\.(?:db3?|s3db|sqlite3?|sqlitedb)$/i;
/** The magic numbers of the write-ahead log and the rollback journal. */
const SIDE_FILE_START = /^(?:377f068[23]|d9d505f920a163d7)/;

/** A database consists of pages of 512 bytes or a multiple. This spares most files a closer look. */
export function mayBeDatabaseSize(bytes: number): boolean {
  return bytes % 512 === 0;
}

export function hasSqliteHeader(head: Uint8Array | null): boolean {
  return (
    head !== null && bufferOf(head).toString('latin1', 0, SQLITE_HEAD_BYTES) === 'SQLite format 3\0'
  );
}

/** Whether these bytes begin a write-ahead log, or a rollback journal that is in force. */
export function hasLogHeader(head: Uint8Array | null): boolean {
  return head !== null && SIDE_FILE_START.test(bufferOf(head).toString('hex', 0, 8));
}

/** The database to which `path` belongs if it is a side file. Null if its name rules that out. */
export function databasePathOf(path: string): string | null {
  const ending = SIDE_FILE_ENDING.exec(path);
  return ending && path.slice(0, ending.index);
}

/**
 * The name alone isn't enough, because `travel-journal` may be a note. Neither is the database's
 * header, which an encrypted database lacks, and a new one until its first commit.
 */
export function isSqliteSideFile(path: string, readHead: HeadReader): boolean {
  const database = databasePathOf(path);
  if (database === null) return false;
  if (DATABASE_ENDING.test(database) || hasSqliteHeader(readHead(database))) return true;
  const log = readHead(path.endsWith('-shm') ? `${database}-wal` : path);
  if (log === null) return false;
  const start = bufferOf(log).toString('hex', 0, 8);
  // A journal starts with zeros until SQLite has synced it.
  return hasLogHeader(log) || (/^0*$/.test(start) && readHead(database) !== null);
}
