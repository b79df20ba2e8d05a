/**
 * The state that results from the strong log. The data is immutable, so earlier states stay valid
 * and cost little. `evaluate.ts` computes the next state.
 */
import type { Succession } from '../../core/model/successions.js';
import type { MerkleFrontier } from './merkle.js';
import type { AnsweredRequest, AnsweredRequests } from './answered.js';
import type { LedgerClaim, ValueOrHash, NodeStates, OwnedField } from './nodes.js';
import type { Trie } from './trie.js';
import type { Configuration, GroupIdentity, MemberId, Winner } from './types.js';

export type { AnsweredRequest, LedgerClaim, ValueOrHash, OwnedField };

export interface NodeState {
  /** Index of the entry that created it; null if it was created outside the strong log. */
  readonly created: number | null;
  readonly deleted: Winner | null;
  /** Keyed by `fieldKey`. */
  readonly fields: ReadonlyMap<string, OwnedField>;
  readonly claim: LedgerClaim | null;
}

/**
 * The result of evaluating the log up to `index`. Equal states have equal bytes
 * (`ledger/snapshot.ts`).
 */
export interface StrongState {
  readonly group: GroupIdentity;
  /** Index of the last evaluated entry; 0 before the first. */
  readonly index: number;
  readonly term: number;
  readonly entryHash: Uint8Array;
  /** The last entry's time, which never goes back. */
  readonly timeMs: number;
  /** Merkle tree over the leaves of all entries up to `index`. */
  readonly tree: MerkleFrontier;
  /** The configuration that certifies the next entry. */
  readonly configuration: Configuration;
  /** Indexes of all configuration changes, ascending. */
  readonly configurations: readonly number[];
  readonly nextMember: MemberId;
  /** Recoveries of the group, oldest first; `group` is the result of the last one. */
  readonly successions: readonly Succession[];
  readonly nodes: NodeStates;
  readonly answered: AnsweredRequests;
  /** By author: the latest timestamp (ms) among requests forgotten for lack of space. */
  readonly floors: Trie<number>;
}
