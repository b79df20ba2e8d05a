/** Writes CBOR in core deterministic form (RFC 8949 §4.2.1). `cbor.ts` reads it. */
import { encode as cborEncode, rfc8949EncodeOptions } from 'cborg';
import type { Canonical } from './canonical.js';
import { CBOR_BUFFER_BYTES_KEPT } from '../limits.js';

const MAJOR = {
  uint: 0x00,
  negative: 0x20,
  bytes: 0x40,
  text: 0x60,
  list: 0x80,
  map: 0xa0,
} as const;
const FALSE = 0xf4;
const TRUE = 0xf5;
const NULL = 0xf6;
const FLOAT_32 = 0xfa;
const HEAD_BYTES_MAX = 9;
const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * The format's one exception to the shortest form: these numbers fit a subnormal 16-bit float, but
 * take 32 bits. Signed commits have them so, because `cborg` wrote them so before its version 7.
 */
export function isWidenedFloat(value: number): boolean {
  const units = Math.abs(value) * 2 ** 24;
  const isPowerOfTwo = (units & (units - 1)) === 0;
  return Number.isInteger(units) && units < 1024 && !isPowerOfTwo;
}

/**
 * Writes common values straight into one buffer, five times as fast as `cborg`. This matters
 * because each commit is encoded three times before it is on disk. Fractions are rare and go
 * through `cborg`.
 */
class CborWriter {
  /** Output buffer; the length of a value isn't known in advance. */
  private room = Buffer.allocUnsafeSlow(CBOR_BUFFER_BYTES_KEPT);
  private view = new DataView(this.room.buffer);
  private written = 0;

  /** Writes a value after `prefix` and passes both to `look` without copying them. */
  writeBehind<T>(prefix: Uint8Array, value: Canonical, look: (bytes: Uint8Array) => T): T {
    this.written = 0;
    this.writeRaw(prefix);
    this.write(value);
    const result = look(new Uint8Array(this.view.buffer, 0, this.written));
    if (this.room.length > CBOR_BUFFER_BYTES_KEPT) {
      this.use(Buffer.allocUnsafeSlow(CBOR_BUFFER_BYTES_KEPT));
    }
    return result;
  }

  private write(value: Canonical): void {
    switch (typeof value) {
      case 'number':
        if (!Number.isSafeInteger(value)) this.writeFloat(value);
        else if (value >= 0) this.writeHead(MAJOR.uint, value);
        else this.writeHead(MAJOR.negative, -1 - value);
        return;
      case 'string':
        this.writeText(value);
        return;
      case 'bigint':
        this.writeWide(value);
        return;
      case 'boolean':
        this.reserve(1);
        this.room[this.written++] = value ? TRUE : FALSE;
        return;
      default:
        if (value === null) {
          this.reserve(1);
          this.room[this.written++] = NULL;
        } else if (value instanceof Uint8Array) {
          this.writeHead(MAJOR.bytes, value.byteLength);
          this.writeRaw(value);
        } else if (Array.isArray(value)) {
          const list = value as readonly Canonical[];
          this.writeHead(MAJOR.list, list.length);
          // By index, because iterators for the many short lists cause a tenth of a commit's
          // garbage.
          for (let index = 0; index < list.length; index++) this.write(list[index] ?? null);
        } else {
          this.writeMap(value as ReadonlyMap<string, Canonical>);
        }
    }
  }

  /** Encoded keys begin with their length, so shorter ones come first. */
  private writeMap(map: ReadonlyMap<string, Canonical>): void {
    const entries = Array.from(map, ([key, value]) => [Buffer.from(key), value] as const);
    entries.sort(([a], [b]) => a.length - b.length || Buffer.compare(a, b));
    this.writeHead(MAJOR.map, entries.length);
    for (const [key, value] of entries) {
      this.writeHead(MAJOR.text, key.length);
      this.writeRaw(key);
      this.write(value);
    }
  }

  private writeFloat(value: number): void {
    if (!isWidenedFloat(value)) return this.writeRare(value);
    this.reserve(5);
    this.room[this.written] = FLOAT_32;
    this.view.setFloat32(this.written + 1, value);
    this.written += 5;
  }

  private writeRare(value: Canonical): void {
    this.writeRaw(cborEncode(value, rfc8949EncodeOptions));
  }

  private writeRaw(bytes: Uint8Array): void {
    this.reserve(bytes.byteLength);
    this.room.set(bytes, this.written);
    this.written += bytes.byteLength;
  }

  private writeText(text: string): void {
    const { length } = text;
    if (length < 24) {
      // Names and keys are nearly always ASCII, whose length in bytes needs no counting.
      this.reserve(1 + length);
      const start = this.written;
      this.room[this.written++] = MAJOR.text | length;
      for (let index = 0; index < length; index++) {
        const code = text.charCodeAt(index);
        if (code > 0x7f) {
          this.written = start;
          break;
        }
        this.room[this.written++] = code;
      }
      if (this.written > start) return;
    }
    const bytes = Buffer.byteLength(text, 'utf8');
    this.writeHead(MAJOR.text, bytes);
    this.reserve(bytes);
    this.written += this.room.write(text, this.written, 'utf8');
  }

  private writeWide(value: bigint): void {
    if (value >= 0n && value <= SAFE_MAX) {
      this.writeHead(MAJOR.uint, Number(value));
    } else if (value > 0n && value <= 0xffff_ffff_ffff_ffffn) {
      this.reserve(HEAD_BYTES_MAX);
      this.room[this.written] = MAJOR.uint | 27;
      this.view.setBigUint64(this.written + 1, value);
      this.written += HEAD_BYTES_MAX;
    } else {
      this.writeRare(value);
    }
  }

  /** Writes the shortest head for a major type and a safe integer. */
  private writeHead(major: number, value: number): void {
    this.reserve(HEAD_BYTES_MAX);
    if (value < 24) {
      this.room[this.written++] = major | value;
    } else if (value < 0x100) {
      this.room[this.written++] = major | 24;
      this.room[this.written++] = value;
    } else if (value < 0x1_0000) {
      this.room[this.written] = major | 25;
      this.view.setUint16(this.written + 1, value);
      this.written += 3;
    } else if (value < 0x1_0000_0000) {
      this.room[this.written] = major | 26;
      this.view.setUint32(this.written + 1, value);
      this.written += 5;
    } else {
      this.room[this.written] = major | 27;
      this.view.setUint32(this.written + 1, Math.floor(value / 0x1_0000_0000));
      this.view.setUint32(this.written + 5, value % 0x1_0000_0000);
      this.written += HEAD_BYTES_MAX;
    }
  }

  private reserve(bytes: number): void {
    if (this.written + bytes <= this.room.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(2 * this.room.length, this.written + bytes));
    this.room.copy(grown, 0, 0, this.written);
    this.use(grown);
  }

  private use(buffer: Buffer<ArrayBuffer>): void {
    this.room = buffer;
    this.view = new DataView(buffer.buffer);
  }
}

/** Shared by all callers: encoding never yields. */
const WRITER = new CborWriter();
const NOTHING = new Uint8Array(0);

export function writeCanonical(value: Canonical): Uint8Array {
  return WRITER.writeBehind(NOTHING, value, (bytes) => {
    // `Buffer.from` would take longer to find out what it got, and clear large memory first.
    const copy = Buffer.allocUnsafe(bytes.length);
    copy.set(bytes);
    return copy;
  });
}

/** Encodes a value after `prefix` and passes both to `consume` without copying them. */
export function withPrefixedEncoding<T>(
  prefix: Uint8Array,
  value: Canonical,
  consume: (bytes: Uint8Array) => T,
): T {
  return WRITER.writeBehind(prefix, value, consume);
}
