/**
 * Reads and writes the records of `strong/log`: entries and certificates. The next writer cuts off
 * everything after the last certificate, which was never acknowledged. Damage before it is reported,
 * and cut only after `LedgerDamageHandler` has kept the bytes.
 */
import { equalBytes } from '../../core/bytes.js';
import {
  asArray,
  asBytes,
  asUint,
  decodeCanonical,
  encodeCanonical,
} from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { encodeRecord, readRecord, RECORD_HEAD_BYTES } from '../../core/model/frame.js';
import { DAMAGE_SCAN_BYTES_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import { STRONG_ENTRY_BYTES_MAX } from '../limits.js';
import type { Path, Storage } from '../../core/ports.js';
import { isInterruptedAppend } from '../../core/model/tornTail.js';
import { decodeCertificate, encodeCertificate } from '../strong/certificate.js';
import { asEntryType, typeNumber } from '../strong/entry.js';
import { WITNESS_CODEC, type MoveWitness } from '../strong/move.js';
import type { Certificate, LedgerRecord, StrongEntry } from '../strong/types.js';

/** Bytes read from the log at a time. Larger than any record. */
const LEDGER_WINDOW_BYTES = 1024 * 1024;

export const LEDGER_LOG_PATH: Path = 'strong/log';

/** A stored record. An entry's index follows from its position. */
export type StoredLedgerRecord =
  | ({ readonly record: 'entry' } & Omit<StrongEntry, 'index'>)
  | {
      readonly record: 'certificate';
      readonly certificate: Certificate;
      /** Only in records that are sent. The ledger doesn't store it. */
      readonly witness?: MoveWitness;
    };

export function encodeLedgerRecord(record: LedgerRecord, witness?: MoveWitness): Uint8Array {
  if (record.record === 'certificate') {
    const more = witness === undefined ? [] : [WITNESS_CODEC.encode(witness)];
    return encodeCanonical([1, encodeCertificate(record.certificate), ...more]);
  }
  const { term, type, data } = record.entry;
  return encodeCanonical([0, term, typeNumber(type), data]);
}

/** Size limit of a record's payload: the largest entry data plus the entry's other fields. */
export const PAYLOAD_BYTES_MAX = STRONG_ENTRY_BYTES_MAX + 64;

/** Throws `invalid`. */
export function decodeLedgerRecord(payload: Uint8Array): StoredLedgerRecord {
  const parts = asArray(decodeCanonical(payload, PAYLOAD_BYTES_MAX), 'record of the ledger');
  if (parts[0] === 1) {
    const [, certificate, witness] = asArray(parts, 'certificate', parts.length === 3 ? 3 : 2);
    return {
      record: 'certificate',
      certificate: decodeCertificate(certificate),
      ...(witness !== undefined && { witness: WITNESS_CODEC.decode(witness) }),
    };
  }
  if (parts[0] !== 0) throw new WnError('invalid', 'an unknown kind of record');
  const [, term, type, data] = asArray(parts, 'entry', 4);
  return {
    record: 'entry',
    term: asUint(term, 'term'),
    type: asEntryType(type),
    data: asBytes(data, 'data of an entry'),
  };
}

export interface LedgerRecordWithOffsets {
  /** Offsets of this record's frame and of the next one. */
  readonly at: number;
  readonly next: number;
  readonly payload: Uint8Array;
  readonly record: StoredLedgerRecord;
}

/** Reads records from byte `from` on and stops at a torn end. Throws `damage`. */
export async function* readRecords(
  storage: Storage,
  from: number,
): AsyncGenerator<LedgerRecordWithOffsets, void, undefined> {
  for (let start = from; ;) {
    const window = await storage.read(LEDGER_LOG_PATH, start, start + LEDGER_WINDOW_BYTES);
    if (window === null || window.byteLength === 0) return;
    let at = 0;
    for (;;) {
      const read = readRecord(window, at, PAYLOAD_BYTES_MAX);
      if (!read.ok) {
        const goesOn = read.why === 'end' || (read.why === 'torn' && at > 0);
        if (!goesOn && !(await isAppended(storage, start + at))) return;
        break;
      }
      const where = { at: start + at, next: start + read.next };
      yield { ...where, payload: read.payload, record: decoded(read.payload, where.at) };
      at = read.next;
    }
    start += at;
  }
}

function decoded(payload: Uint8Array, at: number): StoredLedgerRecord {
  try {
    return decodeLedgerRecord(payload);
  } catch (cause) {
    if (!(cause instanceof WnError)) throw cause;
    throw ledgerDamageError(at, 'a record is neither an entry nor a certificate', cause);
  }
}

/**
 * Reads an incomplete record again. Returns true if it is complete now, because another process was
 * still writing it. Returns false if an interrupted append left it; otherwise throws `damage`.
 */
async function isAppended(storage: Storage, at: number): Promise<boolean> {
  const rest = await storage.read(
    LEDGER_LOG_PATH,
    at,
    at + DAMAGE_SCAN_BYTES_MAX + RECORD_HEAD_BYTES,
  );
  if (rest === null || rest.byteLength === 0) return false;
  if (readRecord(rest, 0, PAYLOAD_BYTES_MAX).ok) return true;
  if (rest.byteLength > DAMAGE_SCAN_BYTES_MAX || !isInterruptedAppend(rest, at)) {
    throw ledgerDamageError(at, 'a record is damaged');
  }
  return false;
}

/** Reads the record at a known offset. */
export function readRecordAt(storage: Storage, at: number): StoredLedgerRecord {
  const head = storage.readSync(LEDGER_LOG_PATH, at, at + RECORD_HEAD_BYTES);
  const length = head?.byteLength !== RECORD_HEAD_BYTES ? 0 : Buffer.from(head).readUInt32LE(0);
  const end = at + RECORD_HEAD_BYTES + Math.min(length, PAYLOAD_BYTES_MAX);
  const bytes = storage.readSync(LEDGER_LOG_PATH, at, end);
  const read = bytes === null ? null : readRecord(bytes, 0, STRONG_ENTRY_BYTES_MAX);
  if (read?.ok !== true) throw ledgerDamageError(at, 'a record can’t be read');
  return decoded(read.payload, at);
}

/** A voter keeps the ledger open for months, and must not append to a file that was cut since. */
export function appendRecords(storage: Storage, at: number, frames: Uint8Array): Promise<void> {
  if (at > 0 && storage.readSync(LEDGER_LOG_PATH, at - 1, at)?.byteLength !== 1)
    throw ledgerDamageError(at, 'the file ends earlier');
  return storage.append(LEDGER_LOG_PATH, frames);
}

/** Returns true if the log's first `size` bytes end with this certificate. */
export async function hasCertificateEndingAt(
  storage: Storage,
  certificate: Certificate,
  size: number,
): Promise<boolean> {
  const end = encodeRecord(encodeLedgerRecord({ record: 'certificate', certificate }));
  const found = await storage.read(LEDGER_LOG_PATH, size - end.byteLength, size);
  return found !== null && equalBytes(found, end);
}

export function isLedgerDamage(error: unknown): boolean {
  return error instanceof WnError && error.details['file'] === LEDGER_LOG_PATH;
}

export function ledgerDamageError(at: number, what: string, cause?: unknown): WnError {
  const message = `${LEDGER_LOG_PATH} at byte ${at}: ${what}; nothing was changed`;
  return new WnError('damage', message, {
    hint: say`to fetch those decisions from another copy: ${wn('sync')}`,
    details: { file: LEDGER_LOG_PATH, offset: at },
    cause,
  });
}
