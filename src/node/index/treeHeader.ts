/**
 * The first bytes of a `TreeMap`'s file, and the only ones that are overwritten.
 *
 *   header = CRC-32 of the rest (4) ‖ "wn/tree/1" ‖ JSON, padded with spaces
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { crc32 } from 'node:zlib';
import { ignoringSystemErrors } from '../disk/faults.js';
import { withOpenFile } from '../disk/readFile.js';
import type { Extent } from './appendOnlyTree.js';
import { damagedIndexError } from './mapFile.js';

export const TREE_HEADER_BYTES = 256;
const MAGIC = 'wn/tree/1';
const CHECKSUM_BYTES = 4;
/** A read that overlaps another process's write can get parts of two headers. */
const READ_TRIES_MAX = 50_000;

/** Tells a process that has an older file open whether this one continues it. */
export interface TreeOrigin {
  /** Stays the same when the file is compacted. */
  readonly id: string;
  /** The inode of the file of LMDB that was converted. */
  readonly lmdbInode: string | null;
}

export interface TreeHeader {
  readonly origin: TreeOrigin;
  readonly root: Extent | null;
  /** Any bytes from here on are from a write that failed or was killed. */
  readonly end: number;
  /** The file's size when it had no outdated nodes and values. */
  readonly compactBytes: number;
}

export function newTreeOrigin(lmdbInode: string | null): TreeOrigin {
  return { id: randomUUID(), lmdbInode };
}

/** Null for a file of another format. Throws `damage`. */
export function readTreeHeader(fd: number): TreeHeader | null {
  const bytes = Buffer.alloc(TREE_HEADER_BYTES);
  for (let tries = 0; tries < READ_TRIES_MAX; tries++) {
    fs.readSync(fd, bytes, 0, bytes.length, 0);
    const text = bytes.toString('latin1', CHECKSUM_BYTES);
    if (!text.startsWith(MAGIC)) return null;
    if (bytes.readUInt32LE() === crc32(text))
      return JSON.parse(text.slice(MAGIC.length)) as TreeHeader;
  }
  throw damagedIndexError();
}

export function writeTreeHeader(fd: number, { root, ...rest }: TreeHeader): void {
  const header = { ...rest, root: root && { offset: root.offset, length: root.length } };
  const bytes = Buffer.alloc(TREE_HEADER_BYTES, ' ');
  bytes.write(MAGIC + JSON.stringify(header), CHECKSUM_BYTES);
  bytes.writeUInt32LE(crc32(bytes.subarray(CHECKSUM_BYTES)));
  fs.writeSync(fd, bytes, 0, bytes.length, 0);
}

/** Undefined if the file is missing, or has another format. */
export function treeOriginOf(file: string): TreeOrigin | undefined {
  return ignoringSystemErrors(() => withOpenFile(file, 'r', readTreeHeader))?.origin;
}

/** For a restored copy. It lacks the newest writes, so no running process may go on with it. */
export function resetTreeOrigin(file: string): void {
  withOpenFile(file, 'r+', (fd) => {
    const header = readTreeHeader(fd);
    if (header !== null) writeTreeHeader(fd, { ...header, origin: newTreeOrigin(null) });
  });
}
