/**
 * The format of outcomes. They are hashed into the tree, so they contain no prose. `evaluate.ts`
 * computes them.
 */
import {
  decodeRosterRecord,
  encodeRosterRecord,
  type RosterRecord,
} from '../../caps/roster/records.js';
import {
  id,
  list,
  enumByName,
  nullable,
  optional,
  identityCodec,
  record,
  uint,
  union,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import { asBytes, type Canonical } from '../../core/encoding/canonical.js';
import { hashEncoded } from '../../core/model/crypto.js';
import type { StrongEffect } from '../../core/model/strong.js';
import { asValue } from '../../core/encoding/value.js';
import {
  NODE_NAME_CODEC,
  NODE_ID_CODEC,
  NODE_TYPE_CODEC,
  FIELD_PATH_CODEC,
  FIELD_VALUE_CODEC,
} from './actions.js';
import { CONFIGURATION_CODEC } from './configuration.js';
import { REJECTION_REASONS, type Configuration } from './types.js';

/** The earlier write or claim that caused a rejection. */
export const WINNER_CODEC = record('winner', {
  index: uint('index of the winner'),
  author: id('author'),
  /** The written value; null if there is none or it is too long to be kept. */
  value: identityCodec<Canonical>(asValue),
  /** Time of the winner's entry, in milliseconds since 1970. */
  timeMs: uint('time of the winner'),
});
export type Winner = Decoded<typeof WINNER_CODEC>;

/** A rejected transaction of a request with several. `place` is its position, from 0. */
const REFUSED = record('refused transaction', {
  place: uint('place of a transaction'),
  reason: enumByName('reason', REJECTION_REASONS),
  winner: nullable(WINNER_CODEC),
});
export type RefusedTransaction = Decoded<typeof REFUSED>;

/**
 * A change made by an accepted entry, effective from that entry's index: a new configuration, records
 * of the roster, or a change to a worknode (see `core/model/strong.ts`).
 */
export type Effect =
  | StrongEffect
  | { readonly effect: 'configured'; readonly configuration: Configuration }
  | { readonly effect: 'roster'; readonly records: readonly RosterRecord[] };

export function isWorknodeEffect(effect: Effect): effect is StrongEffect {
  return effect.effect !== 'configured' && effect.effect !== 'roster';
}

/** As bytes, since a record nests too deep to fit into a receipt. */
const ROSTER_RECORD: Codec<RosterRecord> = {
  encode: encodeRosterRecord,
  decode: (value) => decodeRosterRecord(asBytes(value, 'record')),
};

const EFFECT: Codec<Effect> = union('effect', 'effect', {
  set: {
    node: NODE_ID_CODEC,
    path: FIELD_PATH_CODEC,
    type: uint('type of field'),
    value: FIELD_VALUE_CODEC,
  },
  created: {
    node: NODE_ID_CODEC,
    parent: NODE_ID_CODEC,
    name: NODE_NAME_CODEC,
    type: NODE_TYPE_CODEC,
  },
  deleted: { node: NODE_ID_CODEC },
  released: { node: NODE_ID_CODEC, path: FIELD_PATH_CODEC },
  claimed: {
    node: NODE_ID_CODEC,
    token: uint('token'),
    owner: id('owner'),
    leaseMs: uint('lease'),
    renewal: uint('count of renewals'),
  },
  ended: { node: NODE_ID_CODEC, token: uint('token') },
  configured: { configuration: CONFIGURATION_CODEC },
  roster: { records: list('records', ROSTER_RECORD) },
});

export const OUTCOME_CODEC = union('outcome', 'outcome', {
  /** `refused` has the rejected transactions, if there are any. */
  accepted: { effects: list('effects', EFFECT), refused: optional(list('refused', REFUSED)) },
  rejected: { reason: enumByName('reason', REJECTION_REASONS), winner: nullable(WINNER_CODEC) },
  /** The request was answered before, by entry `first`. */
  repeat: { first: uint('index') },
});
export type EntryOutcome = Decoded<typeof OUTCOME_CODEC>;
export const { encode: encodeOutcome, decode: decodeOutcome } = OUTCOME_CODEC;

/** Empty unless the entry was accepted. */
export function effectsOf(outcome: EntryOutcome): readonly Effect[] {
  return outcome.outcome === 'accepted' ? outcome.effects : [];
}

export function outcomeHash(outcome: EntryOutcome): Uint8Array {
  return hashEncoded('wn/outcome/1', encodeOutcome(outcome));
}
