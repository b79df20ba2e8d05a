/**
 * Evaluates records before the ledger stores them. Entries count once a certificate covers them.
 * Nothing is written until all records are checked, so a refusal has no effect.
 *
 * If a storage decides, any member can sign a certificate, also for entries that the storage never
 * took. So these entries count only if they come from that storage, or if a later move or recovery
 * vouches for them.
 */
import { concat, equalBytes } from '../../core/bytes.js';
import { rethrowIfBug, WnError, hasReason } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { encodeRecord } from '../../core/model/frame.js';
import { say } from '../../core/phrase.js';
import { whyInvalidCertificate } from '../strong/certificate.js';
import { evaluate, type Evaluation } from '../strong/evaluate.js';
import { storageOf } from '../strong/configuration.js';
import { provesRight, withoutLinks, type DeviceProof } from '../strong/deviceProof.js';
import { rosterRecordsIn } from '../strong/rosterRequest.js';
import { rootOf } from '../strong/merkle.js';
import { isWitnessed, type MoveWitness } from '../strong/move.js';
import { decodeLedgerRecord, encodeLedgerRecord, type StoredLedgerRecord } from './records.js';
import type { StrongState } from '../strong/state.js';
import type { Certificate, Configuration, Member, StrongEntry } from '../strong/types.js';

export interface StagedEvaluation {
  /** The state before the entry. */
  readonly before: StrongState;
  readonly evaluation: Evaluation;
  /** Offset of its record in the log. */
  readonly at: number;
}

/** Consecutive entries with the certificate of the last one. */
export interface CertifiedRun {
  readonly evaluated: readonly {
    readonly entry: StrongEntry;
    readonly evaluation: Evaluation;
  }[];
  readonly certificate: Certificate;
}

/** True if the records were read from this storage, or are trusted as if they were. */
export type StorageSourceCheck = (storage: Member) => boolean;

export class StagedLedgerAppend {
  private readonly evaluated: StagedEvaluation[] = [];
  private readonly frames: Uint8Array[] = [];
  /** The number of entries that the last valid certificate covers. */
  private certifiedEntries = 0;
  /** The last certificate that counts, with the numbers of entries and frames that it covers. */
  private covered = { entries: 0, frames: 0 };
  private certificate: Certificate | null = null;
  /** True if one of the new entries is a move. */
  hasMove = false;
  private next: number;

  /**
   * `head` is the ledger's state, `offset` the end of its log, and `after` the entry before the
   * records.
   */
  constructor(
    private readonly head: StrongState,
    private offset: number,
    after: number,
    private readonly isSource: StorageSourceCheck = () => false,
  ) {
    this.next = after + 1;
  }

  /**
   * Handles a record from another device. Returns a certificate that covers only known entries, so
   * that the caller can compare it. Throws `invalid`.
   */
  take(payload: Uint8Array): Certificate | null {
    const record = readPayload(payload);
    if (record.record === 'entry') {
      if (this.next <= this.head.index) this.next++;
      else this.entry(record, payload);
      return null;
    }
    const { certificate, witness } = record;
    if (certificate.index <= this.head.index) return certificate;
    const fault = this.faultOf(certificate);
    if (fault !== null) throw refusedRecordsError(fault);
    const stored = witness ? encodeLedgerRecord({ record: 'certificate', certificate }) : payload;
    this.cover(certificate, stored, this.isVouched(witness));
    return null;
  }

  /** True if valid entries are left out, because only their storage can confirm them. */
  get hasUnconfirmed(): boolean {
    return this.certifiedEntries > this.covered.entries;
  }

  /** Whether the last entry may come from this source. */
  private isVouched(witness: MoveWitness | undefined): boolean {
    const { state, leaf } = this.evaluated.at(-1)!.evaluation;
    const { index, configuration, group } = state;
    const storage = storageOf(configuration);
    if (storage === null || configuration.index === index || this.isSource(storage)) return true;
    return witness !== undefined && isWitnessed(group, witness, { index, leaf });
  }

  /**
   * Handles a record of the ledger's own log. Its certificates were verified when they were stored.
   * Returns false if one doesn't match its entries.
   */
  replay(record: StoredLedgerRecord, payload: Uint8Array): boolean {
    if (record.record === 'entry') this.entry(record, payload);
    else if (!this.isRootOf(record.certificate)) return false;
    else this.cover(record.certificate, payload, true);
    return true;
  }

  /** Returns the certified entries; null without a certificate. */
  result(): {
    readonly certificate: Certificate;
    readonly evaluated: readonly StagedEvaluation[];
    /** The frames to append to the log. */
    readonly frames: Uint8Array;
  } | null {
    if (this.certificate === null) return null;
    return {
      certificate: this.certificate,
      evaluated: this.evaluated.slice(0, this.covered.entries),
      frames: concat(this.frames.slice(0, this.covered.frames)),
    };
  }

  private entry({ term, type, data }: EntryRecord, payload: Uint8Array): void {
    const before = this.state();
    if (term < before.term) throw refusedRecordsError('their terms decrease');
    const evaluation = evaluate(before, { index: before.index + 1, term, type, data });
    this.hasMove ||= type === 'move';
    this.evaluated.push({ before, evaluation, at: this.offset });
    this.frame(payload);
    this.next++;
  }

  private frame(payload: Uint8Array): void {
    const frame = encodeRecord(payload);
    this.frames.push(frame);
    this.offset += frame.byteLength;
  }

  private cover(certificate: Certificate, payload: Uint8Array, counts: boolean): void {
    this.frame(payload);
    this.certifiedEntries = this.evaluated.length;
    if (!counts) return;
    this.covered = { entries: this.evaluated.length, frames: this.frames.length };
    this.certificate = certificate;
  }

  private state(): StrongState {
    return this.evaluated.at(-1)?.evaluation.state ?? this.head;
  }

  private coveredState(): StrongState {
    return this.evaluated[this.certifiedEntries - 1]?.evaluation.state ?? this.head;
  }

  private isRootOf({ index, root }: Certificate): boolean {
    const state = this.state();
    return index === state.index && equalBytes(rootOf(state.tree), root);
  }

  private faultOf(certificate: Certificate): string | null {
    const state = this.state();
    if (certificate.index !== state.index) return 'a certificate is in the wrong place';
    if (certificate.term !== state.term) return 'a certificate and its entry have different terms';
    const configuration = this.configurationAbove();
    if (configuration === null) return 'a certificate skips a change of the configuration';
    const fault = whyInvalidCertificate(state.group.id, configuration, certificate);
    if (fault !== null) return `a certificate is invalid (${fault})`;
    if (certificate.appended !== undefined && !this.mayAppend(certificate.appended.by))
      return 'a device without the right has appended them';
    return this.isRootOf(certificate) ? null : 'the entries don’t match their certificate';
  }

  /** Changes of the roster need no `strong`: a reader adds a device, or a member joins or leaves. */
  private mayAppend(by: DeviceProof): boolean {
    const { group, timeMs } = this.state();
    if (provesRight(group, withoutLinks(by), 'strong', timeMs)) return true;
    const added = this.evaluated.slice(this.certifiedEntries);
    return (
      added.length > 0 &&
      added.every(({ evaluation }) => rosterRecordsIn(evaluation.outcome).length > 0)
    );
  }

  /**
   * Returns the configuration that must certify the last entry. A recovery is certified by the
   * configuration that it creates.
   *
   * Returns null if more than one change lies between the trusted configuration and this one. The
   * trusted one is that of the last certificate or recovery.
   */
  private configurationAbove(): Configuration | null {
    const last = this.evaluated.at(-1);
    if (last === undefined) return null;
    const { state } = last.evaluation;
    const recovered = state.successions.at(-1)?.index ?? 0;
    const { configurations, configuration } = recovered === state.index ? state : last.before;
    const trusted = Math.max(recovered, this.coveredState().configuration.index);
    const changes = configurations.filter((made) => made > trusted).length;
    return changes > 1 ? null : configuration;
  }
}

/**
 * Returns the configuration at the end of the given records, without storing anything. Throws
 * `invalid`.
 */
export function configurationAfterRecords(
  head: StrongState,
  after: number,
  records: readonly Uint8Array[],
): Configuration {
  const step = new StagedLedgerAppend(head, 0, after);
  for (const payload of records) step.take(payload);
  const last = step.result()?.evaluated.at(-1);
  return (last?.evaluation.state ?? head).configuration;
}

type EntryRecord = Extract<StoredLedgerRecord, { readonly record: 'entry' }>;

function readPayload(payload: Uint8Array): StoredLedgerRecord {
  try {
    return decodeLedgerRecord(payload);
  } catch (error) {
    throw refusedRecordsError(rethrowIfBug(error).message, error);
  }
}

/** Hint for the user when a copy's ledger and its voter's ledger have different entries. */
export const FORKED_LEDGER_HINT = say`if a voter was rolled back, the decisions have forked: run ${wn('sync')}, which names the repair if both sides have a current wn`;

export function isRefusedRecordsError(error: unknown): boolean {
  return hasReason(error, 'strong_log');
}

/** The error for records that no honest peer sends, unless the log has forked. */
export function refusedRecordsError(why: string, cause?: unknown): WnError {
  return new WnError(
    'invalid',
    `wn refused records of the strong log: ${why}; nothing was changed`,
    {
      hint: say`sync with another remote; this one may be damaged or dishonest; ${FORKED_LEDGER_HINT}`,
      details: { reason: 'strong_log' },
      cause,
    },
  );
}
