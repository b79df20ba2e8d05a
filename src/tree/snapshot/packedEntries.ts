/**
 * Packed entries of a snapshot, found by path without unpacking them. Most commands need a hundred
 * thousand stamps, and nothing else of the entries. Entries are numbered in tree order, as a scan
 * meets them: each folder, then its content, siblings by the bytes of their names. `entries.ts`
 * holds the changes since.
 */
import { lowerBound, memoize } from '../../core/collections.js';
import { assert } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { NodeType } from '../../core/model/op.js';
import {
  hasPackedBase,
  matchesPackedStat,
  packedEntryEnd,
  packedNodePrefix,
  packedPath,
  packedPathEnd,
  packedPathStart,
  packedType,
} from '../../core/model/packedFile.js';
import type { FileStat, PackedFileStats } from '../../core/ports.js';
import {
  hasPackedInvalidFlag,
  packedEntryHash,
  packedEntryNodeId,
  unpackEntry,
  type TreeEntry,
} from './entry.js';
import { joinPath } from '../paths/names.js';

const NODE_OFFSET = 1;
const HASH_OFFSET = 17;
const SLASH = 0x2f;
const ASCII_MAX = 0x7f;
/** Offsets have 32 bits. */
const SNAPSHOT_BYTES_MAX = 2 ** 32 - 1;
/** Maximum number of UTF-8 bytes for one code unit of a JavaScript string. */
const UTF8_BYTES_PER_UNIT_MAX = 3;
/** Searching the bytes for this many worknodes is faster than sorting all of them. */
const NODE_SEARCHES_MAX = 8;
/** This many native searches of a typed array take as long as one pass in JavaScript. */
const HASH_SEARCHES_MAX = 16;

/** Passes over files from the number `from` on. Returns the first number that it leaves, or `end`. */
export type SkipFiles = (from: number, end: number) => number;

export class PackedEntries {
  private readonly view: DataView;
  private sought = Buffer.alloc(1_024);
  /** The next lookup is mostly for the entry after this one. */
  private lastFound = -1;
  /** A scan searches for each folder three times in a row. */
  private lastSearch = { path: '', at: ~0 };
  /** For each entry, the start of its worknode's id times `count`, plus its number. Sorted. */
  private byNode: Float64Array | null = null;
  private nodeSearches = 0;
  /** The first four bytes of each entry's hash, because every commit of an edit searches them. */
  private hashStarts: Int32Array | null = null;
  private folders: readonly number[] | null = null;

  private constructor(
    private readonly bytes: Buffer,
    private readonly offsets: Uint32Array,
    /** Paths of those marked as invalid. */
    readonly invalid: readonly string[],
    /**
     * Whether the snapshot was written in tree order. Early versions wrote entries in order of
     * arrival.
     */
    readonly inOrder: boolean,
  ) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  static none(invalid: readonly string[] = []): PackedEntries {
    return new PackedEntries(Buffer.alloc(0), new Uint32Array(), invalid, true);
  }

  /**
   * Reads the `count` entries that fill `bytes` from one offset to another; null if they don't fill
   * it. Checking the order takes most of the time, so `isKnownInOrder` skips that.
   */
  static read(
    bytes: Buffer,
    from: number,
    to: number,
    count: number,
    isKnownInOrder = false,
  ): PackedEntries | null {
    if (bytes.length > SNAPSHOT_BYTES_MAX || count > to - from) return null;
    const offsets = new Uint32Array(new SharedArrayBuffer(4 * count));
    const invalid: string[] = [];
    let inOrder = true;
    let at = from;
    for (let number = 0; number < count; number++) {
      const end = packedEntryEnd(bytes, at);
      if (end === null || end > to) return null;
      offsets[number] = at;
      if (hasPackedInvalidFlag(bytes, at)) invalid.push(packedPath(bytes, at));
      if (!isKnownInOrder && inOrder && number > 0)
        inOrder = compare(bytes, offsets[number - 1] ?? 0, bytes, at) < 0;
      at = end;
    }
    if (at !== to) return null;
    if (!inOrder) {
      offsets.set([...offsets].sort((a, b) => compare(bytes, a, bytes, b)));
      for (let number = 1; number < count; number++) {
        const [before = 0, here = 0] = offsets.subarray(number - 1);
        if (compare(bytes, before, bytes, here) === 0) return null;
      }
    }
    return new PackedEntries(bytes, offsets, invalid, inOrder);
  }

  get count(): number {
    return this.offsets.length;
  }

  /** The number of the entry with a name in a folder ('' is the root); -1 if there is none. */
  findIn(folder: string, name: string): number {
    return this.isNext(folder, name) ? ++this.lastFound : this.find(joinPath(folder, name));
  }

  /**
   * Whether the entry after the last one found has this path. Always false for paths that aren't
   * ASCII, which the caller then searches for.
   */
  private isNext(folder: string, name: string): boolean {
    const at = this.offsets[this.lastFound + 1];
    if (at === undefined) return false;
    const from = packedPathStart(at);
    const end = packedPathEnd(this.bytes, at);
    const nameFrom = end - name.length;
    if (!isAscii(this.bytes, nameFrom, name)) return false;
    if (folder === '') return nameFrom === from;
    if (nameFrom - 1 - from !== folder.length) return false;
    return this.bytes[nameFrom - 1] === SLASH && isAscii(this.bytes, from, folder);
  }

  /** Numbers of a folder's direct entries. */
  within(folder: string, skip: SkipFiles = (from) => from): readonly number[] {
    const numbers: number[] = [];
    const at = this.search(folder);
    if (at < 0) return numbers;
    for (let next = at + 1, end = this.endOf(folder); (next = skip(next, end)) < end;) {
      numbers.push(next);
      next = this.type(next) === 'folder' ? this.endOf(this.path(next)) : next + 1;
    }
    return numbers;
  }

  /** The numbers of the entries at or below a path, which itself needn't have an entry. */
  rangeOf(path: string): readonly [from: number, end: number] {
    const at = this.search(path);
    return [at < 0 ? ~at : at, this.endOf(path)];
  }

  /** The number after the last entry at or below a path. A slash sorts before everything else. */
  private endOf(path: string): number {
    return ~this.search(`${path}\0`);
  }

  /** The number of the entry at a path; -1 if there is none. */
  find(path: string): number {
    const found = this.search(path);
    return found < 0 ? -1 : (this.lastFound = found);
  }

  /** The number of the entry at a path; if there is none, `~` the number that it would have. */
  private search(path: string): number {
    if (path === this.lastSearch.path) return this.lastSearch.at;
    if (this.sought.length < path.length * UTF8_BYTES_PER_UNIT_MAX) {
      this.sought = Buffer.alloc(path.length * UTF8_BYTES_PER_UNIT_MAX);
    }
    const { bytes, offsets, sought } = this;
    const length = sought.write(path);
    let low = 0;
    for (let high = offsets.length; low < high;) {
      const middle = (low + high) >>> 1;
      const at = offsets[middle]!;
      const order = comparePaths(
        sought,
        0,
        length,
        bytes,
        packedPathStart(at),
        packedPathEnd(bytes, at),
      );
      if (order === 0) return (this.lastSearch = { path, at: middle }).at;
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  private offset(number: number): number {
    const at = this.offsets[number];
    assert(at !== undefined, () => `the snapshot has no entry ${number}`);
    return at;
  }

  /** Unpacks an entry at first use, and returns the same object each time. */
  readonly entry = memoize(Infinity, (number: number) => this.unpack(number));

  unpack(number: number): TreeEntry {
    const unpacked = unpackEntry(this.bytes, this.offset(number));
    assert(
      unpacked !== null,
      'an entry that was valid when the snapshot was loaded can’t be unpacked',
    );
    return unpacked;
  }

  path(number: number): string {
    return packedPath(this.bytes, this.offset(number));
  }

  /** The path of a worknode's entry. Null if it has none. */
  pathOfNode(node: NodeId): string | null {
    if (++this.nodeSearches <= NODE_SEARCHES_MAX) return this.searchBytesFor(node);
    const { bytes, offsets, count } = this;
    const sorted = (this.byNode ??= this.sortedByNode());
    const least = parseInt(node.slice(0, 6), 16) * count;
    const first = lowerBound(count, (at) => sorted[at]! < least);
    for (let at = first; at < count && sorted[at]! < least + count; at++) {
      const offset = offsets[sorted[at]! - least]!;
      if (packedEntryNodeId(bytes, offset) === node) return packedPath(bytes, offset);
    }
    return null;
  }

  private searchBytesFor(node: NodeId): string | null {
    const { bytes, offsets } = this;
    const id = Buffer.from(node, 'hex');
    assert(id.length > 0, 'an empty id matches everywhere, so the search would never end');
    for (let at = bytes.indexOf(id); at >= 0; at = bytes.indexOf(id, at + 1)) {
      // A path or a base may have the same bytes.
      if (offsets.includes(at - NODE_OFFSET)) return packedPath(bytes, at - NODE_OFFSET);
    }
    return null;
  }

  /** Numbers sort in a twentieth of the time that a map of all ids and paths would take. */
  private sortedByNode(): Float64Array {
    const { view, offsets, count } = this;
    const keys = new Float64Array(count);
    for (let number = 0; number < count; number++)
      keys[number] = packedNodePrefix(view, offsets[number]!) * count + number;
    return keys.sort();
  }

  type(number: number): NodeType {
    return packedType(this.bytes, this.offset(number));
  }

  folderNumbers(): readonly number[] {
    if (this.folders !== null) return this.folders;
    const numbers: number[] = [];
    for (let at = 0; at < this.count; at++) if (this.type(at) === 'folder') numbers.push(at);
    return (this.folders = numbers);
  }

  /** Numbers of the entries whose hash begins with one of these values of four bytes. */
  withHashStarts(starts: ReadonlySet<number>): readonly number[] {
    const all = (this.hashStarts ??= this.readHashStarts());
    const numbers: number[] = [];
    if (starts.size > HASH_SEARCHES_MAX) {
      for (let at = 0; at < all.length; at++) if (starts.has(all[at]!)) numbers.push(at);
      return numbers;
    }
    for (const start of starts)
      for (let at = all.indexOf(start); at >= 0; at = all.indexOf(start, at + 1)) numbers.push(at);
    return numbers.sort((a, b) => a - b);
  }

  private readHashStarts(): Int32Array {
    const { view, offsets } = this;
    const all = new Int32Array(offsets.length);
    for (let at = 0; at < all.length; at++) all[at] = view.getInt32(offsets[at]! + HASH_OFFSET);
    return all;
  }

  hash(number: number): string {
    return packedEntryHash(this.bytes, this.offset(number));
  }

  hasBase(number: number): boolean {
    return hasPackedBase(this.view, this.offset(number));
  }

  isUntouched(number: number, now: FileStat): boolean {
    return matchesPackedStat(this.view, this.offset(number), now);
  }

  /** The entry's bytes in the snapshot. */
  packed(number: number): Buffer {
    const at = this.offset(number);
    return this.bytes.subarray(at, packedEntryEnd(this.bytes, at) ?? at);
  }

  /** The entries in memory that threads can share. Those that were read from disk need no copy. */
  shared(): PackedFileStats {
    const { bytes, offsets } = this;
    if (bytes.buffer instanceof SharedArrayBuffer) return { bytes, offsets };
    const copy = Buffer.from(new SharedArrayBuffer(bytes.length));
    copy.set(bytes);
    return { bytes: copy, offsets };
  }
}

/** For sorting packed entries. */
export function compareInTreeOrder(a: Buffer, b: Buffer): number {
  return compare(a, 0, b, 0);
}

/** Compares the paths of two packed entries. */
function compare(a: Buffer, aAt: number, b: Buffer, bAt: number): number {
  return comparePaths(
    a,
    packedPathStart(aAt),
    packedPathEnd(a, aAt),
    b,
    packedPathStart(bAt),
    packedPathEnd(b, bAt),
  );
}

/** Whether `text` is ASCII and equals the bytes from `from` on. */
function isAscii(bytes: Buffer, from: number, text: string): boolean {
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > ASCII_MAX || code !== bytes[from + at]) return false;
  }
  return true;
}

/** Compares by bytes, except that a slash comes before everything else: `a`, `a/b`, `a.b`. */
function comparePaths(
  a: Buffer,
  aFrom: number,
  aEnd: number,
  b: Buffer,
  bFrom: number,
  bEnd: number,
): number {
  const length = Math.min(aEnd - aFrom, bEnd - bFrom);
  for (let at = 0; at < length; at++) {
    const left = a[aFrom + at] as number;
    const right = b[bFrom + at] as number;
    if (left === right) continue;
    if (left === SLASH) return -1;
    return right === SLASH ? 1 : left - right;
  }
  return aEnd - aFrom - (bEnd - bFrom);
}
