/**
 * A node of the index's tree. It is searched and changed as bytes, without an object for each entry.
 *
 *   node    = entry …                                     in the order of the keys
 *   entry   = length of the key (2) ‖ tag (2) ‖ key ‖ value or pointer
 *   pointer = offset (6) ‖ length (4) ‖ CRC-32 (4)
 *
 * The tag is the length of a value that follows, or says what the pointer leads to. A child's key is
 * the least one below it. The highest bit of a pointer's length is set if the target is compressed.
 */

export const TAG = { child: 0xffff, largeValue: 0xfffe } as const;
export const POINTER_BYTES = 14;
const HEAD_BYTES = 4;
const COMPRESSED_BIT = 2 ** 31;

/** Where a node or a large value is in the file, and which checksum it must have. */
export interface Pointer {
  readonly offset: number;
  /** Length and checksum are those of the bytes in the file. */
  readonly length: number;
  readonly checksum: number;
  readonly isCompressed: boolean;
}

export class TreeNode {
  readonly count: number;
  /** The children that a search has read, by entry. */
  readonly children: (TreeNode | undefined)[] = [];
  /** The offset of each entry, and the end of the last. */
  readonly #starts: number[] = [0];

  constructor(readonly bytes: Buffer) {
    for (let at = 0; at < bytes.length;) {
      const tag = uint16(bytes, at + 2);
      at += HEAD_BYTES + uint16(bytes, at) + (tag < TAG.largeValue ? tag : POINTER_BYTES);
      this.#starts.push(at);
    }
    this.count = this.#starts.length - 1;
  }

  get isLeaf(): boolean {
    return this.count === 0 || this.tag(0) !== TAG.child;
  }

  tag(entry: number): number {
    return uint16(this.bytes, this.start(entry) + 2);
  }

  start(entry: number): number {
    return this.#starts[entry]!;
  }

  /** The entries from `from` up to before `end`. Not a copy, like `key` and `value`. */
  entries(from: number, end: number): Uint8Array {
    return this.#view(this.start(from), this.start(end));
  }

  key(entry: number): Uint8Array {
    return this.#view(this.start(entry) + HEAD_BYTES, this.#keyEnd(entry));
  }

  value(entry: number): Uint8Array {
    return this.#view(this.#keyEnd(entry), this.start(entry + 1));
  }

  pointer(entry: number): Pointer {
    const { bytes } = this;
    const at = this.#keyEnd(entry);
    const length = uint32(bytes, at + 6);
    const isCompressed = length >= COMPRESSED_BIT;
    return {
      offset: uint32(bytes, at) + uint16(bytes, at + 4) * 2 ** 32,
      length: isCompressed ? length - COMPRESSED_BIT : length,
      checksum: uint32(bytes, at + 10),
      isCompressed,
    };
  }

  /** Negative if the entry's key sorts before `key`, and 0 if they are equal. */
  compare(entry: number, key: Uint8Array): number {
    const { bytes } = this;
    const start = this.#starts[entry]!;
    const length = bytes[start]! | (bytes[start + 1]! << 8);
    const common = length < key.length ? length : key.length;
    for (let at = 0, here = start + HEAD_BYTES; at < common; at++, here++)
      if (bytes[here] !== key[at]) return bytes[here]! - key[at]!;
    return length - key.length;
  }

  /** The number of entries whose key is less than `key`, or also equal to it. */
  countBelow(key: Uint8Array, orEqual: boolean): number {
    const limit = orEqual ? 1 : 0;
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >> 1;
      if (this.compare(middle, key) < limit) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #keyEnd(entry: number): number {
    const start = this.start(entry);
    return start + HEAD_BYTES + uint16(this.bytes, start);
  }

  #view(from: number, end: number): Uint8Array {
    return new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + from, end - from);
  }
}

/** Collects entries in a buffer that it uses again after `take`. */
export class NodeBuilder {
  #bytes = Buffer.allocUnsafeSlow(8_192);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  addEntries(node: TreeNode, from: number, end: number): void {
    if (from === end) return;
    const at = this.#reserve(node.start(end) - node.start(from));
    this.#bytes.set(node.entries(from, end), at);
  }

  addValue(key: Uint8Array, value: Uint8Array): void {
    const at = this.#addHead(key, value.length, value.length);
    this.#bytes.set(value, at);
  }

  addPointer(key: Uint8Array, tag: number, pointer: Pointer): void {
    const { offset, length, checksum, isCompressed } = pointer;
    const at = this.#addHead(key, tag, POINTER_BYTES);
    this.#bytes.writeUIntLE(offset, at, 6);
    this.#bytes.writeUInt32LE(isCompressed ? length + COMPRESSED_BIT : length, at + 6);
    this.#bytes.writeUInt32LE(checksum, at + 10);
  }

  /** All entries so far, which are valid until the next one is added. */
  take(): Buffer {
    const bytes = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    return bytes;
  }

  #addHead(key: Uint8Array, tag: number, restBytes: number): number {
    const at = this.#reserve(HEAD_BYTES + key.length + restBytes);
    const bytes = this.#bytes;
    bytes[at] = key.length;
    bytes[at + 1] = key.length >> 8;
    bytes[at + 2] = tag;
    bytes[at + 3] = tag >> 8;
    bytes.set(key, at + HEAD_BYTES);
    return at + HEAD_BYTES + key.length;
  }

  #reserve(count: number): number {
    const at = this.#length;
    this.#length += count;
    if (this.#length > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.#length);
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }
}

function uint16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

function uint32(bytes: Uint8Array, at: number): number {
  return uint16(bytes, at) + uint16(bytes, at + 2) * 0x1_0000;
}
