/** Finds claims in this copy, by worknode, token or entry. */
import { say } from '../../../core/phrase.js';
import { asTyped, wn } from '../../../core/hints/commandLine.js';
import type { SettledEntry } from '../../../consensus/ledger/ledgerIndex.js';
import { effectsOf } from '../../../consensus/strong/outcome.js';
import { WnError } from '../../../core/errors.js';
import type { NodeId } from '../../../core/model/ids.js';
import type { FoldedClaim } from '../../../repo/fold/api.js';
import type { Replica } from '../../../repo/replica.js';

/** A claim that is in force as far as this copy knows, with its worknode. */
export interface ActiveClaim {
  readonly node: NodeId;
  readonly claim: FoldedClaim;
}

export function claimOn({ view }: Replica, node: NodeId): FoldedClaim | null {
  return view.record(node).strong?.claim ?? null;
}

/**
 * True if the token is this claim's. Earlier versions gave the entry's index as the token, and such
 * claims may still be in force.
 */
export function claimMatchesToken(claim: FoldedClaim | null, token: number): claim is FoldedClaim {
  return claim !== null && (claim.token === token || claim.entry === token);
}

export function nodeOfToken(replica: Replica, token: number): NodeId | null {
  return findClaim(replica, (claim) => claimMatchesToken(claim, token))?.node ?? null;
}

/** The entry that made the claim with this token; null if the claim is over. */
export function entryOfToken(replica: Replica, token: number): number | null {
  return findClaim(replica, (claim) => claimMatchesToken(claim, token))?.claim.entry ?? null;
}

/** The token of the claim that an entry made; null if the claim is over. */
export function tokenOfEntry(replica: Replica, index: number): number | null {
  return findClaim(replica, ({ entry }) => entry === index)?.claim.token ?? null;
}

/** The claim that a request just made. Throws `fenced` if it is over already. */
export function claimFromOutcome(replica: Replica, { index, outcome }: SettledEntry): ActiveClaim {
  const made = effectsOf(outcome).find((effect) => effect.effect === 'claimed');
  const held =
    made === undefined
      ? findClaim(replica, ({ entry }) => entry === index)
      : { node: made.node, claim: claimOn(replica, made.node) };
  if (held?.claim?.entry === index) return { node: held.node, claim: held.claim };
  throw new WnError('fenced', 'the claim was made, but has expired since', {
    hint: say`claim it again if it is free: ${wn('claim', [asTyped('PATH')])}`,
  });
}

function findClaim(replica: Replica, matches: (claim: FoldedClaim) => boolean): ActiveClaim | null {
  for (const one of activeClaims(replica)) if (matches(one.claim)) return one;
  return null;
}

/** All claims in force, as far as this copy knows. */
export function* activeClaims({ index, view }: Replica): Generator<ActiveClaim> {
  for (const node of index.claimedNodes()) {
    const claim = view.record(node).strong?.claim ?? null;
    if (claim !== null) yield { node, claim };
  }
}
