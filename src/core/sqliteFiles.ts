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

/**
 * A row has no separators, so its values run together like one word. The result takes a database piece
 * by piece, and returns its whole pages as Latin-1, with each long text on a line of its own.
 */
export function pagesWithValuesApart(head: Uint8Array): (piece: Buffer) => string {
  // 1 stands for 65,536.
  const pageBytes = Math.max(512, ((head[16] ?? 0) << 8) | ((head[17] ?? 0) << 16));
  const usableBytes = pageBytes - (head[20] ?? 0);
  let rest = Buffer.alloc(0);
  return (piece) => {
    const bytes = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    const end = bytes.length - (bytes.length % pageBytes);
    let [text, from] = ['', 0];
    const whole = bytes.toString('latin1', 0, end);
    for (let start = 0; start < end; start += pageBytes) {
      for (const edge of edgesOfLongTexts(bytes.subarray(start, start + usableBytes))) {
        text += `${whole.slice(from, start + edge)}\n`;
        from = start + edge;
      }
    }
    rest = Buffer.from(bytes.subarray(end));
    return text + whole.slice(from);
  };
}

/** The kinds of pages that have rows. */
const [INNER_INDEX, LEAF_INDEX, LEAF_TABLE] = [2, 10, 13];
const LONG_TEXT_BYTES = 16;

/** Sorted, and within the page, whatever its bytes are. */
function edgesOfLongTexts(page: Buffer): Uint32Array {
  const [kind] = page;
  const edges: number[] = [];
  if (kind !== INNER_INDEX && kind !== LEAF_INDEX && kind !== LEAF_TABLE) return new Uint32Array();
  let at = 0;
  const readNumber = (): number => {
    let value = 0;
    for (let count = 1; count < 9 && page[at]! >= 0x80; count++)
      value = value * 0x80 + page[at++]! - 0x80;
    return value * 0x80 + (page[at++] ?? 0);
  };
  const pointers = kind === INNER_INDEX ? 12 : 8;
  const pointersEnd = Math.min(pointers + 2 * page.readUInt16BE(3), page.length - 1);
  // Rows don't overlap, except in a damaged page.
  let unread = page.length;
  for (let pointer = pointers; pointer < pointersEnd; pointer += 2) {
    at = page.readUInt16BE(pointer) + (kind === INNER_INDEX ? 4 : 0);
    const rowBytes = bytesInPage(readNumber(), page.length, kind === LEAF_TABLE);
    if (kind === LEAF_TABLE) readNumber();
    const rowEnd = Math.min(at + rowBytes, page.length);
    const typesEnd = at + readNumber();
    for (let value = typesEnd; at < typesEnd && value < rowEnd && unread-- > 0;) {
      const type = readNumber();
      const length = type < 12 ? ([0, 1, 2, 3, 4, 6, 8, 8][type] ?? 0) : Math.floor(type / 2) - 6;
      if (length >= LONG_TEXT_BYTES) edges.push(value, Math.min(value + length, rowEnd));
      value += length;
    }
  }
  return Uint32Array.from(edges).sort();
}

/** The rest of a long row is in other pages. */
function bytesInPage(rowBytes: number, usableBytes: number, isTable: boolean): number {
  const share = (of255: number): number => Math.floor(((usableBytes - 12) * of255) / 255) - 23;
  const [least, most] = [share(32), isTable ? usableBytes - 35 : share(64)];
  if (rowBytes <= most) return rowBytes;
  const kept = least + ((rowBytes - least) % (usableBytes - 4));
  return kept <= most ? kept : least;
}
