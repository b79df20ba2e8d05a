/**
 * Converts between strings and arrays of Unicode code points. All positions in text ops count code
 * points. A lone surrogate is kept as it is.
 */

const CHUNK_UNITS = 8_192;
const BULK_POINTS_MIN = 1_024;
const BULK_POINTS_MAX = 65_536;
const IS_LITTLE_ENDIAN = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;
/** Most texts have none, and this finds that out many times faster than a loop. */
const SURROGATE = /[\ud800-\udfff]/;

/** The narrow form is only for a text in which each code point is one code unit. */
export type CodePoints = Uint32Array | Uint16Array;

export function countCodePoints(text: string): number {
  if (!SURROGATE.test(text)) return text.length;
  let count = 0;
  for (let i = 0; i < text.length; i += isPair(text, i) ? 2 : 1) count += 1;
  return count;
}

/** Number of code units before a code point. */
export function unitsBefore(text: string, points: number): number {
  const head = text.slice(0, points + 1);
  if (countCodePoints(head) === head.length) return points;
  let units = 0;
  for (let left = points; left > 0; left -= 1) units += text.codePointAt(units)! > 0xffff ? 2 : 1;
  return units;
}

/** Undefined for text with a lone surrogate, which UTF-8 can't represent. */
export function countCodePointsIfWellFormed(text: string): number | undefined {
  return text.isWellFormed() ? countCodePoints(text) : undefined;
}

/**
 * Writes the code points of `text` to `out` from index `at` on. Returns the index after the last.
 */
export function writeCodePoints(text: string, out: CodePoints, at: number): number {
  if (isWorthBulkCopy(text.length) && out instanceof Uint16Array)
    return at + bytesOf(out).write(text, 2 * at, 'utf16le') / 2;
  if (isWorthBulkCopy(text.length) && !SURROGATE.test(text)) {
    const units = new Uint16Array(text.length);
    bytesOf(units).write(text, 'utf16le');
    out.set(units, at);
    return at + text.length;
  }
  let end = at;
  for (let i = 0; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    if (isPair(text, i)) {
      i += 1;
      out[end] = 0x10000 + ((unit - 0xd800) << 10) + (text.charCodeAt(i) - 0xdc00);
    } else out[end] = unit;
    end += 1;
  }
  return end;
}

export function toCodePoints(text: string): Uint32Array {
  const out = new Uint32Array(text.length);
  return out.subarray(0, writeCodePoints(text, out, 0));
}

export function fromCodePoints(points: CodePoints, start = 0, end = points.length): string {
  if (!isWorthBulkCopy(end - start)) return fromAnyCodePoints(points, start, end);
  if (points instanceof Uint16Array) return bytesOf(points).toString('utf16le', 2 * start, 2 * end);
  // In chunks, because the copies take six bytes for each code point.
  const size = Math.min(end - start, BULK_POINTS_MAX);
  const [narrow, wide] = [new Uint16Array(size), new Uint32Array(size)];
  let text = '';
  for (let at = start; at < end; at += size) {
    const wanted = points.subarray(at, Math.min(at + size, end));
    narrow.set(wanted);
    wide.set(narrow);
    const fits = bytesOf(wide.subarray(0, wanted.length)).equals(bytesOf(wanted));
    text += fits
      ? bytesOf(narrow).toString('utf16le', 0, 2 * wanted.length)
      : fromAnyCodePoints(wanted, 0, wanted.length);
  }
  return text;
}

function fromAnyCodePoints(points: CodePoints, start: number, end: number): string {
  // In chunks, because an argument list as long as a document would overflow the stack.
  const units = new Uint16Array(Math.max(0, Math.min(2 * (end - start), CHUNK_UNITS + 1)));
  let text = '';
  for (let i = start; i < end;) {
    let filled = 0;
    for (; i < end && filled < CHUNK_UNITS; i += 1) {
      const point = points[i] ?? 0;
      if (point < 0x10000) units[filled++] = point;
      else {
        units[filled++] = 0xd7c0 + (point >> 10);
        units[filled++] = 0xdc00 + (point & 0x3ff);
      }
    }
    text += String.fromCharCode.apply(null, units.subarray(0, filled) as unknown as number[]);
  }
  return text;
}

/** Native copies are many times faster than a loop, if each code point is one code unit. */
function isWorthBulkCopy(length: number): boolean {
  return length >= BULK_POINTS_MIN && IS_LITTLE_ENDIAN;
}

function bytesOf({ buffer, byteOffset, byteLength }: CodePoints): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

/** Checks whether the code units at `at` and after it form one code point. */
function isPair(text: string, at: number): boolean {
  const unit = text.charCodeAt(at);
  if (unit < 0xd800 || unit > 0xdbff) return false;
  const next = text.charCodeAt(at + 1);
  return next >= 0xdc00 && next <= 0xdfff;
}
