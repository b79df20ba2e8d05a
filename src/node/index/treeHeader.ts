/**
 * The first bytes of the index's file, and the only ones that are overwritten.
 *
 *   header = CRC-32 of the rest (4) ‖ "wn/tree/2" ‖ JSON, padded with spaces
 */
import * as fs from 'node:fs';
import { crc32 } from 'node:zlib';
import type { Pointer } from './treeNode.js';

export const TREE_HEADER_BYTES = 256;
const MAGIC = 'wn/tree/2';
const CHECKSUM_BYTES = 4;
/** A read that overlaps another process's write can get parts of two headers. */
const READ_TRIES_MAX = 50_000;

export interface TreeHeader {
  /** Stays the same when the file is compacted, and changes when the index is built again. */
  readonly id: string;
  /** The number of writes under this id. */
  readonly writes: number;
  readonly root: Pointer | null;
  /** Any bytes from here on are from a write that failed or was killed. */
  readonly end: number;
  /** The CRC-32 of all bytes between the header and `end`. */
  readonly checksum: number;
  /** How many of those bytes the root leads to. */
  readonly liveBytes: number;
}

/** Null if the header is damaged, or if the file has another format. */
export function readTreeHeader(fd: number): TreeHeader | null {
  const bytes = Buffer.allocUnsafe(TREE_HEADER_BYTES);
  for (let tries = 0; tries < READ_TRIES_MAX; tries++) {
    if (fs.readSync(fd, bytes, 0, bytes.length, 0) < bytes.length) return null;
    const header = decodeTreeHeader(bytes);
    if (header !== null || !bytes.toString('latin1').startsWith(MAGIC, CHECKSUM_BYTES))
      return header;
  }
  return null;
}

export function writeTreeHeader(fd: number, header: TreeHeader): void {
  fs.writeSync(fd, encodeTreeHeader(header), 0, TREE_HEADER_BYTES, 0);
}

/** A server reads the header for each message, to notice the writes of other processes. */
let last:
  | { readonly checksum: number; readonly text: string; readonly header: TreeHeader }
  | undefined;

export function decodeTreeHeader(bytes: Buffer): TreeHeader | null {
  const [checksum, text] = [bytes.readUInt32LE(), bytes.toString('latin1', CHECKSUM_BYTES)];
  if (last?.checksum === checksum && last.text === text) return last.header;
  if (!text.startsWith(MAGIC) || checksum !== crc32(text)) return null;
  last = { checksum, text, header: JSON.parse(text.slice(MAGIC.length)) as TreeHeader };
  return last.header;
}

export function encodeTreeHeader(header: TreeHeader): Buffer {
  const bytes = Buffer.allocUnsafe(TREE_HEADER_BYTES).fill(' ');
  bytes.write(MAGIC + JSON.stringify(header), CHECKSUM_BYTES);
  bytes.writeUInt32LE(crc32(bytes.subarray(CHECKSUM_BYTES)));
  return bytes;
}

/** Makes all processes see that the file is damaged, whichever part of it they read. */
export function eraseTreeHeader(fd: number): void {
  fs.writeSync(fd, Buffer.alloc(TREE_HEADER_BYTES), 0, TREE_HEADER_BYTES, 0);
}
