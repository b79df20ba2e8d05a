/** Makes receipts of a worknode's strong commits, for `wn show --receipt`. */
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { lastEntryChanging } from '../../consensus/strong/fresh.js';
import { encodeReceipt } from '../../consensus/receipts/receiptText.js';
import { confChangeIndexesBetween } from '../../consensus/strong/recovery.js';
import type { FreshnessProof, Proof, Receipt } from '../../consensus/strong/types.js';
import type { ConsensusClient } from '../group/client.js';
import { newNonce } from '../group/requests/requests.js';

/** Has the voters also sign that the entry is the worknode's latest. */
interface Freshness {
  /** The nonce that the voters sign. If undefined, a random nonce is used. */
  readonly nonce: string | undefined;
  readonly timeoutMs: number;
}

/** The receipt of the last entry that changed a worknode. Throws `not_found` or `no_quorum`. */
export async function receiptOf(
  group: ConsensusClient,
  node: NodeId,
  fresh: Freshness | null,
): Promise<string> {
  const before = lastEntryChanging((await group.ledger()).state, node);
  if (before === null) {
    throw new WnError('not_found', 'no strong commit has written that', {
      hint: say`make one: ${wn('commit', { strong: true })}, or ${wn('set', [asTyped('PATH'), 'K=V'], { strong: true })}`,
    });
  }
  // A storage signs nothing, so only a caller who needs that proof gets an error.
  const isPlain = group.repository.replica.strong.storage !== null && fresh?.nonce === undefined;
  if (fresh === null || isPlain) return encodeReceipt(await (await group.ledger()).receipt(before));
  const nonce = fresh.nonce ?? toHex(newNonce(group.repository.replica));
  return encodeReceipt(await freshReceipt(group, { nonce, node }, fresh.timeoutMs));
}

async function freshReceipt(
  group: ConsensusClient,
  inquiry: FreshnessProof['inquiry'],
  timeoutMs: number,
): Promise<Receipt> {
  const signatures = await group.attest(inquiry, timeoutMs);
  const ledger = await group.ledger();
  const receipt = await ledger.receipt(signatures[0]?.last ?? 0);
  const history: Proof[] = [];
  const { configuration } = receipt.proof.certificate;
  for (const made of confChangeIndexesBetween(ledger.state, configuration, ledger.state.index)) {
    history.push((await ledger.receipt(made)).proof);
  }
  const byMember = [...signatures].sort((a, b) => a.member - b.member);
  return { ...receipt, fresh: { inquiry, history, signatures: byMember } };
}
