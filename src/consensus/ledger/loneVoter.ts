/**
 * Decides requests for a group with a single voter. Nobody else has to agree, so the entries go
 * straight into the ledger, with one write. Raft is needed only to change the configuration.
 */
import { encodeEntryData } from '../strong/entry.js';
import { evaluate, type Evaluation } from '../strong/evaluate.js';
import type { SettledEntry } from './ledgerIndex.js';
import type { Ledger } from './ledger.js';
import { certificateFor, type LoneVoter } from './appender.js';
import { parseSignedRequest } from '../strong/request.js';
import type { SignedRequest, StrongEntry } from '../strong/types.js';

/** Returns the outcomes in the order of the requests. Durable when resolved. */
export async function decideAsLoneVoter(
  ledger: Ledger,
  voter: LoneVoter,
  requests: readonly SignedRequest[],
): Promise<readonly SettledEntry[]> {
  const { term, nowMs } = voter;
  const evaluated: { readonly entry: StrongEntry; readonly evaluation: Evaluation }[] = [];
  let state = ledger.state;
  const indexes = requests.map((signed) => {
    const known = ledger.answered(signed) ?? state.answered.get(parseSignedRequest(signed).id);
    if (known !== undefined) return known.index;
    const data = encodeEntryData(Math.max(nowMs, state.timeMs), signed);
    const entry = { index: state.index + 1, term, type: 'normal', data } as const;
    const evaluation = evaluate(state, entry);
    evaluated.push({ entry, evaluation });
    state = evaluation.state;
    return entry.index;
  });
  if (evaluated.length > 0) {
    const certificate = certificateFor(ledger.state, state, voter);
    await ledger.extend([{ evaluated, certificate }]);
  }
  return indexes.map((index) => ledger.settled(index));
}
