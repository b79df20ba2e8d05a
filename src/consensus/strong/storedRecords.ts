/**
 * Records of a checkpoint that are decoded only when they are needed. A command touches few of a
 * group's worknodes and answers, and an old group has many.
 */
import { equalBytes } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { readRecord, RECORD_HEAD_BYTES } from '../../core/model/frame.js';

export class CheckpointRecords {
  /** A hash table of the keys: for each slot the place of a record plus one, or 0. */
  private table: Uint32Array | null = null;

  private constructor(
    private readonly bytes: Uint8Array,
    /** Where each record begins, and where the last one ends. */
    private readonly starts: Uint32Array,
    /** The offset of a record's key in its payload. Keys are hashes of one length. */
    private readonly keyAt: number,
  ) {}

  /** Checks `count` records from `at` on. Throws `invalid` if any is damaged. */
  static read(bytes: Uint8Array, at: number, count: number, keyAt: number): CheckpointRecords {
    // A damaged count mustn't reserve more memory than the records could fill.
    if (count * RECORD_HEAD_BYTES > bytes.byteLength) throw damagedStateError();
    const starts = new Uint32Array(count + 1);
    starts[0] = at;
    for (let place = 0; place < count; place++) {
      const record = readRecord(bytes, starts[place]!);
      if (!record.ok) throw damagedStateError();
      starts[place + 1] = record.next;
    }
    return new CheckpointRecords(bytes, starts, keyAt);
  }

  get count(): number {
    return this.starts.length - 1;
  }

  /** The offset after the last record. */
  get end(): number {
    return this.starts[this.count]!;
  }

  payload(place: number): Uint8Array {
    return this.record(place).subarray(RECORD_HEAD_BYTES);
  }

  /** The payload with its frame, to store it again. */
  record(place: number): Uint8Array {
    return this.bytes.subarray(this.starts[place], this.starts[place + 1]);
  }

  /** Orders a record's key and another one, as `Buffer.compare` does. */
  compare(place: number, key: Uint8Array): number {
    return Buffer.compare(this.key(place, key.byteLength), key);
  }

  private key(place: number, length: number): Uint8Array {
    const from = this.starts[place]! + RECORD_HEAD_BYTES + this.keyAt;
    return this.bytes.subarray(from, from + length);
  }

  /** Returns the position of the record with this key, or -1. */
  find(key: Uint8Array): number {
    const table = (this.table ??= this.index());
    for (let slot = hashOf(key, 0); ; slot++) {
      const place = table[slot & (table.length - 1)]! - 1;
      if (place === -1) return -1;
      if (equalBytes(this.key(place, key.byteLength), key)) return place;
    }
  }

  private index(): Uint32Array {
    // A power of two, at most half full.
    const table = new Uint32Array(2 ** Math.ceil(Math.log2(2 * this.count + 1)));
    for (let place = 0; place < this.count; place++) {
      let slot = hashOf(this.bytes, this.starts[place]! + RECORD_HEAD_BYTES + this.keyAt);
      while (table[slot & (table.length - 1)] !== 0) slot++;
      table[slot & (table.length - 1)] = place + 1;
    }
    return table;
  }
}

/** Uses a key's first 30 bits as its hash code. Keys are hashes already. */
function hashOf(bytes: Uint8Array, at: number): number {
  return (
    bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | ((bytes[at + 3]! & 63) << 24)
  );
}

export function damagedStateError(): WnError {
  return new WnError('invalid', 'a state that is cut short or damaged');
}
