/**
 * The index in a file that needs only reads, writes and a file lock: a header and an
 * `AppendOnlyTree`. A write appends to the tree, and then names the new root in the header. So a
 * killed writer changes nothing.
 */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { FILE_MODE } from '../disk/durable.js';
import { freeDiskBytes, ignoringSystemErrors } from '../disk/faults.js';
import { withOpenFile } from '../disk/readFile.js';
import { AppendOnlyTree, type Extent, type KeyChange } from './appendOnlyTree.js';
import { lmdbPairs } from './lmdbPages.js';
import {
  damagedIndexError,
  plainBytes,
  readIndexBytes,
  replacementOf,
  type BatchRequest,
  type MapFile,
  type MapPair,
} from './mapFile.js';
import {
  newTreeOrigin,
  readTreeHeader,
  TREE_HEADER_BYTES,
  treeOriginOf,
  writeTreeHeader,
  type TreeHeader,
  type TreeOrigin,
} from './treeHeader.js';

/** A file is compacted once it has doubled, and has grown by this much more. */
const SPARE_BYTES = 4 * 1024 * 1024;
/** A new file is filled in parts of this size, to bound the memory. */
const COPY_BYTES = 1024 * 1024;
const AFTER_ALL_KEYS = '\u0100';

export class TreeMap implements MapFile {
  readonly inode: bigint;
  readonly mappedBytes = 0;
  readonly #file: string;
  readonly #fd: number;
  readonly #tree: AppendOnlyTree;
  #snapshot: TreeHeader | null = null;
  #renewal: NodeJS.Timeout | undefined;

  /** Throws `damage` for a file of another format. */
  constructor(file: string, readOnly: boolean) {
    withOpenFile(file, 'r', checkedHeader);
    this.#file = file;
    this.#fd = fs.openSync(file, readOnly ? 'r' : 'r+');
    this.inode = fs.fstatSync(this.#fd, { bigint: true }).ino;
    this.#tree = treeIn(this.#fd);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const extent = this.#tree.find(this.#header.root, keyText(key));
    return extent && this.#value(extent);
  }

  batch({ low, high, skipsLow, reverse, limit }: BatchRequest): MapPair[] {
    const found: MapPair[] = [];
    for (const pair of this.#pairs(keyText(low) + (skipsLow ? '\0' : ''), keyText(high), reverse))
      if (found.push(pair) === limit) break;
    return found;
  }

  write(keys: readonly Uint8Array[], values: readonly (Uint8Array | null)[]): void {
    this.renew();
    const changes = keys.map((key, at): KeyChange => [keyText(key), values[at] ?? null]);
    const header = appendChanges(this.#fd, this.#tree, this.#header, changes);
    writeTreeHeader(this.#fd, header);
    this.#snapshot = header;
  }

  renew(): void {
    this.#snapshot = null;
  }

  isContinued(): boolean {
    return treeOriginOf(this.#file)?.id === this.#header.origin.id;
  }

  /** If the disk refuses, the large file stays in use. */
  compactIfDue(): void {
    const { origin, end, compactBytes } = this.#header;
    if (end < 2 * compactBytes + SPARE_BYTES) return;
    ignoringSystemErrors(() => {
      // All of the file may be in use. With less space, each write would fill the disk in vain.
      if (freeDiskBytes(dirname(this.#file)) > end)
        replaceWithTree(this.#file, origin, this.#pairs('', AFTER_ALL_KEYS, false));
    });
  }

  close(): void {
    clearTimeout(this.#renewal);
    fs.closeSync(this.#fd);
  }

  get #header(): TreeHeader {
    if (this.#snapshot !== null) return this.#snapshot;
    (this.#renewal ??= setTimeout(() => this.renew()).unref()).refresh();
    return (this.#snapshot = checkedHeader(this.#fd));
  }

  *#pairs(low: string, high: string, reverse: boolean): Generator<MapPair> {
    for (const entry of this.#tree.range(this.#header.root, low, high, reverse))
      yield [plainBytes(Buffer.from(entry.key, 'latin1')), this.#value(entry)];
  }

  #value({ offset, length }: Extent): Uint8Array {
    return plainBytes(readIndexBytes(this.#fd, offset, length));
  }
}

/** Replaces a file of LMDB with a tree of the same pairs. Needs the file's lock. */
export function convertToTree(file: string): void {
  withOpenFile(file, 'r', (fd) => {
    const { ino } = fs.fstatSync(fd, { bigint: true });
    replaceWithTree(file, newTreeOrigin(String(ino)), lmdbPairs(fd));
  });
}

function replaceWithTree(file: string, origin: TreeOrigin, pairs: Iterable<MapPair>): void {
  const replacement = replacementOf(file);
  const fd = fs.openSync(replacement, 'w+', FILE_MODE);
  try {
    let header: TreeHeader = { origin, root: null, end: TREE_HEADER_BYTES, compactBytes: 0 };
    for (const part of inParts(pairs)) header = appendChanges(fd, treeIn(fd), header, part);
    writeTreeHeader(fd, { ...header, compactBytes: header.end });
    fs.renameSync(replacement, file);
  } catch (error) {
    fs.rmSync(replacement, { force: true });
    throw error;
  } finally {
    fs.closeSync(fd);
  }
}

function* inParts(pairs: Iterable<MapPair>): Generator<KeyChange[]> {
  const part: KeyChange[] = [];
  let bytes = 0;
  for (const [key, value] of pairs) {
    part.push([keyText(key), value]);
    bytes += key.length + value.length;
    if (bytes < COPY_BYTES) continue;
    yield part.splice(0);
    bytes = 0;
  }
  yield part;
}

/** Returns the header that makes the changes visible. */
function appendChanges(
  fd: number,
  tree: AppendOnlyTree,
  before: TreeHeader,
  changes: readonly KeyChange[],
): TreeHeader {
  const pieces: Uint8Array[] = [];
  let { end } = before;
  const root = tree.update(before.root, changes, (piece) => {
    pieces.push(piece);
    end += piece.length;
    return { offset: end - piece.length, length: piece.length };
  });
  const bytes = Buffer.concat(pieces);
  for (let done = 0; done < bytes.length;)
    done += fs.writeSync(fd, bytes, done, bytes.length - done, before.end + done);
  return { ...before, root, end };
}

function treeIn(fd: number): AppendOnlyTree {
  return new AppendOnlyTree(({ offset, length }) => readIndexBytes(fd, offset, length));
}

function checkedHeader(fd: number): TreeHeader {
  const header = readTreeHeader(fd);
  if (header === null) throw damagedIndexError();
  return header;
}

function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}
