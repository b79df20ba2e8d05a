/**
 * A B+ tree whose nodes never change. An update appends the new values, and a copy of each node
 * above them. So a root stays readable without a lock, whatever is written later. Nodes that
 * deletions have made small aren't merged; `treeMap.ts` rewrites the whole tree from time to time.
 *
 *   node  = CRC-32 of the rest (4) ‖ 1 for a leaf, else 0 (1) ‖ entry …
 *   entry = offset (6) ‖ length (4) ‖ length of the key (2) ‖ key
 */
import { crc32 } from 'node:zlib';
import { lowerBound } from '../../core/collections.js';
import { damagedIndexError } from './mapFile.js';

const ENTRIES_MAX = 48;
const CACHED_NODES_MAX = 2_048;
const NODE = { isLeaf: 4, entries: 5 };
const ENTRY = { length: 6, keyBytes: 10, key: 12 };

/** Where a node or a value is in the file. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
}

/** A value with its key, or a child with its least key. Keys have one character for each byte. */
interface Entry extends Extent {
  readonly key: string;
}

interface TreeNode {
  readonly isLeaf: boolean;
  readonly entries: readonly Entry[];
}

/** A null value removes the key. */
export type KeyChange = readonly [key: string, value: Uint8Array | null];
type Append = (bytes: Uint8Array) => Extent;

/** A null root is the empty tree. */
export class AppendOnlyTree {
  readonly #nodesByOffset = new Map<number, TreeNode>();

  constructor(private readonly read: (extent: Extent) => Buffer) {}

  find(root: Extent | null, key: string): Extent | undefined {
    const { isLeaf, entries } = this.#node(root);
    const entry = entries[countUpTo(entries, key) - 1];
    if (entry === undefined) return undefined;
    if (!isLeaf) return this.find(entry, key);
    return entry.key === key ? entry : undefined;
  }

  /** The values with `low <= key < high`. */
  *range(root: Extent | null, low: string, high: string, reverse: boolean): Generator<Entry> {
    const { isLeaf, entries } = this.#node(root);
    const near = entries.slice(Math.max(0, countUpTo(entries, low) - 1), countUpTo(entries, high));
    for (const entry of reverse ? near.reverse() : near) {
      if (!isLeaf) yield* this.range(entry, low, high, reverse);
      else if (entry.key >= low && entry.key < high) yield entry;
    }
  }

  /** Returns the new root. Of several changes to one key, the last counts. */
  update(root: Extent | null, changes: readonly KeyChange[], append: Append): Extent | null {
    let top = this.#replace(root, changes, append);
    while (top.length > 1) top = appendNodes({ isLeaf: false, entries: top }, append);
    return top[0] ?? null;
  }

  /** Returns the nodes that take the place of one: none if it is empty now, several if too full. */
  #replace(extent: Extent | null, changes: readonly KeyChange[], append: Append): Entry[] {
    const { isLeaf, entries } = this.#node(extent);
    if (isLeaf) return appendNodes(changedLeaf(entries, changes, append), append);
    const byChild: (KeyChange[] | undefined)[] = [];
    for (const change of changes)
      (byChild[Math.max(0, countUpTo(entries, change[0]) - 1)] ??= []).push(change);
    const children = entries.flatMap((child, at) => {
      const ofChild = byChild[at];
      return ofChild === undefined ? child : this.#replace(child, ofChild, append);
    });
    return appendNodes({ isLeaf, entries: children }, append);
  }

  #node(extent: Extent | null): TreeNode {
    if (extent === null) return { isLeaf: true, entries: [] };
    const cached = this.#nodesByOffset.get(extent.offset);
    if (cached !== undefined) return cached;
    if (this.#nodesByOffset.size === CACHED_NODES_MAX) this.#nodesByOffset.clear();
    const node = decodeNode(this.read(extent));
    this.#nodesByOffset.set(extent.offset, node);
    return node;
  }
}

function countUpTo(entries: readonly Entry[], key: string): number {
  return lowerBound(entries.length, (at) => entries[at]!.key <= key);
}

function changedLeaf(
  before: readonly Entry[],
  changes: readonly KeyChange[],
  append: Append,
): TreeNode {
  const values = new Map(changes);
  const entries = before.filter(({ key }) => !values.has(key));
  for (const [key, value] of values) if (value !== null) entries.push({ key, ...append(value) });
  return { isLeaf: true, entries: entries.sort((a, b) => (a.key < b.key ? -1 : 1)) };
}

/** Splits the node evenly if it is too full. Returns the entries for its parent. */
function appendNodes({ isLeaf, entries }: TreeNode, append: Append): Entry[] {
  const size = Math.ceil(entries.length / Math.ceil(entries.length / ENTRIES_MAX));
  const nodes: Entry[] = [];
  for (let at = 0; at < entries.length; at += size) {
    const bytes = encodeNode({ isLeaf, entries: entries.slice(at, at + size) });
    nodes.push({ key: entries[at]!.key, ...append(bytes) });
  }
  return nodes;
}

function encodeNode({ isLeaf, entries }: TreeNode): Buffer {
  const size = entries.reduce((sum, { key }) => sum + ENTRY.key + key.length, NODE.entries);
  const bytes = Buffer.allocUnsafe(size);
  let at = bytes.writeUInt8(Number(isLeaf), NODE.isLeaf);
  for (const { offset, length, key } of entries) {
    bytes.writeUIntLE(offset, at, 6);
    bytes.writeUInt32LE(length, at + ENTRY.length);
    bytes.writeUInt16LE(key.length, at + ENTRY.keyBytes);
    at += ENTRY.key + bytes.write(key, at + ENTRY.key, 'latin1');
  }
  bytes.writeUInt32LE(crc32(bytes.subarray(NODE.isLeaf)));
  return bytes;
}

function decodeNode(bytes: Buffer): TreeNode {
  if (bytes.readUInt32LE() !== crc32(bytes.subarray(NODE.isLeaf))) throw damagedIndexError();
  const entries: Entry[] = [];
  for (let at = NODE.entries; at < bytes.length;) {
    const end = at + ENTRY.key + bytes.readUInt16LE(at + ENTRY.keyBytes);
    entries.push({
      key: bytes.toString('latin1', at + ENTRY.key, end),
      offset: bytes.readUIntLE(at, 6),
      length: bytes.readUInt32LE(at + ENTRY.length),
    });
    at = end;
  }
  return { isLeaf: bytes[NODE.isLeaf] === 1, entries };
}
