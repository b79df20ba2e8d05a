/** Finds the certified entries that are still readable in a damaged piece of the ledger's log. */
import { readRecord, RECORD_HEAD_BYTES } from '../../core/model/frame.js';
import { STRONG_RECORDS_BATCH_BYTES } from '../limits.js';
import { nullIfInvalid } from '../strong/request.js';
import { decodeLedgerRecord, PAYLOAD_BYTES_MAX } from './records.js';

/** Records in the format of `Ledger.take`, which verifies them. */
export interface SalvagedRecords {
  readonly after: number;
  readonly upTo: number;
  readonly records: readonly Uint8Array[];
}

/**
 * Returns the readable runs in the order of the file. An entry's record has no index, so it is
 * counted back from the certificate after it.
 */
export function salvageRecords(bytes: Uint8Array): readonly SalvagedRecords[] {
  const runs: { after: number; upTo: number; records: Uint8Array[]; bytes: number }[] = [];
  let entries: Uint8Array[] = [];
  for (let at = 0; at < bytes.byteLength;) {
    const read = mayBeginRecord(bytes, at) ? readRecord(bytes, at, PAYLOAD_BYTES_MAX) : null;
    const record = read?.ok === true ? nullIfInvalid(() => decodeLedgerRecord(read.payload)) : null;
    if (read?.ok !== true || record === null) {
      entries = [];
      at += 1;
      continue;
    }
    at = read.next;
    if (record.record === 'entry') {
      entries.push(read.payload);
      continue;
    }
    const after = record.certificate.index - entries.length;
    let run = runs.at(-1);
    if (run?.upTo !== after || run.bytes > STRONG_RECORDS_BATCH_BYTES)
      runs.push((run = { after, upTo: after, records: [], bytes: 0 }));
    for (const payload of [...entries, read.payload]) {
      run.records.push(payload);
      run.bytes += payload.byteLength;
    }
    run.upTo = record.certificate.index;
    entries = [];
  }
  return runs;
}

/** Saves most checksums: a payload is a short CBOR list that begins with 0 or 1. */
function mayBeginRecord(bytes: Uint8Array, at: number): boolean {
  const [list = 0, kind = 2] = bytes.subarray(at + RECORD_HEAD_BYTES, at + RECORD_HEAD_BYTES + 2);
  return list >> 3 === 0x10 && kind <= 1;
}
