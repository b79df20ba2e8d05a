/**
 * Entries of the strong log: encoding of their data, the hash chain, and the leaves of the Merkle
 * tree.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  record,
  uint,
  validated,
  enumByIndex,
  type Codec,
  type Decoded,
  type DecodedFields,
} from '../../core/encoding/codec.js';
import { concat, fromHex, cachedFromHex } from '../../core/bytes.js';
import { hashEncoded } from '../../core/model/crypto.js';
import { STRONG_ENTRY_BYTES_MAX } from '../limits.js';
import { leafHash } from './merkle.js';
import { SIGNED_REQUEST_CODEC } from './request.js';
import type { StrongEntryType, GroupId, SignedRequest } from './types.js';

const DATA = record('entry', {
  /** The leader's wall clock, but never less than the previous entry's time. */
  timeMs: validated(uint('time of an entry'), (timeMs) => timeMs < 2 ** 48, 'an invalid time'),
  signed: SIGNED_REQUEST_CODEC,
});
export type EntryData = Decoded<typeof DATA>;

/** Caches the decoded data of entries that were just proposed or read. */
const known = new WeakMap<Uint8Array, EntryData>();

export function encodeEntryData(timeMs: number, signed: SignedRequest): Uint8Array {
  const data = encodeCanonical(DATA.encode({ timeMs, signed }));
  // Don't cache oversized data: other members fail to decode it, and this member must fail too, or
  // their outcomes would differ.
  if (data.byteLength <= STRONG_ENTRY_BYTES_MAX) known.set(data, { timeMs, signed });
  return data;
}

/** Throws `invalid`. */
export function decodeEntryData(data: Uint8Array): EntryData {
  return known.getOrInsertComputed(data, () =>
    DATA.decode(decodeCanonical(data, STRONG_ENTRY_BYTES_MAX)),
  );
}

/** Frees the decoded form, which is ten times as large as the data. */
export function forgetDecodedEntry(data: Uint8Array): void {
  known.delete(data);
}

const ENTRY_TYPE: Codec<StrongEntryType> = enumByIndex('type of entry', [
  'normal',
  'confChange',
  'recovery',
  'move',
]);
export const { encode: typeNumber, decode: asEntryType } = ENTRY_TYPE;

/**
 * An entry of the log. `data` is empty, or `CBOR [time, signed]`, a recovery (`recovery.ts`) or a
 * move (`move.ts`).
 */
export const ENTRY_FIELD_CODECS = {
  index: uint('index of an entry'),
  term: uint('term of an entry'),
  type: ENTRY_TYPE,
  data: bytes('data of an entry'),
};
export type StrongEntry = DecodedFields<typeof ENTRY_FIELD_CODECS>;

/** The parts of an entry from Raft, which never carries a recovery or a move. */
export const RAFT_ENTRY_FIELD_CODECS = {
  ...ENTRY_FIELD_CODECS,
  type: enumByIndex('type of entry', ['normal', 'confChange']),
};

/** The start of the hash chain, used as the hash before entry 1. */
export function initialChainHash(group: GroupId): Uint8Array {
  return fromHex(group);
}

export function entryHash(
  group: GroupId,
  { index, term, type, data }: StrongEntry,
  prev: Uint8Array,
): Uint8Array {
  return hashEncoded('wn/entry/1', [
    cachedFromHex(group),
    index,
    term,
    typeNumber(type),
    prev,
    data,
  ]);
}

/** The hashes of an entry and its outcome, which together form a leaf of the tree. */
export interface Leaf {
  readonly entry: Uint8Array;
  readonly outcome: Uint8Array;
}

/**
 * CBOR prefixes of a two-element list and of 32 bytes. Written by hand for speed, because every
 * entry is hashed.
 */
const [PAIR, BYTES_32] = [Uint8Array.of(0x82, 0x58, 0x20), Uint8Array.of(0x58, 0x20)];

export function encodeLeaf({ entry, outcome }: Leaf): Uint8Array {
  return concat([PAIR, entry, BYTES_32, outcome]);
}

export function entryLeafHash(leaf: Leaf): Uint8Array {
  return leafHash(encodeLeaf(leaf));
}
