/** Evaluates a request that changes the roster. `caps/roster/rules.ts` has the rules. */
import type { SignedCap } from '../../caps/cap.js';
import { encodeRosterRecord, type RosterRecord } from '../../caps/roster/records.js';
import { planRosterChanges } from '../../caps/roster/rules.js';
import { fromHex, toHex } from '../../core/bytes.js';
import { orNull, WnError } from '../../core/errors.js';
import { verify } from '../../core/model/crypto.js';
import { ROSTER_OUTCOME_BYTES_MAX } from '../limits.js';
import { basisOfRequest } from './basis.js';
import type { StrongState } from './state.js';
import type { EntryOutcome, Request } from './types.js';
import type { ActionOf } from './worknodes.js';

/** Returns the records that the request writes. Null if the rules refuse it. */
export function recordsOfRosterRequest(
  { group, timeMs }: StrongState,
  index: number,
  request: Request,
  { changes, sigs, cut }: ActionOf<'roster'>,
  by: SignedCap,
): readonly RosterRecord[] | null {
  // Voters fetch the commits of a basis first, so nobody can name a cut that never arrives.
  if (cut !== null && (basisOfRequest(request).get(cut.at.log) ?? -1) < cut.at.seq) return null;
  let used = 0;
  const signatureOf = (id: string): Uint8Array => {
    const sig = sigs[used++];
    if (sig !== undefined && verify(request.author, fromHex(id), sig)) return sig;
    throw new WnError('invalid', 'the roster has changed since the request was signed');
  };
  const facts = { index, timeMs, by, roots: group.roots, nonce: toHex(request.nonce), cut };
  return orNull(() => {
    const { records, after } = planRosterChanges(group.roster, changes, { ...facts, signatureOf });
    const bytes = records.reduce((sum, one) => sum + encodeRosterRecord(one).byteLength, 0);
    const isWhole = used === sigs.length && (cut !== null || !after.needsCut);
    return isWhole && bytes <= ROSTER_OUTCOME_BYTES_MAX ? records : null;
  });
}

/** The records that an entry has written. Empty for all other entries. */
export function rosterRecordsIn(outcome: EntryOutcome): readonly RosterRecord[] {
  const effect = outcome.outcome === 'accepted' ? outcome.effects[0] : undefined;
  return effect?.effect === 'roster' ? effect.records : [];
}
