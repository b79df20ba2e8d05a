/**
 * Reads a file of LMDB without the library, which can't open one where semaphores are forbidden. The
 * offsets are those of `MDB_meta`, `MDB_page` and `MDB_node` in the pinned version, on 64-bit
 * little-endian machines.
 */
import * as fs from 'node:fs';
import { withOpenFile } from '../disk/readFile.js';
import { damagedIndexError, readIndexBytes, type MapPair } from './mapFile.js';

const MAGIC = 0xbeef_c0de;
const META = { magic: 24, pageBytes: 48, pairs: 128, root: 136, transaction: 152, end: 160 };
const PAGE = { flags: 18, pointerBytes: 20, content: 24 };
const NODE = { flags: 4, keyBytes: 6, key: 8 };
const [BRANCH_PAGE, LEAF_PAGE] = [1, 2];
/** The flag of a node that has a page's number in place of its value. */
const LARGE_VALUE = 1;
const DEPTH_MAX = 32;

/**
 * Checks that the file has LMDB's two meta pages, or is empty. LMDB would follow garbage in their
 * place, and crash the process at every start.
 */
export function isLmdbFile(file: string): boolean {
  return withOpenFile(file, 'r', (fd) => newestMeta(fd) !== null || fs.fstatSync(fd).size === 0);
}

/** All pairs, in order. The caller holds the file's lock, because writers reuse pages. */
export function* lmdbPairs(fd: number): Generator<MapPair> {
  const meta = newestMeta(fd);
  if (meta === null || numberAt(meta, META.pairs) === 0) return;
  let count = 0;
  const pageBytes = meta.readUInt32LE(META.pageBytes);
  for (const pair of pairsBelow(fd, pageBytes, numberAt(meta, META.root), 0)) {
    count += 1;
    yield pair;
  }
  if (count !== numberAt(meta, META.pairs)) throw damagedIndexError();
}

function newestMeta(fd: number): Buffer | null {
  const { size } = fs.fstatSync(fd);
  if (size < META.end) return null;
  const first = readIndexBytes(fd, 0, META.end);
  const pageBytes = first.readUInt32LE(META.pageBytes);
  if (first.readUInt32LE(META.magic) !== MAGIC || size < 2 * pageBytes) return null;
  const second = readIndexBytes(fd, pageBytes, META.end);
  if (second.readUInt32LE(META.magic) !== MAGIC) return null;
  return numberAt(first, META.transaction) < numberAt(second, META.transaction) ? second : first;
}

function* pairsBelow(
  fd: number,
  pageBytes: number,
  pageNumber: number,
  depth: number,
): Generator<MapPair> {
  const page = readIndexBytes(fd, pageNumber * pageBytes, pageBytes);
  const kind = page.readUInt16LE(PAGE.flags) & (BRANCH_PAGE | LEAF_PAGE);
  if (kind === 0 || numberAt(page, 0) !== pageNumber || depth > DEPTH_MAX)
    throw damagedIndexError();
  const content = page.subarray(PAGE.content);
  for (let pointer = 0; pointer < page.readUInt16LE(PAGE.pointerBytes); pointer += 2) {
    const node = content.subarray(content.readUInt16LE(pointer));
    if (kind === BRANCH_PAGE) yield* pairsBelow(fd, pageBytes, numberAt(node, 0), depth + 1);
    else yield pairOf(fd, pageBytes, node);
  }
}

function pairOf(fd: number, pageBytes: number, node: Buffer): MapPair {
  const keyEnd = NODE.key + node.readUInt16LE(NODE.keyBytes);
  const valueBytes = node.readUInt32LE(0);
  const value =
    (node.readUInt16LE(NODE.flags) & LARGE_VALUE) === 0
      ? node.subarray(keyEnd, keyEnd + valueBytes)
      : readIndexBytes(fd, numberAt(node, keyEnd) * pageBytes + PAGE.content, valueBytes);
  return [node.subarray(NODE.key, keyEnd), value];
}

function numberAt(bytes: Buffer, offset: number): number {
  return bytes.readUIntLE(offset, 6);
}
