/**
 * Content-defined chunking: FastCDC with normalised chunking (Xia et al., USENIX ATC 2016). An
 * insertion changes only the chunks around it. The cuts affect how much is stored, not what is
 * valid. `repo/blobs/blobs.ts` stores the chunks.
 */
import { CHUNK_BYTES_AVG, CHUNK_BYTES_MAX, CHUNK_BYTES_MIN } from '../limits.js';

const GEAR = gearTable();

/** 256 words of xorshift32 (Marsaglia, 2003) from a fixed seed. V8 is faster with signed ones. */
function gearTable(): Int32Array {
  const gear = new Int32Array(256);
  let state = 0x9e3779b9;
  for (let index = 0; index < gear.length; index++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    gear[index] = state;
  }
  return gear;
}

const AVERAGE_BITS = Math.round(Math.log2(CHUNK_BYTES_AVG));
/**
 * Normalised chunking makes a cut less likely before the average size and more likely after it.
 * This is level 2 of the paper. One random chunk in forty reaches the maximum size and is cut
 * regardless of its content; at level 1, one in seven. The masks take the high bits, since those
 * depend on the most bytes.
 */
const MASK_BEFORE = highBits(AVERAGE_BITS + 2);
const MASK_AFTER = highBits(AVERAGE_BITS - 2);

function highBits(count: number): number {
  return -1 << (32 - count);
}

/** Start and end of each chunk, in order, covering all bytes; none for no bytes. */
export function* chunkBoundaries(
  bytes: Uint8Array,
): Iterable<readonly [start: number, end: number]> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let start = 0; start < bytes.byteLength;) {
    const end = cut(view, start);
    yield [start, end];
    start = end;
  }
}

/** V8 optimises a function that is called often far better than one long loop. */
const STRETCH_BYTES = 4096;
/** The hash at the end of the last stretch. In a plain variable, V8 may box it. */
const CARRIED = new Int32Array(1);

function cut(bytes: DataView, start: number): number {
  const last = Math.min(start + CHUNK_BYTES_MAX, bytes.byteLength);
  const average = Math.min(start + CHUNK_BYTES_AVG, last);
  CARRIED[0] = 0;
  for (let at = start + CHUNK_BYTES_MIN; at < last;) {
    const end = Math.min(at + STRETCH_BYTES, at < average ? average : last);
    const found = cutInStretch(bytes, at, end, at < average ? MASK_BEFORE : MASK_AFTER);
    if (found > 0) return found;
    at = end;
  }
  return last;
}

/** 0 if the stretch has no cut. Each `| 0` saves V8 a check in the loop. */
function cutInStretch(bytes: DataView, from: number, to: number, bits: number): number {
  const mask = bits | 0;
  const wordsEnd = (to - 3) | 0;
  let hash = CARRIED[0]!;
  let at = from | 0;
  // Skips words without a cut, which takes half as long as going by bytes.
  for (; at < wordsEnd; at = (at + 4) | 0) {
    const word = bytes.getInt32(at, true);
    const first = ((hash << 1) + GEAR[word & 0xff]!) | 0;
    const second = ((first << 1) + GEAR[(word >>> 8) & 0xff]!) | 0;
    const third = ((second << 1) + GEAR[(word >>> 16) & 0xff]!) | 0;
    const fourth = ((third << 1) + GEAR[word >>> 24]!) | 0;
    if (!(first & mask && second & mask && third & mask && fourth & mask)) break;
    hash = fourth;
  }
  for (; at < to; at++) {
    hash = ((hash << 1) + GEAR[bytes.getUint8(at)]!) | 0;
    if ((hash & mask) === 0) return at + 1;
  }
  CARRIED[0] = hash;
  return 0;
}
