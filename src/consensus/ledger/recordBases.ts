/** Reads the bases of records that aren't in the ledger yet. The records aren't verified. */
import { mayHoldStandIn, readEntryStandIn } from '../strong/standIn.js';
import { basisOfEntryData, mergeBases, type Basis } from '../strong/basis.js';
import { decodeEntryData } from '../strong/entry.js';
import { decodeRequest, nullIfInvalid } from '../strong/request.js';
import { decodeLedgerRecord } from './records.js';

/** All commits that the entries rest on. */
export function basisOfRecords(records: readonly Uint8Array[]): Basis {
  return mergeBases(dataOfEntries(records).map(basisOfEntryData));
}

/** True if the entry asks the roster to end rights. Only such a request has a cut. */
export function entryEndsRights(data: Uint8Array): boolean {
  const action = nullIfInvalid(() => decodeRequest(decodeEntryData(data).signed.bytes))?.actions[0];
  return action?.action === 'roster' && action.cut !== null;
}

export function recordsEndRights(records: readonly Uint8Array[]): boolean {
  return dataOfEntries(records).some(entryEndsRights);
}

/**
 * Cuts off the first entry that `mustWait` for its basis, and all entries from the certificate
 * before it on. The records begin after entry `after`.
 */
export function recordsBeforeWaitingEntry(
  after: number,
  records: readonly Uint8Array[],
  mustWait: (index: number, basis: () => Basis) => boolean,
): readonly Uint8Array[] {
  let [index, certified] = [after, 0];
  for (const [at, payload] of records.entries()) {
    const record = decodeLedgerRecord(payload);
    if (record.record === 'certificate') certified = at + 1;
    else if (mustWait(++index, () => basisOfEntryData(record.data)))
      return records.slice(0, certified);
  }
  return records;
}

/** The stand-ins among the entries, each with the hash of the entry that it replaces. */
export function standInsAmongRecords(
  records: readonly Uint8Array[],
): readonly { readonly original: string; readonly data: Uint8Array }[] {
  return dataOfEntries(records.filter(mayHoldStandIn)).flatMap((data) => {
    const original = readEntryStandIn(data)?.entryHash;
    return original === undefined ? [] : [{ original, data }];
  });
}

/** Leaves out certificates and malformed records. */
function dataOfEntries(records: readonly Uint8Array[]): readonly Uint8Array[] {
  return records.flatMap((payload) => {
    const record = nullIfInvalid(() => decodeLedgerRecord(payload));
    return record?.record === 'entry' ? [record.data] : [];
  });
}
