/**
 * Decides requests for a group with a single voter. Nobody else has to agree, so the entries go
 * straight into the ledger, with one write. Raft is needed only to change the configuration.
 */
import type { Signer } from '../../core/model/crypto.js';
import { signVote } from '../strong/certificate.js';
import { encodeEntryData } from '../strong/entry.js';
import { evaluate, type Evaluation } from '../strong/evaluate.js';
import type { SettledEntry } from './ledgerIndex.js';
import type { Ledger } from './ledger.js';
import { rootOf } from '../strong/merkle.js';
import { parseSignedRequest } from '../strong/request.js';
import type { MemberId, SignedRequest, StrongEntry } from '../strong/types.js';

export interface LoneVoter {
  readonly member: MemberId;
  readonly signer: Signer;
  /** At least the term of the last entry, and greater than any term that Raft has used here. */
  readonly term: number;
  readonly nowMs: number;
}

/** Returns the outcomes in the order of the requests. Durable when resolved. */
export async function decideAsLoneVoter(
  ledger: Ledger,
  { member, signer, term, nowMs }: LoneVoter,
  requests: readonly SignedRequest[],
): Promise<readonly SettledEntry[]> {
  const { configuration, group } = ledger.state;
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
    const { index, tree } = state;
    const ballot = { configuration: configuration.index, term, index, root: rootOf(tree) };
    const { sig } = signVote(group.id, configuration, member, ballot, signer);
    const certificate = { ...ballot, signatures: [{ member, sig }] };
    await ledger.extend([{ evaluated, certificate }]);
  }
  return indexes.map((index) => ledger.settled(index));
}
