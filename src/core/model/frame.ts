/**
 * Frames: the form of one commit in a segment and in a sync message. A frame leaves out the parts
 * that its position in the log determines: workspace, device, epoch, seq, prev, an unchanged
 * capability, and each group's hash and length. The reader rebuilds the canonical header before
 * hashing. No other file knows this layout.
 *
 *   record  = length(u32 LE) crc32c(u32 LE) payload
 *   payload = CBOR [hlc, deps, cap | null, kind, [group…], sig | null, prev | null]
 *   group   = [form, ops, bytes]                present
 *           | [form, ops, hash, bytes-length]   detached
 *           | [form, ops, hash, bytes-length, bytes]   replaced by a stand-in
 *
 * A null `cap` means the capability of the previous commit in this log. Only the first frame of a
 * log that continues another one has `prev`.
 */
import {
  asArray,
  asBytes,
  asUint,
  encodeCanonical,
  decodeCanonicalNoCopy,
} from '../encoding/canonical.js';
import { fromHex, toHex } from '../bytes.js';
import type { Hlc } from './hlc.js';
import { bytes, hex, id, list, nullable, record, type Codec } from '../encoding/codec.js';
import {
  commitId,
  GROUP_FORM_CODEC,
  groupHash,
  COMMIT_KIND_CODEC,
  HLC_CODEC,
  type Commit,
  type GroupRef,
  type Header,
} from './commit.js';
import { crc32c } from '../encoding/crc32c.js';
import { WnError } from '../errors.js';
import {
  logId,
  NO_WORKSPACE,
  type CapId,
  type CommitId,
  type DeviceId,
  type Epoch,
  type WorkspaceId,
} from './ids.js';
import { DEPS_MAX, FRAME_BYTES_MAX, COMMIT_OP_GROUPS_MAX } from '../limits.js';

/** The header fields that follow from a frame's position in its log. */
export interface FramePosition {
  readonly ws: WorkspaceId;
  readonly dev: DeviceId;
  readonly epoch: Epoch;
  readonly seq: number;
  /** The previous commit in this log; null for the first. */
  readonly prev: CommitId | null;
  /** The capability of the previous commit; null for the first. */
  readonly cap: CapId | null;
}

/** A group with its reference in the header. Its bytes are null if they are detached. */
interface GroupEntry {
  readonly ref: GroupRef;
  readonly bytes: Uint8Array | null;
}

const GROUP_ENTRY: Codec<GroupEntry> = {
  encode({ ref: { form, ops, hash, bytes: length, isStandIn }, bytes }) {
    const head = [GROUP_FORM_CODEC.encode(form), ops];
    if (bytes === null) return [...head, fromHex(hash), length];
    return isStandIn === true ? [...head, fromHex(hash), length, bytes] : [...head, bytes];
  },
  decode(value) {
    const parts = asArray(value, 'group entry');
    const form = GROUP_FORM_CODEC.decode(parts[0]);
    const ops = asUint(parts[1], 'count of operations');
    if (parts.length === 3) {
      const bytes = asBytes(parts[2], 'group');
      return { ref: { hash: groupHash(bytes), bytes: bytes.byteLength, ops, form }, bytes };
    }
    const isStandIn = parts.length === 5 && form === 'plain';
    const [, , hash, length, standIn] = asArray(parts, 'detached group', isStandIn ? 5 : 4);
    const ref = {
      hash: toHex(asBytes(hash, 'group hash', 32)),
      bytes: asUint(length, 'group length'),
      ops,
      form,
    };
    if (!isStandIn) return { ref, bytes: null };
    return { ref: { ...ref, isStandIn }, bytes: asBytes(standIn, 'stand-in') };
  },
};

/** A list codec that rejects more than `most` items before decoding any. */
function bounded<T>(what: string, item: Codec<T>, most: number): Codec<readonly T[]> {
  const { encode, decode } = list(what, item);
  const counted: typeof decode = (value) => {
    if (asArray(value, what).length <= most) return decode(value);
    throw new WnError('invalid', 'a frame over its bounds');
  };
  return { encode, decode: counted };
}

const PAYLOAD = record('frame', {
  hlc: HLC_CODEC,
  deps: bounded('deps', hex('dep'), DEPS_MAX),
  cap: nullable(id('capability')),
  kind: COMMIT_KIND_CODEC,
  groups: bounded('groups', GROUP_ENTRY, COMMIT_OP_GROUPS_MAX),
  sig: nullable(bytes('signature', 64)),
  prev: nullable(hex('prev')),
});

/** Encodes a commit. Of its position, only the previous commit matters. */
export function encodePayload(
  { header, groups, sig }: Commit,
  place: Pick<FramePosition, 'prev' | 'cap'>,
): Uint8Array {
  const { hlc, deps, kind } = header;
  const cap = header.cap === place.cap ? null : header.cap;
  const prev = header.prev === place.prev ? null : header.prev;
  const entries = header.groups.map((ref, index) => ({ ref, bytes: groups[index] ?? null }));
  return encodeCanonical(PAYLOAD.encode({ hlc, deps, cap, kind, groups: entries, sig, prev }));
}

/**
 * Rebuilds a commit from a payload. Its groups are views of the payload's bytes. Throws `invalid`.
 */
export function decodePayload(payload: Uint8Array, place: FramePosition): Commit {
  const decoded = PAYLOAD.decode(decodeCanonicalNoCopy(payload, FRAME_BYTES_MAX));
  const { hlc, deps, cap, kind, groups, sig, prev } = decoded;
  if (prev !== null && place.prev !== null)
    throw new WnError('invalid', 'a second chain in one log');
  const header: Header = {
    ws: kind === 'genesis' ? NO_WORKSPACE : place.ws,
    dev: place.dev,
    epoch: place.epoch,
    seq: place.seq,
    prev: prev ?? place.prev,
    deps,
    hlc,
    cap: cap ?? place.cap,
    kind,
    groups: groups.map((group) => group.ref),
  };
  return {
    id: commitId(header),
    log: logId(place.dev, place.epoch),
    header,
    groups: groups.map((group) => group.bytes),
    sig,
  };
}

export interface FramedGroup {
  readonly ops: number;
  /** Null if the group is detached or sealed. */
  readonly readable: Uint8Array | null;
}

/** Like `decodePayload`, without hashing. Null unless the commit has this time. Throws `invalid`. */
export function groupsInPayload(payload: Uint8Array, hlc: Hlc): readonly FramedGroup[] | null {
  const frame = asArray(decodeCanonicalNoCopy(payload, FRAME_BYTES_MAX), 'frame');
  if (HLC_CODEC.decode(frame[0]) !== hlc) return null;
  return asArray(frame[4], 'groups').map((entry) => {
    const parts = asArray(entry, 'group entry');
    const isReadable = parts.length !== 4 && GROUP_FORM_CODEC.decode(parts[0]) !== 'sealed';
    const readable = isReadable ? asBytes(parts.at(-1), 'group') : null;
    return { ops: asUint(parts[1], 'count of operations'), readable };
  });
}

/** Checks for a detached group, without the hashing that `decodePayload` does. Throws `invalid`. */
export function hasDetachedGroup(payload: Uint8Array): boolean {
  const groups = asArray(decodeCanonicalNoCopy(payload, FRAME_BYTES_MAX), 'frame')[4];
  return asArray(groups, 'groups').some((entry) => asArray(entry, 'group entry').length === 4);
}

/** Whether the next commit continues the same change. Hashes nothing. Throws `invalid`. */
export function isPartOfChange(payload: Uint8Array): boolean {
  return PAYLOAD.decode(decodeCanonicalNoCopy(payload, FRAME_BYTES_MAX)).kind === 'part';
}

export const RECORD_HEAD_BYTES = 8;

/** Builds a record: length, CRC-32C of the payload, payload. */
export function encodeRecord(payload: Uint8Array): Uint8Array {
  const record = Buffer.allocUnsafe(RECORD_HEAD_BYTES + payload.byteLength);
  writeRecord(payload, record, 0);
  return record;
}

/** Writes a record into `room` at `at`. */
export function writeRecord(payload: Uint8Array, room: Buffer, at: number): void {
  room.writeUInt32LE(payload.byteLength, at);
  room.writeUInt32LE(crc32c(payload), at + 4);
  room.set(payload, at + RECORD_HEAD_BYTES);
}

/** The payloads of a file's records, up to the first that is torn or damaged. None without a file. */
export function payloadsIn(file: Uint8Array | null): Uint8Array[] {
  const payloads: Uint8Array[] = [];
  if (file === null) return payloads;
  for (let read = readRecord(file, 0); read.ok; read = readRecord(file, read.next))
    payloads.push(read.payload);
  return payloads;
}

export type ReadRecordResult =
  | { readonly ok: true; readonly payload: Uint8Array; readonly next: number }
  /** `torn`: the bytes end before the record does. `damaged`: the bytes are complete but wrong. */
  | { readonly ok: false; readonly why: 'end' | 'torn' | 'damaged' };

/** Reads the record at `at`. Never throws. */
export function readRecord(
  bytes: Uint8Array,
  at: number,
  payloadMax = FRAME_BYTES_MAX,
): ReadRecordResult {
  if (at === bytes.byteLength) return { ok: false, why: 'end' };
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (at + RECORD_HEAD_BYTES > bytes.byteLength) return { ok: false, why: 'torn' };
  const length = view.getUint32(at, true);
  if (length === 0 || length > payloadMax) return { ok: false, why: 'damaged' };
  const next = at + RECORD_HEAD_BYTES + length;
  if (next > bytes.byteLength) return { ok: false, why: 'torn' };
  const payload = bytes.subarray(at + RECORD_HEAD_BYTES, next);
  if (crc32c(payload) !== view.getUint32(at + 4, true)) return { ok: false, why: 'damaged' };
  return { ok: true, payload, next };
}
