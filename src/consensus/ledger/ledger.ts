/**
 * The ledger: the certified part of the strong log, evaluated on this machine. Records from others
 * are trusted only for their certificates: each entry is evaluated again and the root compared. If
 * two certificates contradict each other, both are kept as evidence.
 */
import { concat, equalBytes } from '../../core/bytes.js';
import { wn } from '../../core/hints/commandLine.js';
import { encodeRecord } from '../../core/model/frame.js';
import { hashHex } from '../../core/model/crypto.js';
import { assert, nullOn, WnError } from '../../core/errors.js';
import { STRONG_RECEIVED_BYTES_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import { STRONG_CHECKPOINT_ENTRIES } from '../limits.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { Storage } from '../../core/ports.js';
import { standInOfEntry } from '../strong/standIn.js';
import { LedgerIndex, type LedgerHead, type SettledEntry } from './ledgerIndex.js';
import { basisOfEntryData, type Basis } from '../strong/basis.js';
import { whyInvalidCertificate, withLinks } from '../strong/certificate.js';
import { storageOf } from '../strong/configuration.js';
import { encodeEvidence, type EquivocationEvidence } from './evidence.js';
import { groupFromGenesis } from '../strong/group.js';
import { frontierOf, rootOf } from '../strong/merkle.js';
import { configurationCreatedBy } from '../receipts/receipt.js';
import { mayBeEvictedOrExpired } from '../strong/answered.js';
import { chainedHash, type Evaluation } from '../strong/evaluate.js';
import { groupIdAtConfiguration, confChangeIndexesBetween } from '../strong/recovery.js';
import { parseSignedRequest } from '../strong/request.js';
import {
  appendRecords,
  encodeLedgerRecord,
  hasCertificateEndingAt,
  isLedgerDamage,
  LEDGER_LOG_PATH,
  ledgerDamageError,
  readRecordAt,
  readRecords,
} from './records.js';
import {
  FORKED_LEDGER_HINT,
  isRefusedRecordsError,
  refusedRecordsError,
  StagedLedgerAppend,
  type CertifiedRun,
  type StorageSourceCheck,
} from './stagedAppend.js';
import type { StrongState } from '../strong/state.js';
import type {
  Certificate,
  Configuration,
  GenesisSettings,
  GroupIdentity,
  GroupId,
  LedgerRecord,
  Proof,
  Receipt,
  RequestId,
  SignedRequest,
  StrongEntry,
} from '../strong/types.js';

/** A checkpoint is also due once this much of the index is only in memory. */
const CHECKPOINT_BYTES = 4 * 1024 * 1024;

/** With a handler, a damaged log opens as the entries before the damage. */
export interface LedgerDamageHandler {
  /** Runs before a writer cuts off `rest`, which follows the last certificate that it could read. */
  readonly beforeCut?: (ledger: Ledger, rest: Uint8Array) => Promise<void>;
  /** Runs if an entry before the checkpoint can't be read. The ledger's state is still right. */
  readonly unreadable: (index: number) => void;
  /** Runs if a file of `LedgerIndex` is damaged. */
  readonly indexDamaged: () => void;
}

export interface LedgerOptions {
  readonly storage: Storage;
  readonly genesis: GenesisSettings;
  /** True if this process holds the writer's lock. Readers write nothing. */
  readonly writer: boolean;
  /** Runs before a move is stored. */
  readonly beforeMove?: () => Promise<void>;
  readonly onDamage?: LedgerDamageHandler;
}

/** In `unsaved`, each this many bytes of log count as one entry: large entries evaluate slowly. */
const USUAL_ENTRY_BYTES = 512;

export class Ledger {
  /**
   * True if the log is synced and has nothing after its last certificate, as far as it was read.
   */
  private isClean = false;
  /** The end of the log at the last checkpoint. */
  private checkpointedEnd: number;
  /** True if the last `take` left out entries that only their storage can confirm. */
  hasUnconfirmed = false;
  /** True if the log goes on with a damaged record after the last entry here. */
  endsAtDamage = false;
  private knownMove = { among: [] as readonly number[], index: 0 };

  private constructor(
    private options: LedgerOptions,
    private readonly group: GroupIdentity,
    private readonly ledgerIndex: LedgerIndex,
    private current: StrongState,
    private certified: LedgerHead,
    private checkpointed: number,
  ) {
    this.checkpointedEnd = certified.logEnd;
  }

  /** Without `onDamage`, throws `damage` if the log is damaged or doesn't match its certificates. */
  static async open(options: LedgerOptions): Promise<Ledger> {
    const group = groupFromGenesis(options.genesis);
    const { ledgerIndex, state, head } = await LedgerIndex.open(
      options.storage,
      group,
      options.onDamage?.indexDamaged,
    );
    const ledger = new Ledger(options, group, ledgerIndex, state, head, state.index);
    if (options.writer) await ledger.syncLog();
    await ledger.replay(options.writer);
    if (options.writer) await ledger.cutTail();
    ledger.isClean = options.writer;
    return ledger;
  }

  /**
   * Reads the records that other processes have added. Pass `writer` only while holding the
   * writer's lock. Returns false if the ledger must be opened again: the log was replaced, or
   * another process has written or removed a checkpoint.
   */
  async catchUp(writer: boolean): Promise<boolean> {
    const { storage } = this.options;
    const { certificate, logEnd } = this.certified;
    if (certificate === null || !(await hasCertificateEndingAt(storage, certificate, logEnd)))
      return false;
    if (await this.ledgerIndex.isRemoved()) return false;
    const hasMore = (await storage.size(LEDGER_LOG_PATH)) !== logEnd;
    if (hasMore) {
      if (await this.ledgerIndex.isOutdated()) return false;
      this.isClean = false;
      await this.replay(false);
    }
    if (!writer || this.isClean) return true;
    if (await this.ledgerIndex.isOutdated()) return false;
    // Syncs the log, and cuts off what a killed process left after the last certificate.
    if (!(await this.cutTail())) await storage.truncate(LEDGER_LOG_PATH, this.certified.logEnd);
    this.isClean = true;
    this.options = { ...this.options, writer };
    return true;
  }

  /** The state at the last certificate. */
  get state(): StrongState {
    return this.current;
  }

  /** The size of the log up to its last certificate. */
  get bytes(): number {
    return this.certified.logEnd;
  }

  /**
   * Index and certificate of the last settled entry; the certificate is null for an empty ledger.
   */
  head(): { readonly index: number; readonly certificate: Certificate | null } {
    return { index: this.current.index, certificate: this.certified.certificate };
  }

  /**
   * Returns the records after entry `after`, for `take`. The result ends with a certificate and
   * fits `bytesMax`, unless the first certified step alone is larger.
   */
  async records(after: number, bytesMax: number, upTo = Infinity): Promise<readonly Uint8Array[]> {
    if (after >= this.current.index) return [];
    const found: Uint8Array[] = [];
    let [bytes, whole] = [0, 0];
    let last: Certificate | null = null;
    for await (const { payload, record } of this.readFrom(after + 1)) {
      bytes += payload.byteLength;
      if (bytes > bytesMax && whole > 0) break;
      found.push(payload.slice());
      if (record.record !== 'certificate') continue;
      if (record.certificate.index > upTo) break;
      whole = found.length;
      last = record.certificate;
    }
    const move = last?.appended === undefined ? 0 : this.lastMove();
    if (last !== null && last.index < move) {
      const siblings = this.ledgerIndex.path(last.index, move - 1);
      const witness = { index: move, data: this.entry(move).data, siblings };
      found[whole - 1] = encodeLedgerRecord({ record: 'certificate', certificate: last }, witness);
    }
    return found.slice(0, whole);
  }

  /** The index of the last move to or from a storage; 0 if there was none. */
  lastMove(): number {
    const { configurations } = this.current;
    if (this.knownMove.among !== configurations) {
      const index = configurations.findLast((made) => this.entry(made).type === 'move') ?? 0;
      this.knownMove = { among: configurations, index };
    }
    return this.knownMove.index;
  }

  /** For each storage that has decided: its entries, up to the one that ended its time. */
  endedStoragePeriods(): readonly { readonly after: number; readonly upTo: number }[] {
    const { configurations } = this.current;
    return configurations.slice(0, -1).flatMap((after, at) => {
      const configuration = this.configurationAt(after);
      const isStorage = configuration !== null && storageOf(configuration) !== null;
      return isStorage ? [{ after, upTo: configurations[at + 1]! }] : [];
    });
  }

  /**
   * Adds records that start with entry `after` + 1. Known entries are skipped, but their
   * certificates are compared. Entries without a certificate are ignored. So are those that a
   * storage has ordered, unless `isSource` or a later move vouches for them.
   *
   * Returns the result of each new entry, in order, once durable. Throws `invalid` for records that
   * no honest peer sends, and `damage` if a certificate contradicts the ledger. In both cases
   * nothing has changed.
   */
  async take(
    after: number,
    payloads: readonly Uint8Array[],
    isSource?: StorageSourceCheck,
  ): Promise<readonly SettledEntry[]> {
    assert(this.options.writer, 'a ledger that was opened for reading can’t be written');
    if (after > this.current.index)
      throw refusedRecordsError('the records before them are missing');
    const size = payloads.reduce((sum, { byteLength }) => sum + byteLength, 0);
    if (size > STRONG_RECEIVED_BYTES_MAX) throw refusedRecordsError('there are too many at once');
    const step = new StagedLedgerAppend(this.current, this.certified.logEnd, after, isSource);
    for (const payload of payloads) {
      const certificate = step.take(payload);
      if (certificate !== null) await this.checkAgainst(certificate);
    }
    this.hasUnconfirmed = step.hasUnconfirmed;
    return this.append(step);
  }

  /** Adds entries that a voter of this process has evaluated. Durable when resolved. */
  async extend(runs: readonly CertifiedRun[]): Promise<void> {
    assert(this.options.writer, 'a ledger that was opened for reading can’t be written');
    const frames: Uint8Array[] = [];
    let at = this.certified.logEnd;
    const write = (record: LedgerRecord): number => {
      const frame = encodeRecord(encodeLedgerRecord(record));
      frames.push(frame);
      at += frame.byteLength;
      return at - frame.byteLength;
    };
    const adopted = runs.map(({ evaluated, certificate }) => {
      const placed = evaluated.map(({ entry, evaluation }) => ({
        evaluation,
        at: write({ record: 'entry', entry }),
      }));
      write({ record: 'certificate', certificate });
      return { certificate, evaluated: placed, logEnd: at };
    });
    await appendRecords(this.options.storage, this.certified.logEnd, concat(frames));
    for (const run of adopted) this.adopt(run, run.logEnd);
    await this.checkpointIfDue();
  }

  /** Returns stored entries of [lo, hi) that fit `bytesMax`, but at least one. */
  entries(lo: number, hi: number, bytesMax: number): readonly StrongEntry[] {
    const entries: StrongEntry[] = [];
    let bytes = 0;
    for (let index = lo; index < hi && index <= this.current.index; index++) {
      const entry = this.entry(index);
      bytes += entry.data.byteLength;
      if (bytes > bytesMax && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  private entry(index: number): StrongEntry {
    const at = this.ledgerIndex.logOffset(index);
    try {
      const record = readRecordAt(this.options.storage, at);
      if (record.record !== 'entry') throw ledgerDamageError(at, 'an entry is missing');
      return { index, term: record.term, type: record.type, data: record.data };
    } catch (error) {
      if (isLedgerDamage(error)) this.options.onDamage?.unreadable(index);
      throw error;
    }
  }

  /** Reads the records of these entries with their checksums, and checks the index. Throws `damage`. */
  async verify(first = 1, last = Infinity): Promise<void> {
    if (this.current.index < first) return;
    let tree = frontierOf(first - 1, this.ledgerIndex.readHash);
    for await (const { at, record } of this.readFrom(first, first === 1 ? 0 : undefined)) {
      if (record.record === 'entry') tree = this.ledgerIndex.verifyNext(tree, at);
      // One entry more, so that the position at which the next slice begins is checked.
      if (tree.size > last) return;
    }
  }

  /** Returns an entry's hash; for index 0, the value that starts the chain. */
  entryHash(index: number): Uint8Array {
    return this.ledgerIndex.entryHash(index);
  }

  /** The hash that another entry would have at the position of a stored one. */
  hashInPlaceOf(entry: StrongEntry): Uint8Array {
    const group = this.groupOf({ configuration: entry.index });
    return chainedHash(group, entry, this.entryHash(entry.index - 1));
  }

  /** Stores evidence against a voter and returns its path. */
  async keep(evidence: EquivocationEvidence): Promise<string> {
    const bytes = encodeEvidence(evidence);
    const path = `strong/evidence/${hashHex('wn/blob/1', bytes)}`;
    if (this.options.writer) await this.options.storage.create(path, bytes);
    return path;
  }

  /**
   * Compares a certificate with the stored entries. Throws `damage` if they contradict each other.
   */
  async checkAgainst(certificate: Certificate): Promise<void> {
    const { index } = certificate;
    if (index > this.current.index) return;
    const root = rootOf(frontierOf(index, this.ledgerIndex.readHash));
    if (equalBytes(root, certificate.root)) return;
    const theirs = this.configurationAt(certificate.configuration);
    const group = this.groupOf(certificate);
    if (theirs === null || whyInvalidCertificate(group, theirs, certificate) !== null) {
      throw refusedRecordsError('a certificate among them is forged');
    }
    if (group !== this.groupOf({ configuration: index })) {
      throw refusedRecordsError('the group that certified them was recovered without them');
    }
    // Any member can sign for a storage, so this is no evidence against a voter.
    if (certificate.appended !== undefined)
      throw refusedRecordsError('they differ from the entries that the storage had');
    const ours = await this.certificateOf(index);
    const configuration = this.configurationAt(ours.configuration);
    assert(
      configuration !== null,
      () => `the ledger lacks configuration ${ours.configuration}, which its own certificate names`,
    );
    await this.reportFork({
      evidence: 'certificates',
      group,
      configurations: [configuration, theirs],
      certificates: [ours, certificate],
    });
  }

  /** Yields the results of all entries after `after`, in order, for building an index. */
  *effects(after: number): Generator<SettledEntry, void, undefined> {
    const { index } = this.current;
    for (let at = after + 1; at <= index; at++) yield this.settled(at);
  }

  settled(index: number): SettledEntry {
    const { timeMs, request, author, hlc, outcome } = this.ledgerIndex.settled(index);
    return { index, timeMs, request, author, hlc, outcome };
  }

  /** The commits that an entry's request rests on. Reads an older entry from disk. */
  basisOf(index: number): Basis {
    return this.ledgerIndex.recentAt(index)?.basis ?? basisOfEntryData(this.entry(index).data);
  }

  /** Returns the index of the entry that answered a request, or null. */
  find(request: RequestId): number | null {
    return this.current.answered.get(request)?.index ?? this.ledgerIndex.find(request);
  }

  /**
   * Returns the request's settled entry, or null if it has none. Searches the whole log only if the
   * request is too old for the state to remember it.
   */
  answered(signed: SignedRequest): SettledEntry | null {
    const { id, request } = parseSignedRequest(signed);
    const isOld =
      request === null || mayBeEvictedOrExpired(this.current, request.author, hlcMs(request.hlc));
    const index = isOld ? this.find(id) : (this.current.answered.get(id)?.index ?? null);
    return index === null ? null : this.settled(index);
  }

  /** The proof of a stored entry's outcome by the newest certificate, which needs no search. */
  latestProof(index: number): Proof {
    const { certificate } = this.certified;
    assert(certificate !== null, () => `entry ${index} is stored without a certificate`);
    return this.proofBy(certificate, this.entry(index));
  }

  private proofBy(by: Certificate, entry: StrongEntry): Proof {
    const { index } = entry;
    const { outcome, leaf } = this.ledgerIndex.settled(index);
    const siblings = this.ledgerIndex.path(index, by.index);
    const prev = this.ledgerIndex.entryHash(index - 1);
    return { entry, prev, outcome, leaf, siblings, certificate: withLinks(by, this.state) };
  }

  /** Returns the proof of a stored entry's outcome. */
  async receipt(index: number): Promise<Receipt> {
    const proof = await this.proof(index);
    if (standInOfEntry(proof.entry) !== null) {
      throw new WnError(
        'not_found',
        'no receipt can be made: that commit also wrote a purged file',
        {
          hint: 'earlier receipts stay valid; for a new one, write the value again with --strong',
        },
      );
    }
    const history: Proof[] = [];
    for (const made of confChangeIndexesBetween(this.current, 0, proof.certificate.configuration)) {
      history.push(await this.proof(made));
    }
    const group = this.groupOf(proof.certificate);
    return { group, genesis: this.options.genesis.header, proof, history, fresh: null };
  }

  /**
   * Number of entries that the next process must evaluate on opening. Large ones count as several.
   */
  get unsaved(): number {
    const bySize = Math.floor((this.certified.logEnd - this.checkpointedEnd) / USUAL_ENTRY_BYTES);
    return Math.max(this.current.index - this.checkpointed, bySize);
  }

  /**
   * Stores the state, so that the next process needn't evaluate the whole log. Appending also does
   * this when enough entries have accumulated.
   */
  async checkpoint(): Promise<void> {
    assert(this.options.writer, 'a ledger that was opened for reading can’t be written');
    if (this.unsaved === 0) return;
    this.current = await this.ledgerIndex.checkpoint(this.current, this.certified);
    this.checkpointed = this.current.index;
    this.checkpointedEnd = this.certified.logEnd;
  }

  /** Yields the certified records from entry `index` on. Throws `damage` if one is missing. */
  private async *readFrom(
    index: number,
    at = this.ledgerIndex.logOffset(index),
  ): ReturnType<typeof readRecords> {
    const { logEnd } = this.certified;
    let last = index - 1;
    try {
      for await (const read of readRecords(this.options.storage, at)) {
        if (read.record.record === 'entry') last += 1;
        else if (read.record.certificate.index !== last) break;
        yield read;
        if ((at = read.next) >= logEnd) return;
      }
      throw ledgerDamageError(at, 'a record is missing');
    } catch (error) {
      if (isLedgerDamage(error)) this.options.onDamage?.unreadable(Math.max(last, index));
      throw error;
    }
  }

  /** Evaluates the log after the checkpoint, up to its last certificate. */
  private async replay(mayCheckpoint: boolean): Promise<void> {
    let step = this.stepHere();
    this.endsAtDamage = false;
    try {
      for await (const read of readRecords(this.options.storage, this.certified.logEnd)) {
        if (!step.replay(read.record, read.payload)) {
          throw ledgerDamageError(read.at, 'the certificate is for other entries');
        }
        if (read.record.record === 'entry') continue;
        this.adopt(step.result(), read.next);
        step = this.stepHere();
        if (mayCheckpoint) await this.checkpointIfDue();
      }
    } catch (error) {
      const isDamage = isLedgerDamage(error) || isRefusedRecordsError(error);
      if (!isDamage || this.options.onDamage === undefined) throw error;
      this.endsAtDamage = true;
    }
  }

  private stepHere(): StagedLedgerAppend {
    return new StagedLedgerAppend(this.current, this.certified.logEnd, this.current.index);
  }

  /**
   * Makes the log durable before anything relies on it: a killed process may have left its last
   * write in memory only. (Truncating a file to its own length syncs it.)
   */
  private async syncLog(): Promise<void> {
    const { storage } = this.options;
    const size = (await storage.size(LEDGER_LOG_PATH)) ?? 0;
    if (size > this.certified.logEnd) await storage.truncate(LEDGER_LOG_PATH, size);
  }

  /** False if nothing follows the last certificate. */
  private async cutTail(): Promise<boolean> {
    const { storage, onDamage } = this.options;
    const { logEnd } = this.certified;
    if (((await storage.size(LEDGER_LOG_PATH)) ?? 0) <= logEnd) return false;
    await onDamage?.beforeCut?.(this, (await storage.read(LEDGER_LOG_PATH, logEnd))!);
    await storage.truncate(LEDGER_LOG_PATH, logEnd);
    this.endsAtDamage = false;
    return true;
  }

  private async append(step: StagedLedgerAppend): Promise<readonly SettledEntry[]> {
    const result = step.result();
    if (result === null) return [];
    const from = this.current.index;
    const { logEnd } = this.certified;
    if (step.hasMove) await this.options.beforeMove?.();
    await appendRecords(this.options.storage, logEnd, result.frames);
    this.adopt(result, logEnd + result.frames.byteLength);
    const settled = [...this.effects(from)];
    await this.checkpointIfDue();
    return settled;
  }

  private adopt(
    result: {
      readonly certificate: Certificate;
      readonly evaluated: readonly { readonly evaluation: Evaluation; readonly at: number }[];
    } | null,
    logEnd: number,
  ): void {
    if (result === null) return;
    for (const { evaluation, at } of result.evaluated) {
      this.ledgerIndex.append(evaluation, at);
      this.current = evaluation.state;
    }
    this.certified = { certificate: result.certificate, logEnd };
  }

  private async checkpointIfDue(): Promise<void> {
    const isDue =
      this.current.index - this.checkpointed >= STRONG_CHECKPOINT_ENTRIES ||
      this.ledgerIndex.unwrittenBytes >= CHECKPOINT_BYTES;
    if (!isDue) return;
    // The records are durable without a checkpoint, so it can wait until the disk has room.
    await this.checkpoint().catch(nullOn('disk_full'));
  }

  private groupOf({ configuration }: Pick<Certificate, 'configuration'>): GroupId {
    return groupIdAtConfiguration(this.current.successions, this.group.id, configuration);
  }

  /** Returns null if no configuration was made at this index. */
  private configurationAt(index: number): Configuration | null {
    if (index === 0) return this.group.first;
    if (!this.current.configurations.includes(index)) return null;
    return configurationCreatedBy(this.ledgerIndex.settled(index).outcome);
  }

  /** Returns the first certificate that covers entry `index`. */
  async certificateOf(index: number): Promise<Certificate> {
    for await (const { record } of this.readFrom(index)) {
      if (record.record === 'certificate') return record.certificate;
    }
    throw ledgerDamageError(
      this.ledgerIndex.logOffset(index),
      'the certificate after it is missing',
    );
  }

  private async proof(index: number): Promise<Proof> {
    return this.proofBy(await this.certificateOf(index), this.entry(index));
  }

  private async reportFork(evidence: EquivocationEvidence): Promise<never> {
    const path = await this.keep(evidence);
    throw new WnError(
      'damage',
      'voters have signed two different strong logs: the one here and the one that was received; nothing was changed',
      {
        hint: say`stop strong commits, and keep both certificates: .wn/${path}; see who votes: ${wn('anchors status')}; ${FORKED_LEDGER_HINT}`,
        details: { evidence: path },
      },
    );
  }
}
