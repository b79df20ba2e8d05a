/**
 * A delta makes a chunk from parts of up to four other chunks, its bases, and from new bytes.
 *
 *   delta = length of the steps ‖ step… ‖ new bytes
 *   step  = count of new bytes ‖ count of copied bytes ‖ source
 *
 * Numbers are LEB128. The low two bits of a source choose the base. The others are the distance, in
 * zigzag form, from where the last copy out of that base would have gone on. So an edit that keeps
 * the length has the distance 0. The new bytes that no step takes end the chunk.
 */
export const BASES_MAX = 4;

/** A base is indexed in blocks of this size, so a shorter match isn't found. */
export const BLOCK_BYTES = 16;
const SLOT_BITS = 16;
/** A short copy from far away takes as many bytes as it saves, and may hide a longer one nearby. */
const FAR_COPY_BYTES_MIN = 32;
const NEAR_BYTES = 256;
/** A base that gives less isn't worth its hash, or the time to read it. */
const BYTES_PER_BASE_MIN = 512;

export interface Copy {
  /** The position in the list of offered bases. */
  readonly base: number;
  readonly from: number;
  readonly to: number;
  readonly length: number;
}

export interface Delta {
  readonly bytes: Uint8Array;
  /** The offered bases that it uses, by their positions. */
  readonly used: readonly number[];
  readonly copiedBytes: number;
  readonly longestCopy: Copy;
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function hashOfBlock(view: DataView, at: number): number {
  let hash = Math.imul(view.getInt32(at, true), 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(at + 4, true), 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(at + 8, true), 0x9e3779b1);
  return Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(at + 12, true), 0x9e3779b1);
}

/** Null if the bases have too little of the target. */
export function makeDelta(target: Uint8Array, offered: readonly Uint8Array[]): Delta | null {
  const found = findCopies(viewOf(target), offered.map(viewOf));
  const given = offered.map(() => 0);
  for (const { base, length } of found) given[base]! += length;
  const used = [...given.keys()].filter((base) => given[base]! >= BYTES_PER_BASE_MIN);
  const copies = found.filter(({ base }) => used.includes(base));
  if (copies.length === 0) return null;
  return {
    bytes: encodeDelta(target, copies, used),
    used,
    copiedBytes: used.reduce((sum, base) => sum + given[base]!, 0),
    longestCopy: copies.reduce((best, copy) => (copy.length > best.length ? copy : best)),
  };
}

/** By the hash of a block: 1 + its offset + its base. All calls use it in turn. */
let slots: Uint32Array | undefined;

function findCopies(target: DataView, bases: readonly DataView[]): readonly Copy[] {
  const table = (slots ??= new Uint32Array(1 << SLOT_BITS)).fill(0);
  for (const [base, view] of bases.entries()) indexBlocks(table, view, base);
  const copies: Copy[] = [];
  let [at, done] = [0, 0];
  let last: Copy | null = null;
  while (at + BLOCK_BYTES <= target.byteLength) {
    const slot = table[hashOfBlock(target, at) >>> (32 - SLOT_BITS)]! - 1;
    const base = slot % BLOCK_BYTES;
    const inPlace: Copy | null =
      last && copyAround(target, at, done, bases, last.base, last.from + at - last.to, last);
    const indexed: Copy | null =
      slot < 0 ? null : copyAround(target, at, done, bases, base, slot - base, last);
    const copy: Copy | null = longerOf(inPlace, indexed);
    if (copy === null) {
      // Takes longer strides through new content. An odd stride still meets the start of a block.
      at += 1 + 2 * ((at - done) >> 10);
    } else {
      copies.push((last = copy));
      at = done = copy.to + copy.length;
    }
  }
  return copies;
}

function longerOf(first: Copy | null, second: Copy | null): Copy | null {
  return (second?.length ?? 0) > (first?.length ?? 0) ? second : first;
}

function indexBlocks(table: Uint32Array, view: DataView, base: number): void {
  // Backwards, so that the first of equal blocks stays, which gives the longest copy.
  const end = view.byteLength - (view.byteLength % BLOCK_BYTES);
  for (let at = end - BLOCK_BYTES; at >= 0; at -= BLOCK_BYTES)
    table[hashOfBlock(view, at) >>> (32 - SLOT_BITS)] = 1 + at + base;
}

/** Extends a match of `at` with `from` both ways, but not below `done`. Null if it is too short. */
function copyAround(
  target: DataView,
  at: number,
  done: number,
  bases: readonly DataView[],
  base: number,
  from: number,
  last: Copy | null,
): Copy | null {
  const source = bases[base]!;
  const room = Math.min(target.byteLength - at, source.byteLength - from);
  if (room < 4 || target.getInt32(at) !== source.getInt32(from)) return null;
  let [ahead, back] = [4, 0];
  while (ahead + 4 <= room && target.getInt32(at + ahead) === source.getInt32(from + ahead))
    ahead += 4;
  while (ahead < room && target.getUint8(at + ahead) === source.getUint8(from + ahead)) ahead += 1;
  const backMax = Math.min(from, at - done);
  while (back < backMax && target.getUint8(at - back - 1) === source.getUint8(from - back - 1))
    back += 1;
  const isNear = last?.base === base && Math.abs(from - at - last.from + last.to) < NEAR_BYTES;
  if (back + ahead < (isNear ? BLOCK_BYTES : FAR_COPY_BYTES_MIN)) return null;
  return { base, from: from - back, to: at - back, length: back + ahead };
}

function encodeDelta(
  target: Uint8Array,
  copies: readonly Copy[],
  used: readonly number[],
): Uint8Array {
  const steps: number[] = [];
  const newBytes: Uint8Array[] = [];
  const ends = used.map(() => 0);
  let done = 0;
  for (const { base, from, to, length } of copies) {
    const number = used.indexOf(base);
    const distance = from - ends[number]! - (to - done);
    const source = ((distance << 1) ^ (distance >> 31)) * BASES_MAX + number;
    for (const each of [to - done, length, source]) pushNumber(steps, each);
    newBytes.push(target.subarray(done, to));
    [ends[number], done] = [from + length, to + length];
  }
  const head: number[] = [];
  pushNumber(head, steps.length);
  return Buffer.concat([Buffer.from(head.concat(steps)), ...newBytes, target.subarray(done)]);
}

function pushNumber(bytes: number[], number: number): void {
  let rest = number;
  for (; rest >= 0x80; rest >>>= 7) bytes.push(0x80 | (rest & 0x7f));
  bytes.push(rest);
}

/** Fills `target`. False if the delta is malformed, or makes another number of bytes. */
export function applyDelta(
  delta: Uint8Array,
  bases: readonly Uint8Array[],
  target: Uint8Array,
): boolean {
  let at = 0;
  const nextNumber = (): number => {
    for (let [value, shift] = [0, 0]; shift < 28 && at < delta.length; shift += 7) {
      const byte = delta[at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    // Fails each of the checks below.
    return 2 ** 29;
  };
  const stepsEnd = nextNumber() + at;
  const ends = bases.map(() => 0);
  let [next, done] = [stepsEnd, 0];
  while (at < stepsEnd) {
    const count = nextNumber();
    const length = nextNumber();
    const source = nextNumber();
    const [number, zigzag] = [source % BASES_MAX, source >>> 2];
    const base = bases[number];
    if (base === undefined || length < BLOCK_BYTES) return false;
    const from = ends[number]! + count + ((zigzag >>> 1) ^ -(zigzag & 1));
    if (from < 0 || from + length > base.length) return false;
    if (next + count > delta.length || done + count + length > target.length) return false;
    copyBytes(delta, next, target, done, count);
    copyBytes(base, from, target, done + count, length);
    ends[number] = from + length;
    next += count;
    done += count + length;
  }
  if (at !== stepsEnd || delta.length - next !== target.length - done) return false;
  copyBytes(delta, next, target, done, delta.length - next);
  return true;
}

function copyBytes(
  source: Uint8Array,
  from: number,
  target: Uint8Array,
  to: number,
  length: number,
): void {
  // A view takes longer to make than a few bytes take to copy.
  if (length > 48) target.set(new Uint8Array(source.buffer, source.byteOffset + from, length), to);
  else for (let at = 0; at < length; at++) target[to + at] = source[from + at]!;
}
