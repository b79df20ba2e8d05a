/**
 * Reads CBOR in core deterministic form (RFC 8949 §4.2.1) in one pass. The reader rejects longer
 * forms than needed, indefinite lengths, tags, and unsorted or duplicate keys. It checks counts
 * against the remaining bytes before it allocates.
 *
 * We have our own reader because libraries accept other forms, too. Encoding the result again to
 * compare it takes several times as long, and this bounds the throughput of strong commits.
 */
import { equalBytes, uintAt } from '../bytes.js';
import { writeCanonical } from './cborWriter.js';
import type { Canonical } from './canonical.js';
import { WnError } from '../errors.js';
import { CBOR_DEPTH_MAX } from '../limits.js';

/** Created on first use: most commands read no long text. */
let utf8: InstanceType<typeof TextDecoder> | undefined;

/**
 * Decodes exactly one value; throws `invalid`. Byte strings are copies. With `views` they are views
 * of `bytes`, for callers that read them at once or keep `bytes` anyway.
 */
export function readCanonical(bytes: Uint8Array, views = false): Canonical {
  const reader = new Reader(bytes, views);
  const value = reader.value(0);
  if (reader.at !== bytes.byteLength) throw notCanonical('bytes after the value');
  return value;
}

/** The first `count` items of a list, without reading or checking the others. Throws `invalid`. */
export function readFirstItems(bytes: Uint8Array, count: number): readonly Canonical[] {
  return new Reader(bytes, true).firstItems(count);
}

/**
 * For a list whose item at `index` is a list, too: where each item of that one begins, and where the
 * last one ends. Decodes and checks no item. Throws `invalid`.
 */
export function offsetsOfInnerItems(bytes: Uint8Array, index: number): Uint32Array {
  const reader = new Reader(bytes, true);
  if (reader.listLength() <= index) throw notCanonical('no such list');
  reader.skip(index);
  const count = reader.listLength();
  if (count > bytes.byteLength) throw notCanonical('a count beyond its bytes');
  const offsets = new Uint32Array(count + 1);
  for (let item = 0; item < offsets.length; item++) {
    reader.skip(item === 0 ? 0 : 1);
    offsets[item] = reader.at;
  }
  return offsets;
}

function notCanonical(why: string, cause?: unknown): WnError {
  return new WnError('invalid', `not canonical CBOR: ${why}`, { cause });
}

/** Shared, because allocating a view for each number costs more than reading most values. */
const wide = new DataView(new ArrayBuffer(8));

class Reader {
  at = 0;

  constructor(
    private readonly bytes: Uint8Array,
    private readonly views: boolean,
  ) {}

  value(depth: number): Canonical {
    const first = this.bytes[this.at];
    if (first === undefined) throw notCanonical('cut short');
    const major = first >> 5;
    if (major === 7) return this.simple(first & 31);
    const argument = this.argument(first & 31);
    switch (major) {
      case 0:
        return argument;
      case 1:
        return negative(argument);
      case 2:
        return this.bytesOf(argument);
      case 3:
        return this.text(argument);
      case 4:
        return this.list(argument, depth);
      case 5:
        return this.map(argument, depth);
      default:
        throw notCanonical('a tag');
    }
  }

  firstItems(count: number): readonly Canonical[] {
    if (this.listLength() < count) throw notCanonical('no such list');
    return this.list(count, 0);
  }

  /** Reads the head of a list. */
  listLength(): number {
    const first = this.bytes[this.at] ?? 0;
    if (first >> 5 !== 4) throw notCanonical('no such list');
    return Number(this.argument(first & 31));
  }

  skip(values: number): void {
    for (let left = values; left > 0; left--) {
      const first = this.bytes[this.at];
      if (first === undefined) throw notCanonical('cut short');
      const [major, info] = [first >> 5, first & 31];
      if (major === 7) this.past(1 + (info < 25 ? 0 : 1 << (info - 24)));
      else if (major === 2 || major === 3) this.past(this.argument(info));
      else if (major === 4 || major === 5) left += (major - 3) * Number(this.argument(info));
      else this.argument(info);
    }
  }

  /**
   * Reads a head's argument, which must have its shortest form. Returns a bigint beyond 2^53 - 1.
   */
  private argument(info: number): number | bigint {
    const start = this.at + 1;
    if (info < 24) {
      this.at = start;
      return info;
    }
    if (info > 27) throw notCanonical('an indefinite or reserved length');
    const width = 1 << (info - 24);
    this.at = start + width;
    if (this.at > this.bytes.byteLength) throw notCanonical('cut short');
    const value = uintAt(this.bytes, start, width);
    if (value < (SHORTEST[info - 24] ?? 0)) throw notCanonical('not the shortest form');
    if (value <= Number.MAX_SAFE_INTEGER) return value;
    return this.widened(start, width).getBigUint64(0);
  }

  private widened(start: number, width: number): DataView {
    for (let index = 0; index < width; index++)
      wide.setUint8(index, this.bytes[start + index] ?? 0);
    return wide;
  }

  /** Skips `length` bytes and returns the new position. */
  private past(length: number | bigint): number {
    if (length > this.bytes.byteLength - this.at) throw notCanonical('cut short');
    this.at += Number(length);
    return this.at;
  }

  private bytesOf(length: number | bigint): Uint8Array {
    const start = this.at;
    if (this.views) return this.bytes.subarray(start, this.past(length));
    const copy = new Uint8Array(this.past(length) - start);
    if (copy.length > SHORT_BYTES) copy.set(this.bytes.subarray(start, this.at));
    else for (let at = 0; at < copy.length; at++) copy[at] = this.bytes[start + at]!;
    return copy;
  }

  private text(length: number | bigint): string {
    const start = this.at;
    const end = this.past(length);
    if (end - start <= SHORT_TEXT) {
      const ascii = this.ascii(start, end);
      if (ascii !== null) return ascii;
    }
    try {
      utf8 ??= new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
      return utf8.decode(this.bytes.subarray(start, end));
    } catch (cause) {
      throw notCanonical('text that is not UTF-8', cause);
    }
  }

  private ascii(start: number, end: number): string | null {
    let text = '';
    for (let at = start; at < end; at++) {
      const byte = this.bytes[at] ?? 0;
      if (byte > 127) return null;
      text += String.fromCharCode(byte);
    }
    return text;
  }

  /** Checks an item count against the remaining bytes; each item takes at least `each` bytes. */
  private count(length: number | bigint, each: number, depth: number): number {
    if (Number(length) * each > this.bytes.byteLength - this.at) {
      throw notCanonical('a count beyond its bytes');
    }
    if (depth >= CBOR_DEPTH_MAX) throw notCanonical(`nested deeper than ${CBOR_DEPTH_MAX}`);
    return Number(length);
  }

  private list(length: number | bigint, depth: number): readonly Canonical[] {
    const count = this.count(length, 1, depth);
    // An array that grows reserves at least 17 slots, and commits consist of many short lists.
    const items = count <= SHORT_LIST ? new Array<Canonical>(count) : [];
    for (let index = 0; index < count; index++) items[index] = this.value(depth + 1);
    return items;
  }

  private map(length: number | bigint, depth: number): ReadonlyMap<string, Canonical> {
    const map = new Map<string, Canonical>();
    let before: Uint8Array | null = null;
    for (let left = this.count(length, 2, depth); left > 0; left--) {
      const start = this.at;
      const key = this.value(depth + 1);
      if (typeof key !== 'string') throw notCanonical('a map key that is not text');
      const spelt = this.bytes.subarray(start, this.at);
      if (before !== null && Buffer.compare(before, spelt) >= 0) {
        throw notCanonical('map keys out of order or twice');
      }
      before = spelt;
      map.set(key, this.value(depth + 1));
    }
    return map;
  }

  private simple(info: number): Canonical {
    const start = this.at + 1;
    this.at = start;
    if (info === 20) return false;
    if (info === 21) return true;
    if (info === 22) return null;
    if (info < 25 || info > 27) throw notCanonical('a kind of value that has no place here');
    this.past(1 << (info - 24));
    const value = this.float(start, info);
    // The writer decides which width is the shortest.
    const spelt = this.bytes.subarray(start - 1, this.at);
    if (!Number.isFinite(value) || !equalBytes(writeCanonical(value), spelt)) {
      throw notCanonical('a number that is not finite, or not in its shortest form');
    }
    return value;
  }

  private float(start: number, info: number): number {
    if (info === 25) return halfFloat(uintAt(this.bytes, start, 2));
    const view = this.widened(start, 1 << (info - 24));
    return info === 27 ? view.getFloat64(0) : view.getFloat32(0);
  }
}

/** Only lists up to this length are allocated in advance, because a peer's count may be false. */
const SHORT_LIST = 16;

/**
 * Up to this length, appending characters is faster than a decoder. V8 would keep a longer text as
 * a chain of its parts, at 32 bytes a character.
 */
const SHORT_TEXT = 12;

/** Up to this length, such as that of an id, a loop copies faster than making a view for `set`. */
const SHORT_BYTES = 32;

/** The smallest arguments that need 1, 2, 4 and 8 bytes. */
const SHORTEST = [24, 2 ** 8, 2 ** 16, 2 ** 32];

function negative(argument: number | bigint): number | bigint {
  if (typeof argument === 'bigint' || argument === Number.MAX_SAFE_INTEGER) {
    return -1n - BigInt(argument);
  }
  return -1 - argument;
}

/** IEEE 754 binary16. */
function halfFloat(bits: number): number {
  const [exponent, fraction] = [(bits >> 10) & 31, bits & 1023];
  const sign = bits >> 15 === 1 ? -1 : 1;
  if (exponent === 31) return fraction === 0 ? sign * Infinity : NaN;
  if (exponent === 0) return sign * fraction * 2 ** -24;
  return sign * (1024 + fraction) * 2 ** (exponent - 25);
}
