/**
 * The format of outcomes. They are hashed into the tree, so they contain no prose. `evaluate.ts`
 * computes them.
 */
import {
  id,
  list,
  named,
  nullable,
  optional,
  plain,
  record,
  uint,
  union,
} from '../../core/encoding/codec.js';
import type { Codec, Decoded } from '../../core/encoding/codec.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import { hashEncoded } from '../../core/model/crypto.js';
import type { StrongEffect } from '../../core/model/strong.js';
import { asValue } from '../../core/encoding/value.js';
import { NAME, NODE, NODE_TYPE, PATH, VALUE } from './actions.js';
import { CONFIGURATION } from './configuration.js';
import { REASONS, type Configuration } from './types.js';

/** The earlier write or claim that caused a rejection. */
export const WINNER = record('winner', {
  index: uint('index of the winner'),
  author: id('author'),
  /** The written value; null if there is none or it is too long to be kept. */
  value: plain<Canonical>(asValue),
  /** Time of the winner's entry, in milliseconds since 1970. */
  timeMs: uint('time of the winner'),
});
export type Winner = Decoded<typeof WINNER>;

/** A rejected transaction of a request with several. `place` is its position, from 0. */
const REFUSED = record('refused transaction', {
  place: uint('place of a transaction'),
  reason: named('reason', REASONS),
  winner: nullable(WINNER),
});
export type RefusedOutcome = Decoded<typeof REFUSED>;

/**
 * A change made by an accepted entry, effective from that entry's index: a new configuration, or a
 * change to a worknode (see `core/model/strong.ts`).
 */
export type Effect =
  StrongEffect | { readonly effect: 'configured'; readonly configuration: Configuration };

const EFFECT: Codec<Effect> = union('effect', 'effect', {
  set: { node: NODE, path: PATH, type: uint('type of field'), value: VALUE },
  created: { node: NODE, parent: NODE, name: NAME, type: NODE_TYPE },
  deleted: { node: NODE },
  released: { node: NODE, path: PATH },
  claimed: {
    node: NODE,
    token: uint('token'),
    owner: id('owner'),
    leaseMs: uint('lease'),
    renewal: uint('count of renewals'),
  },
  ended: { node: NODE, token: uint('token') },
  configured: { configuration: CONFIGURATION },
});

export const OUTCOME = union('outcome', 'outcome', {
  /** `refused` has the rejected transactions, if there are any. */
  accepted: { effects: list('effects', EFFECT), refused: optional(list('refused', REFUSED)) },
  rejected: { reason: named('reason', REASONS), winner: nullable(WINNER) },
  /** The request was answered before, by entry `first`. */
  repeat: { first: uint('index') },
});
export type EntryOutcome = Decoded<typeof OUTCOME>;
export const { encode: encodeOutcome, decode: decodeOutcome } = OUTCOME;

export function outcomeHash(outcome: EntryOutcome): Uint8Array {
  return hashEncoded('wn/outcome/1', encodeOutcome(outcome));
}
