/**
 * A B+ tree whose nodes never change. An update appends a copy of each node on the way to a changed
 * key. So a root stays readable without a lock, whatever is written later. Each pointer has the
 * checksum of its target, so the root vouches for all bytes below it.
 */
import { plainBytes } from '../../core/bytes.js';
import { compress, decompress } from './compression.js';
import { NodeBuilder, TAG, TreeNode, type Pointer } from './treeNode.js';

/** Each change copies whole nodes, and each search reads them. So they are small. */
const NODE_BYTES_MAX = 4_000;
const INLINE_VALUE_BYTES_MAX = 1_024;
const CACHED_NODES_MAX = 1_024;
const EMPTY_NODE = new TreeNode(Buffer.alloc(0));

/** Ascending keys, each once. A null value removes its key. */
export interface SortedChanges {
  readonly keys: readonly Uint8Array[];
  readonly values: readonly (Uint8Array | null)[];
}

/** `isLong` is true for a value that is stored outside of its leaf. */
export type KeyTest = (key: Uint8Array, isLong: boolean) => boolean;

export interface TreeOutput {
  /** Copies the bytes. */
  append(bytes: Uint8Array, isCompressed?: boolean): Pointer;
  /** Notes that the new root no longer leads to these bytes. */
  release(pointer: Pointer): void;
}

/** An entry of a leaf. */
export interface TreePosition {
  readonly leaf: TreeNode;
  readonly entry: number;
}

/** A null root is the empty tree. */
export class AppendOnlyTree {
  #cache = new Map<number, { readonly checksum: number; readonly node: TreeNode }>();
  /** One for each depth, since a node is built while its children are. */
  readonly #builders: NodeBuilder[] = [];

  /** `read` throws unless the bytes have the pointer's checksum. It may put them into `spare`. */
  constructor(private readonly read: (pointer: Pointer, spare?: Buffer) => Buffer) {}

  get(root: Pointer | null, key: Uint8Array): Uint8Array | undefined {
    for (let node = this.#node(root); ;) {
      const entry = node.countBelow(key, true) - 1;
      if (entry < 0) return undefined;
      if (node.tag(entry) === TAG.child)
        node = node.children[entry] ??= this.#node(node.pointer(entry));
      else return node.compare(entry, key) === 0 ? this.value(node, entry) : undefined;
    }
  }

  /** The bytes belong to the caller. */
  value(leaf: TreeNode, entry: number): Uint8Array {
    if (leaf.tag(entry) !== TAG.largeValue) return copyOf(leaf.value(entry));
    return plainBytes(this.#contentOf(leaf.pointer(entry)));
  }

  /** The least key from `key` on, or after it. */
  first(root: Pointer | null, key: Uint8Array, skipsKey: boolean): TreePosition | null {
    const node = this.#node(root);
    if (node.isLeaf) {
      const entry = node.countBelow(key, skipsKey);
      return entry < node.count ? { leaf: node, entry } : null;
    }
    for (let child = Math.max(0, node.countBelow(key, true) - 1); child < node.count; child++) {
      const found = this.first(node.pointer(child), key, skipsKey);
      if (found !== null) return found;
    }
    return null;
  }

  /** The greatest key before `key`. */
  last(root: Pointer | null, key: Uint8Array): TreePosition | null {
    const node = this.#node(root);
    const entry = node.countBelow(key, false) - 1;
    if (entry < 0) return null;
    return node.isLeaf ? { leaf: node, entry } : this.last(node.pointer(entry), key);
  }

  /** Returns the new root. */
  update(root: Pointer | null, changes: SortedChanges, output: TreeOutput): Pointer | null {
    this.#rewrite(root, changes, 0, changes.keys.length, 1, output);
    return this.#finishRoot(output);
  }

  /**
   * Writes all pairs as a new tree with full nodes, and returns its root. Compresses the large values
   * and the leaves of the keys that `compresses` accepts. `update` never compresses, so that a value
   * which changes often costs no more than any other.
   */
  copy(root: Pointer | null, output: TreeOutput, compresses?: KeyTest): Pointer | null {
    const [leaves, leaf] = [this.#builder(0), this.#builder(1)];
    const compressing = compressingOutput(output);
    const outputFor = (keys: readonly Uint8Array[], isLong: boolean): TreeOutput =>
      keys.every((key) => compresses?.(key, isLong)) ? compressing : output;
    const endLeaf = (): void => {
      const node = new TreeNode(leaf.take());
      if (node.count > 0)
        appendSplit(node, leaves, outputFor([node.key(0), node.key(node.count - 1)], false));
    };
    // One buffer for each depth. New ones would make V8 collect the whole heap during each large copy.
    const spares: Buffer[] = [];
    const read = (pointer: Pointer, depth: number): Buffer =>
      this.read(pointer, (spares[depth] ??= Buffer.allocUnsafeSlow(2 * NODE_BYTES_MAX)));
    const visit = (pointer: Pointer, depth: number): void => {
      const stored = read(pointer, depth);
      const node = new TreeNode(pointer.isCompressed ? decompress(stored) : stored);
      if (!node.isLeaf) {
        for (let child = 0; child < node.count; child++) visit(node.pointer(child), depth + 1);
        return;
      }
      if (pointer.isCompressed && !hasLargeValues(node)) {
        endLeaf();
        return leaves.addPointer(node.key(0), TAG.child, output.append(stored, true));
      }
      if (leaf.length + node.bytes.length > NODE_BYTES_MAX) endLeaf();
      let from = 0;
      for (let entry = 0; entry < node.count; entry++) {
        if (node.tag(entry) !== TAG.largeValue) continue;
        leaf.addEntries(node, from, entry);
        const value = node.pointer(entry);
        const moved = value.isCompressed
          ? output.append(read(value, depth + 1), true)
          : outputFor([node.key(entry)], true).append(read(value, depth + 1));
        leaf.addPointer(node.key(entry), TAG.largeValue, moved);
        from = entry + 1;
      }
      leaf.addEntries(node, from, node.count);
    };
    if (root !== null) visit(root, 0);
    endLeaf();
    return this.#finishRoot(output);
  }

  /** Call this after `update` or `copy`, also if they have failed. */
  dropBuffers(): void {
    this.#builders.length = 0;
  }

  /** Adds levels above the nodes in the topmost builder, until one node is left. */
  #finishRoot(output: TreeOutput): Pointer | null {
    for (let [level, above] = [this.#builder(0), this.#builder(1)]; ;) {
      const node = new TreeNode(level.take());
      if (node.count <= 1) return node.count === 0 ? null : node.pointer(0);
      appendSplit(node, above, output);
      [level, above] = [above, level];
    }
  }

  /** Gives the parent's builder the nodes that replace one: none if empty, several if too full. */
  #rewrite(
    pointer: Pointer | null,
    changes: SortedChanges,
    from: number,
    end: number,
    depth: number,
    output: TreeOutput,
  ): void {
    const node = this.#node(pointer);
    const builder = this.#builder(depth);
    if (pointer !== null) {
      output.release(pointer);
      this.#cache.delete(pointer.offset);
    }
    let kept = 0;
    for (let next = from; next < end;) {
      const key = changes.keys[next]!;
      if (node.isLeaf) {
        const entry = node.countBelow(key, false);
        builder.addEntries(node, kept, entry);
        kept = entry < node.count && node.compare(entry, key) === 0 ? entry + 1 : entry;
        if (kept > entry && node.tag(entry) === TAG.largeValue) output.release(node.pointer(entry));
        addPair(builder, key, changes.values[next++]!, output);
      } else {
        const child = Math.max(0, node.countBelow(key, true) - 1);
        builder.addEntries(node, kept, child);
        kept = child + 1;
        const first = next++;
        while (next < end && (kept === node.count || node.compare(kept, changes.keys[next]!) > 0))
          next++;
        this.#rewrite(node.pointer(child), changes, first, next, depth + 1, output);
      }
    }
    builder.addEntries(node, kept, node.count);
    appendNodes(builder, this.#builder(depth - 1), output);
  }

  #builder(depth: number): NodeBuilder {
    return (this.#builders[depth] ??= new NodeBuilder());
  }

  #node(pointer: Pointer | null): TreeNode {
    if (pointer === null) return EMPTY_NODE;
    const { offset, checksum } = pointer;
    const cached = this.#cache.get(offset);
    if (cached?.checksum === checksum) return cached.node;
    if (this.#cache.size >= CACHED_NODES_MAX) this.#cache = new Map();
    const node = new TreeNode(this.#contentOf(pointer));
    this.#cache.set(offset, { checksum, node });
    return node;
  }

  #contentOf(pointer: Pointer): Buffer {
    const stored = this.read(pointer);
    return pointer.isCompressed ? decompress(stored) : stored;
  }
}

function addPair(
  leaf: NodeBuilder,
  key: Uint8Array,
  value: Uint8Array | null,
  output: TreeOutput,
): void {
  if (value === null) return;
  if (value.length <= INLINE_VALUE_BYTES_MAX) leaf.addValue(key, value);
  else leaf.addPointer(key, TAG.largeValue, output.append(value));
}

function hasLargeValues(leaf: TreeNode): boolean {
  for (let entry = 0; entry < leaf.count; entry++)
    if (leaf.tag(entry) === TAG.largeValue) return true;
  return false;
}

function compressingOutput(output: TreeOutput): TreeOutput {
  return {
    append(bytes) {
      const compressed = compress(bytes);
      return output.append(compressed ?? bytes, compressed !== null);
    },
    release: (pointer) => output.release(pointer),
  };
}

function appendNodes(entries: NodeBuilder, parent: NodeBuilder, output: TreeOutput): void {
  if (entries.length > 0) appendSplit(new TreeNode(entries.take()), parent, output);
}

/** Splits evenly. Each part but the last gets two entries or more, so that each level is smaller. */
function appendSplit(node: TreeNode, parent: NodeBuilder, output: TreeOutput): void {
  const { length } = node.bytes;
  const partBytes = length / Math.ceil(length / NODE_BYTES_MAX);
  for (let from = 0, limit = partBytes; from < node.count; limit += partBytes) {
    let end = Math.min(from + 2, node.count);
    while (end < node.count && node.start(end) < limit) end++;
    parent.addPointer(node.key(from), TAG.child, output.append(node.entries(from, end)));
    from = end;
  }
}

/** Takes the memory from Node's pool, which is faster than an array of its own. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = plainBytes(Buffer.allocUnsafe(bytes.length));
  copy.set(bytes);
  return copy;
}
