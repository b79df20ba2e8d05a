/**
 * A path of the working directory, as it was when the file last matched its worknode. Every command
 * reads all entries, so their packed form is made for speed. `state.ts` stores them.
 */
import { cachedFromHex, toHex, writeHex } from '../../core/bytes.js';
import {
  asArray,
  asUint,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import type { NodeType } from '../../core/model/op.js';
import {
  BASE_LENGTH_OFFSET,
  PACKED_HEADER_BYTES,
  PACKED_FLAG_BITS,
  packedEntryEnd,
  packedPath,
  packedType,
  PATH_LENGTH_OFFSET,
  PACKED_STAT_OFFSET,
  PACKED_NODE_TYPES,
} from '../../core/model/packedFile.js';
import type { FileStat } from '../../core/ports.js';
import type { TextOpId } from '../../crdt/text/op.js';
import type { Eol, EolAndBom } from '../../core/text/textForm.js';
import type { CrdtName, Field, FieldOrUnset, FieldValue } from '../fields/field.js';
import type { RecordedPrivacy } from './privacy.js';

/** Attributes that must be equal for a file to count as untouched. */
export type StatSignature = Pick<
  FileStat,
  'size' | 'mtimeMs' | 'ctimeMs' | 'birthtimeMs' | 'ino' | 'executable'
>;

/** Longer than the clock tick of any file system that we met, except those with whole seconds. */
const RACY_MS = 10;
/** A time in whole seconds may come from FAT, which keeps only even ones. */
const FAT_STEP_MS = 2_000;

/**
 * The stat signature to record. If a file changed so recently that another change could leave the
 * same signature ("racy Git"), `mtimeMs` becomes -1, so the next scan reads the file again.
 */
export function statSignatureOf(stat: StatSignature, nowMs: number): StatSignature {
  const { size, ctimeMs, birthtimeMs, ino, executable } = stat;
  const isRecent = (ms: number): boolean =>
    ms >= nowMs - RACY_MS - (ms % 1_000 === 0 ? FAT_STEP_MS : 0);
  const racy = isRecent(stat.mtimeMs) || isRecent(ctimeMs);
  return { size, mtimeMs: racy ? -1 : stat.mtimeMs, ctimeMs, birthtimeMs, ino, executable };
}

/** A stat signature that matches no file, so the next scan reads the file's content. */
export function unreadSignature(executable: boolean): StatSignature {
  return { size: 0, mtimeMs: -1, ctimeMs: 0, birthtimeMs: 0, ino: 0, executable };
}

/**
 * Like `statSignatureOf`, for a file that `wn` has just written. Its ctime is recent, so the next
 * update would hash all of it, which takes seconds for a large one. But it has the older mtime of its
 * commit, which an edit replaces. Only a disk with whole seconds leaves time to set that back unseen.
 */
export function signatureAfterWrite(stat: StatSignature, nowMs: number): StatSignature {
  const { size, mtimeMs, ctimeMs } = stat;
  if (size <= TEXT_BYTES_MAX || ctimeMs % 1_000 === 0) return statSignatureOf(stat, nowMs);
  return { ...statSignatureOf({ ...stat, ctimeMs: mtimeMs }, nowMs), ctimeMs };
}

/** The document version that was on disk, and the fields rendered over it. */
export interface BaseVersion {
  readonly heads: readonly TextOpId[];
  readonly fields: ReadonlyMap<string, FieldOrUnset>;
  readonly form: EolAndBom;
  /**
   * Whether heads, fields and form determine the file's content. False if some ops of the document
   * were dead.
   */
  readonly exact: boolean;
}

export interface TreeEntry {
  readonly path: string;
  readonly node: NodeId;
  readonly type: NodeType;
  /** Null if the file must be read again, and for some folders that earlier versions wrote. */
  readonly stamp: StatSignature | null;
  /**
   * Tagged hash of the file's bytes when it last matched its worknode. For a folder: the digest of
   * its ignore rules if a scan may skip listing it (`listedFolders.ts`), else ''.
   */
  readonly hash: string;
  /** Packed `BaseVersion`, which `unpackBase` reads; null if the file isn't a text document. */
  readonly base: Uint8Array | null;
  /** Its front matter can't be read, or has a value that the schema didn't allow. */
  readonly invalid: boolean;
  /** Absent if nobody has looked at the mode yet, as in the entries of earlier versions. */
  readonly privacy?: RecordedPrivacy | undefined;
}

export function packEntry(entry: TreeEntry): Buffer {
  const { stamp, base, privacy } = entry;
  const [pathBytes, baseBytes] = [Buffer.byteLength(entry.path), base?.byteLength ?? 0];
  const bytes = Buffer.allocUnsafe(PACKED_HEADER_BYTES + pathBytes + baseBytes);
  bytes.fill(0, 0, PACKED_HEADER_BYTES);
  bytes[0] =
    PACKED_NODE_TYPES.indexOf(entry.type) |
    (stamp === null ? 0 : PACKED_FLAG_BITS.stamped) |
    (stamp?.executable === true ? PACKED_FLAG_BITS.executable : 0) |
    (privacy === undefined ? 0 : privacyFlags(privacy)) |
    (entry.invalid ? PACKED_FLAG_BITS.invalid : 0);
  writeHex(entry.node, bytes, 1);
  writeHex(entry.hash, bytes, 17);
  if (stamp !== null) {
    bytes.writeDoubleLE(stamp.size, PACKED_STAT_OFFSET);
    bytes.writeDoubleLE(stamp.mtimeMs, PACKED_STAT_OFFSET + 8);
    bytes.writeDoubleLE(stamp.ctimeMs, PACKED_STAT_OFFSET + 16);
    bytes.writeDoubleLE(stamp.birthtimeMs, PACKED_STAT_OFFSET + 24);
    bytes.writeDoubleLE(stamp.ino, PACKED_STAT_OFFSET + 32);
  }
  bytes.writeUInt16LE(pathBytes, PATH_LENGTH_OFFSET);
  bytes.writeUInt32LE(baseBytes, BASE_LENGTH_OFFSET);
  bytes.write(entry.path, PACKED_HEADER_BYTES);
  if (base !== null) bytes.set(base, PACKED_HEADER_BYTES + pathBytes);
  return bytes;
}

const NO_HASH = '00'.repeat(32);

/** Null for bytes that are no entry. */
export function unpackEntry(bytes: Buffer, at: number): TreeEntry | null {
  const next = packedEntryEnd(bytes, at);
  if (next === null) return null;
  const flags = bytes.readUInt8(at);
  const baseLength = bytes.readUInt32LE(at + BASE_LENGTH_OFFSET);
  const double = (index: number): number => bytes.readDoubleLE(at + PACKED_STAT_OFFSET + index * 8);
  return {
    path: packedPath(bytes, at),
    node: packedEntryNodeId(bytes, at),
    type: packedType(bytes, at),
    stamp:
      (flags & PACKED_FLAG_BITS.stamped) === 0
        ? null
        : {
            size: double(0),
            mtimeMs: double(1),
            ctimeMs: double(2),
            birthtimeMs: double(3),
            ino: double(4),
            executable: (flags & PACKED_FLAG_BITS.executable) !== 0,
          },
    hash: packedEntryHash(bytes, at),
    base: baseLength === 0 ? null : bytes.subarray(next - baseLength, next),
    invalid: hasPackedInvalidFlag(bytes, at),
    ...((flags & (PACKED_FLAG_BITS.hasPrivacy | PACKED_FLAG_BITS.ownMode)) !== 0 && {
      privacy: privacyOfFlags(flags),
    }),
  };
}

function privacyFlags({ isPrivate, hasOwnMode, wasClosed }: RecordedPrivacy): number {
  if (wasClosed === true) return PACKED_FLAG_BITS.ownMode;
  return (
    PACKED_FLAG_BITS.hasPrivacy |
    (isPrivate ? PACKED_FLAG_BITS.private : 0) |
    (hasOwnMode ? PACKED_FLAG_BITS.ownMode : 0)
  );
}

function privacyOfFlags(flags: number): RecordedPrivacy {
  if ((flags & PACKED_FLAG_BITS.hasPrivacy) === 0)
    return { isPrivate: false, hasOwnMode: false, wasClosed: true };
  return {
    isPrivate: (flags & PACKED_FLAG_BITS.private) !== 0,
    hasOwnMode: (flags & PACKED_FLAG_BITS.ownMode) !== 0,
  };
}

const CRDTS: readonly CrdtName[] = ['register', 'set', 'counter'];

function headsParts(heads: readonly TextOpId[]): Canonical {
  return heads.map((head): Canonical => [cachedFromHex(head.log), head.seq, head.index]);
}

/** CBOR for a list without items. It is the second byte of a base without heads. */
const EMPTY_LIST = 0x80;

/** A packed base with other heads. The base of a new file isn't unpacked for that. */
export function withHeads(base: Uint8Array, heads: readonly TextOpId[]): Uint8Array {
  if (base[1] !== EMPTY_LIST) return packBase({ ...unpackBase(base), heads });
  const packed = encodeCanonical(headsParts(heads));
  const bytes = new Uint8Array(base.length - 1 + packed.length);
  bytes.set(base, packed.length - 1);
  bytes.set(packed, 1);
  bytes[0] = base[0]!;
  return bytes;
}

export function packBase(base: BaseVersion): Uint8Array {
  const pooled = encodeCanonical([
    headsParts(base.heads),
    [...base.fields].map(([name, field]): Canonical =>
      field === 'unset' ? [name] : [name, CRDTS.indexOf(field.crdt), field.value],
    ),
    [base.form.eol, base.form.bom, base.exact],
  ]);
  // An entry lives long, and would keep a whole block of Node's pool in memory.
  return new Uint8Array(pooled);
}

export function unpackBase(bytes: Uint8Array): BaseVersion {
  const [heads, fields, form] = asArray(decodeCanonical(bytes), 'base', 3);
  const [eol, bom, exact] = asArray(form, 'form', 3);
  return {
    heads: asArray(heads, 'heads').map((part) => {
      const [log, seq, index] = asArray(part, 'head', 3);
      return {
        log: toHex(log as Uint8Array),
        seq: asUint(seq, 'seq'),
        index: asUint(index, 'index'),
      };
    }),
    fields: new Map(asArray(fields, 'fields').map(unpackField)),
    form: { eol: eol as Eol, bom: bom === true },
    exact: exact === true,
  };
}

function unpackField(part: Canonical): [string, FieldOrUnset] {
  const [name, crdt, value] = asArray(part, 'field');
  if (crdt === undefined) return [name as string, 'unset'];
  const field = { crdt: CRDTS[asUint(crdt, 'type')] ?? 'register', value: value as FieldValue };
  return [name as string, field as Field];
}

/** Whether a file, a link or a folder's list of names is unchanged since its stamp was taken. */
export function isUntouched({ type, stamp }: TreeEntry, now: FileStat): boolean {
  return (
    stamp !== null &&
    stamp.mtimeMs === now.mtimeMs &&
    stamp.size === now.size &&
    stamp.ctimeMs === now.ctimeMs &&
    stamp.ino === now.ino &&
    stamp.executable === now.executable &&
    type === now.kind
  );
}

export function packedEntryNodeId(bytes: Buffer, at: number): NodeId {
  return bytes.toString('hex', at + 1, at + 17);
}

export function packedEntryHash(bytes: Buffer, at: number): string {
  const hash = bytes.toString('hex', at + 17, at + 49);
  return hash === NO_HASH ? '' : hash;
}

export function hasPackedInvalidFlag(bytes: Buffer, at: number): boolean {
  return (bytes[at]! & PACKED_FLAG_BITS.invalid) !== 0;
}
