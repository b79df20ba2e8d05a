/**
 * The worknodes that the strong log has touched: those of the last checkpoint, and the changes
 * since. Immutable, so earlier versions stay valid.
 */
import {
  asArray,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import {
  bytes,
  flag,
  id,
  list,
  nullable,
  identityCodec,
  record,
  uint,
  union,
  type Decoded,
} from '../../core/encoding/codec.js';
import { cachedFromHex } from '../../core/bytes.js';
import { encodeRecord } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import { FRAME_BYTES_MAX } from '../../core/limits.js';
import { assert } from '../../core/errors.js';
import { NODE_ID_CODEC, FIELD_PATH_CODEC } from './actions.js';
import { HASH_BYTES } from './merkle.js';
import { WINNER_CODEC } from './outcome.js';
import type { NodeState } from './state.js';
import type { CheckpointRecords } from './storedRecords.js';
import { Trie } from './trie.js';
import { fieldKey } from './worknodes.js';

/**
 * A field's value as the state stores it. A long value is stored as its hash; the ledger has the
 * full value in the entry that wrote it. An unset value is encoded as an empty list.
 */
const KEPT = union('value', 'kept', {
  whole: { value: identityCodec<Canonical>((value) => value ?? null) },
  hash: { hash: bytes('hash of a value', HASH_BYTES) },
});
export type ValueOrHash = Decoded<typeof KEPT> | { readonly kept: 'unset' };

/** The last accepted write of one field. */
const OWNED = record('field', {
  path: FIELD_PATH_CODEC,
  type: uint('type of field'),
  value: {
    encode: (value: ValueOrHash) => (value.kept === 'unset' ? [] : KEPT.encode(value)),
    decode: (value: Canonical | undefined): ValueOrHash =>
      asArray(value, 'value').length === 0 ? { kept: 'unset' } : KEPT.decode(value),
  },
  index: uint('index of a write'),
  author: id('author'),
  timeMs: uint('time of a write'),
  released: flag,
});
export type OwnedField = Decoded<typeof OWNED>;

const CLAIM = record('claim', {
  token: uint('token'),
  owner: id('owner'),
  leaseMs: uint('lease'),
  renewal: uint('count of renewals'),
  /** Time of the entry that made the claim. */
  timeMs: uint('time of a claim'),
});
export type LedgerClaim = Decoded<typeof CLAIM>;

const WORKNODE = record('worknode', {
  id: NODE_ID_CODEC,
  created: nullable(uint('index of a create')),
  deleted: nullable(WINNER_CODEC),
  fields: list('fields', OWNED),
  claim: nullable(CLAIM),
});

/** The offset of the worknode's id in a record, after the CBOR headers of the array and the id. */
export const NODE_KEY_OFFSET = 2;

export class NodeStates {
  static readonly none = new NodeStates(null, Trie.empty(), 0, Trie.empty());

  private constructor(
    private readonly stored: CheckpointRecords | null,
    /** Null for a stored worknode that was dropped. */
    private readonly changed: Trie<NodeState | null>,
    readonly size: number,
    /** Cache of all claims by worknode. Null until the first call of `claims`. */
    private claimed: Trie<LedgerClaim> | null,
  ) {}

  static stored(records: CheckpointRecords): NodeStates {
    return new NodeStates(records, Trie.empty(), records.count, null);
  }

  get(id: NodeId): NodeState | undefined {
    const changed = this.changed.get(id);
    if (changed !== undefined) return changed ?? undefined;
    const place = this.placeOf(id);
    return place === -1 ? undefined : this.decoded(place)[1];
  }

  private placeOf(id: NodeId): number {
    return this.stored?.find(cachedFromHex(id)) ?? -1;
  }

  private decoded(place: number): readonly [NodeId, NodeState] {
    assert(
      this.stored !== null,
      () => `stored worknode ${place} was read, but no checkpoint is loaded`,
    );
    return decodeNode(decodeCanonical(this.stored.payload(place), FRAME_BYTES_MAX));
  }

  has(id: NodeId): boolean {
    const changed = this.changed.get(id);
    return changed === undefined ? this.placeOf(id) !== -1 : changed !== null;
  }

  with(id: NodeId, state: NodeState): NodeStates {
    const { claim } = state;
    const claimed = claim === null ? this.claimed?.without(id) : this.claimed?.with(id, claim);
    const size = this.size + (this.has(id) ? 0 : 1);
    return new NodeStates(this.stored, this.changed.with(id, state), size, claimed ?? null);
  }

  without(id: NodeId): NodeStates {
    if (!this.has(id)) return this;
    const isStored = this.placeOf(id) !== -1;
    const changed = isStored ? this.changed.with(id, null) : this.changed.without(id);
    return new NodeStates(this.stored, changed, this.size - 1, this.claimed?.without(id) ?? null);
  }

  /** Yields worknodes in the order of their ids. */
  *entries(): Generator<readonly [id: NodeId, state: NodeState]> {
    for (const part of this.parts()) yield typeof part === 'number' ? this.decoded(part) : part;
  }

  /** Yields claims in the order of their worknodes' ids. */
  claims(): Generator<readonly [id: NodeId, claim: LedgerClaim]> {
    this.claimed ??= this.findClaims();
    return this.claimed.entries();
  }

  private findClaims(): Trie<LedgerClaim> {
    let found = Trie.empty<LedgerClaim>();
    for (const part of this.parts()) {
      if (typeof part === 'number' && !mayHaveClaim(this.stored!.payload(part))) continue;
      const [id, { claim }] = typeof part === 'number' ? this.decoded(part) : part;
      if (claim !== null) found = found.with(id, claim);
    }
    return found;
  }

  /** Yields the framed records of a checkpoint. */
  *records(): Generator<Uint8Array> {
    for (const part of this.parts()) {
      if (typeof part === 'number') yield this.stored!.record(part);
      else yield encodeRecord(encodeCanonical(encodeNode(...part)));
    }
  }

  /**
   * Yields unchanged stored worknodes as their places, and changed ones, in the order of their ids.
   */
  private *parts(): Generator<number | readonly [id: NodeId, state: NodeState]> {
    const { stored } = this;
    const count = stored?.count ?? 0;
    let place = 0;
    for (const [id, state] of this.changed.entries()) {
      const key = cachedFromHex(id);
      for (let order = -1; place < count; place++) {
        order = stored!.compare(place, key);
        if (order > 0) break;
        if (order < 0) yield place;
      }
      if (state !== null) yield [id, state];
    }
    for (; place < count; place++) yield place;
  }
}

function encodeNode(id: NodeId, { fields, ...node }: NodeState): Canonical {
  const byKey = [...fields].sort(([a], [b]) => (a < b ? -1 : 1));
  return WORKNODE.encode({ id, ...node, fields: byKey.map(([, owned]) => owned) });
}

function decodeNode(value: Canonical): readonly [NodeId, NodeState] {
  const { id, fields, ...node } = WORKNODE.decode(value);
  return [id, { ...node, fields: new Map(fields.map((field) => [fieldKey(field.path), field])) }];
}

/**
 * Returns false if an encoded worknode surely has no claim, without decoding it. The claim is the
 * record's last field, so a record without one ends in a CBOR null.
 */
function mayHaveClaim(record: Uint8Array): boolean {
  if (record.at(-1) !== CBOR_NULL) return true;
  // A claim ends with a time, whose last byte may equal CBOR null by chance. In that case an
  // integer's head byte comes 1, 2, 4 or 8 bytes earlier.
  return UINT_HEADS.some(([head, width]) => record.at(-1 - width) === head);
}

const CBOR_NULL = 0xf6;
const UINT_HEADS = [
  [0x18, 1],
  [0x19, 2],
  [0x1a, 4],
  [0x1b, 8],
] as const;
