/**
 * Layout of packed entries in the working directory's record. Has only the parts that scan threads
 * need to detect unchanged files without loading the rest of the program. `tree/snapshot/entry.ts`
 * has worknode, hash and base.
 *
 *     entry = flags (u8) ‖ worknode (16) ‖ hash of the content (32)
 *             ‖ size, mtime, ctime, birth time, inode (five doubles LE)
 *             ‖ length of path (u16 LE) ‖ length of base (u32 LE) ‖ path ‖ base in CBOR
 *
 * The two lowest bits of `flags` are the type. `stamped` says that the five numbers are valid, and
 * `hasPrivacy` that the two bits above it are. `ownMode` is set if the mode on disk said otherwise
 * than `private`. `ownMode` without `hasPrivacy` stands for a closed mode, such as 640, of a worknode
 * that isn't private.
 */
import type { NodeType } from './op.js';
import type { FileStat } from '../ports.js';

export const PACKED_NODE_TYPES: readonly NodeType[] = ['folder', 'file', 'symlink'];
const TYPE_BITS = 3;
export const PACKED_FLAG_BITS = {
  stamped: 4,
  executable: 8,
  invalid: 16,
  hasPrivacy: 32,
  private: 64,
  ownMode: 128,
} as const;

export const PACKED_STAT_OFFSET = 1 + 16 + 32;
export const PATH_LENGTH_OFFSET = PACKED_STAT_OFFSET + 40;
export const BASE_LENGTH_OFFSET = PATH_LENGTH_OFFSET + 2;
export const PACKED_HEADER_BYTES = BASE_LENGTH_OFFSET + 4;

/** Checks that the file of the packed entry at `at` hasn't changed since it was stamped. */
export function matchesPackedStat(view: DataView, at: number, now: FileStat): boolean {
  const flags = view.getUint8(at);
  return (
    (flags & PACKED_FLAG_BITS.stamped) !== 0 &&
    view.getFloat64(at + PACKED_STAT_OFFSET + 8, true) === now.mtimeMs &&
    view.getFloat64(at + PACKED_STAT_OFFSET, true) === now.size &&
    view.getFloat64(at + PACKED_STAT_OFFSET + 16, true) === now.ctimeMs &&
    view.getFloat64(at + PACKED_STAT_OFFSET + 32, true) === now.ino &&
    ((flags & PACKED_FLAG_BITS.executable) !== 0) === now.executable &&
    PACKED_NODE_TYPES[flags & TYPE_BITS] === now.kind
  );
}

/** The end of the packed entry at `at`, or null if the bytes hold no entry. */
export function packedEntryEnd(bytes: Buffer, at: number): number | null {
  if (at + PACKED_HEADER_BYTES > bytes.length) return null;
  // Makes no call, because each command runs this for all entries before V8 has optimised it.
  const path = at + PATH_LENGTH_OFFSET;
  const base = at + BASE_LENGTH_OFFSET;
  const low = bytes[base]! | (bytes[base + 1]! << 8) | (bytes[base + 2]! << 16);
  const pathLength = bytes[path]! | (bytes[path + 1]! << 8);
  const end = at + PACKED_HEADER_BYTES + pathLength + low + bytes[base + 3]! * 0x100_0000;
  return end > bytes.length ? null : end;
}

/** Start of a packed entry's path, which ends at `packedPathEnd`. */
export function packedPathStart(at: number): number {
  return at + PACKED_HEADER_BYTES;
}

export function packedPathEnd(bytes: Buffer, at: number): number {
  return at + PACKED_HEADER_BYTES + uint16At(bytes, at + PATH_LENGTH_OFFSET);
}

/** Little-endian. Buffer's own readers check their arguments, which shows with 100,000 entries. */
function uint16At(bytes: Buffer, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

export function packedPath(bytes: Buffer, at: number): string {
  return bytes.toString('utf8', packedPathStart(at), packedPathEnd(bytes, at));
}

/** The first three bytes of the worknode's id, as a number. */
export function packedNodePrefix(view: DataView, at: number): number {
  return view.getUint32(at + 1) >>> 8;
}

/** Only text documents have a base. */
export function hasPackedBase(view: DataView, at: number): boolean {
  return view.getUint32(at + BASE_LENGTH_OFFSET) !== 0;
}

export function packedType(bytes: Buffer, at: number): NodeType {
  return PACKED_NODE_TYPES[bytes[at]! & TYPE_BITS] ?? 'file';
}
