/**
 * Checks the receipt for a void number. Without that check, any reader could stop a counter, or have
 * it raised, with a number that nobody has drawn.
 */
import { RIGHT_BITS } from '../../../caps/acts.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import { verifyReceipt } from '../../../consensus/receipts/receipt.js';
import { decodeReceipt } from '../../../consensus/receipts/receiptText.js';
import {
  provenCreationChains,
  validCapOfDevice,
  whyActionsDenied,
} from '../../../consensus/strong/authority.js';
import { isMajority, membersOf } from '../../../consensus/strong/configuration.js';
import { fieldAddressKey, numberWritesIn } from '../../../consensus/strong/draws.js';
import { decodeEntryData } from '../../../consensus/strong/entry.js';
import { effectsOf } from '../../../consensus/strong/outcome.js';
import { parseSignedRequest } from '../../../consensus/strong/request.js';
import { orNull } from '../../../core/errors.js';
import type { Replica } from '../../../repo/replica.js';
import type { VoidNumberNote } from '../../../repo/strong/api.js';
import { isRequestRevoked } from '../../workspace/purgeLedger.js';
import { workspaceWideCapFilter } from '../requests/rights.js';

/**
 * True if a majority of an earlier group has certified the write, and a device with the right has
 * asked for it. Former voters can sign anything, so the certificate alone isn't enough. Old keys can,
 * too, so either the author or the voters must not be revoked.
 */
export function isProvenVoidNumber(
  replica: Replica,
  { state: { group } }: Ledger,
  note: VoidNumberNote,
): boolean {
  const receipt = orNull(() => decodeReceipt(note.receipt ?? ''));
  const verdict =
    receipt && orNull(() => verifyReceipt(receipt, { from: 'workspace', ws: group.ws }));
  if (receipt === null || verdict?.ok !== true) return false;
  const { entry, outcome } = receipt.proof;
  const data = orNull(() => decodeEntryData(entry.data));
  if (data === null || entry.index < note.from) return false;
  const { request, isSigned } = parseSignedRequest(data.signed);
  const hasWrite = (parts: readonly object[]): boolean =>
    numberWritesIn(parts).some(
      (write) =>
        fieldAddressKey(write) === fieldAddressKey(note) &&
        write.type === note.type &&
        write.value === note.value,
    );
  if (request === null || !isSigned || !hasWrite(request.actions) || !hasWrite(effectsOf(outcome)))
    return false;
  const cap = validCapOfDevice(group, { ...request, device: request.author }, data.timeMs);
  const creationChains = provenCreationChains(group, request);
  if (cap === null || whyActionsDenied(group, { cap, creationChains }, request) !== null)
    return false;
  const { configuration } = verdict;
  const mayVote = workspaceWideCapFilter(replica, RIGHT_BITS.vote);
  const trusted = membersOf(configuration).filter(({ device }) =>
    replica.authority
      .capsInForce(device, replica.ports.clock.wallMs())
      .some(({ cap }) => mayVote(cap)),
  );
  return (
    !isRequestRevoked(replica, data.signed) ||
    isMajority(configuration, (id) => trusted.some((member) => member.id === id))
  );
}
