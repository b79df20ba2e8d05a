/**
 * The receiving half of a session. It enforces the peer's credit, stores commits and chunks in
 * batches, and returns credit for what is stored. After the commits, it requests missing chunks.
 * The credit and one partial message limit the memory.
 */
import { equalBytes } from '../../core/bytes.js';
import { slicesOf } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import {
  PENDING_COMMITS_MAX,
  SYNC_ABSENT_BLOBS_MAX,
  SYNC_BLOBS_REQUESTED_AGAIN_MAX,
  SYNC_CHUNK_CREDIT_BYTES,
  SYNC_CREDIT_BYTES,
  SYNC_CREDIT_STEP_BYTES,
  SYNC_REFUSED_NAMED_MAX,
  SYNC_REJECTED_MAX,
  SYNC_RUN_BYTES_TARGET,
  SYNC_WANTS_PER_PAGE,
} from '../../core/limits.js';
import { blobDigestInput, digestWithGreetings, extendDigest, INITIAL_DIGEST } from './digest.js';
import { sendMessage, type SyncEffect } from './effects.js';
import type { BlobMessage, EndMessage, MessageOf } from './frames.js';
import { PartAssembler, countCommitsInRuns } from './pack.js';
import { refusalError } from './refusal.js';
import type { Chunk, IngestResult, RejectedRun, CommitRun, SyncStoreQueries } from './store.js';
import type { StrongLogTransfer } from './strong.js';
import { FEW_CHUNKS, type ChunkShare } from './chunkReservations.js';
import { OPEN_WANTS_MAX } from './chunkQueue.js';
import type { RoomNotices } from './roomNotices.js';
import { DeltaRetries, type ChunkWant } from './deltaRetries.js';
import { RepeatedWants } from './repeatedWants.js';

export interface IncomingConfig {
  readonly store: Pick<
    SyncStoreQueries,
    | 'headsAt'
    | 'blobsWanted'
    | 'smallBlobsWanted'
    | 'blobsThatFit'
    | 'pendingCommits'
    | 'holdsBlob'
    | 'similarBlobs'
  >;
  readonly room?: RoomNotices;
  /** Set if chunks may be left to other exchanges. */
  readonly share?: ChunkShare | undefined;
  /** True if the peer takes the end of the session for the sign that its chunks are stored here. */
  readonly isReliedOn?: boolean;
  /** True if the session will follow, and the peer can then send commits and chunks side by side. */
  readonly interleaves?: boolean;
  /** False if the session's mode excludes this direction. */
  readonly receiving: boolean;
  /** If false, chunks are fetched only when needed. */
  readonly wantsBlobs: boolean;
  readonly isInProcess?: boolean | undefined;
  /** If true, the peer gets no receipt. */
  readonly isDryRun?: boolean | undefined;
  /**
   * The strong log's part. Its entries may refer to chunks, which are requested once the log is
   * complete.
   */
  readonly strong?: Pick<StrongLogTransfer, 'expectsRecords' | 'isPeerWaiting'>;
}

const NO_WANT: ChunkWant = { hashes: [] };

export class IncomingStream {
  private readonly assembly = new PartAssembler();
  private readonly asked = new Set<string>();
  private readonly absent = new Set<string>();
  private readonly retries: DeltaRetries;
  private readonly repeats = new RepeatedWants();
  /** Bytes that the peer may still send, and the total that it may have in flight. */
  private window = SYNC_CREDIT_BYTES;
  private credit = SYNC_CREDIT_BYTES;
  private owed = 0;
  private runs: CommitRun[] = [];
  private chunks: Chunk[] = [];
  /** Sizes of frames that wait for the store, and of those being stored. */
  private runsWaiting = 0;
  private chunksWaiting = 0;
  private storing = 0;
  private keeping: readonly string[] = [];
  /** Wanted chunks that were left to other exchanges when chunks were last requested. */
  private awaited: readonly string[] = [];
  /** True if the exchange has left large files to the time after it. */
  private hasPostponed = false;
  private falseBlobs = 0;
  private digest: Uint8Array = INITIAL_DIGEST;
  private commitBytes = 0;
  /** True once the exchange is complete and commits arrive as they are made. */
  private live = false;
  /** True if data arrived since chunks were last requested. */
  private unasked = false;
  private rejectedBefore = 0;
  /** Number of commits received when the last batch was started. */
  private batchEnd = 0;

  /** The peer's END, once it has arrived. */
  end: EndMessage | null = null;
  /** True once everything is stored, nothing else is wanted, and DONE was sent. */
  done = false;
  receivedCommits = 0;
  /** Commits that the store has handled, including refused ones. */
  storedCommits = 0;
  added = 0;
  pending = 0;
  /** Those of `pending` that the entries at the end of this session won't help. */
  private pendingForOthers = 0;
  forksProven = 0;
  blobs = 0;
  readonly rejected: RejectedRun[] = [];

  /** Set once the peer's vector is known. True if no commit is missing and no chunk is wanted. */
  satisfied = false;
  /** True if this side had no commit when the session began. */
  fillsNewCopy = false;

  constructor(private readonly config: IncomingConfig) {
    this.retries = new DeltaRetries(config.store);
  }

  /** Number of requested chunks that the peer doesn't hold either. */
  get blobsAbsent(): number {
    return this.absent.size;
  }

  /**
   * Handles RUNS, PART, BLOB or FORM. Returns the runs completed by it. Throws `invalid` for a violation
   * of the protocol.
   */
  take(message: MessageOf<'runs' | 'part'> | BlobMessage, frame: Uint8Array): readonly CommitRun[] {
    if (!this.config.receiving) throw new WnError('invalid', 'content in the wrong direction');
    if (frame.byteLength > this.window) throw new WnError('invalid', 'content beyond the credit');
    this.window -= frame.byteLength;
    const isChunk = message.type === 'blob' || message.type === 'form';
    const mark = isChunk ? blobDigestInput(message.hash, message.bytes) : frame;
    if (this.config.isInProcess !== true) this.digest = extendDigest(this.digest, mark);
    if (isChunk) {
      this.takeBlob(message, frame.byteLength);
      return [];
    }
    if (this.end !== null && !this.live) throw new WnError('invalid', 'commits after the end');
    if (message.type === 'runs' && this.assembly.open) {
      throw new WnError('invalid', 'runs amid parts');
    }
    const runs = message.type === 'runs' ? message.runs : this.assembly.add(message);
    if (runs === null) {
      // Returns credit for parts at once, or a large run could never be completed. Their total has
      // its own limit.
      this.owed += frame.byteLength;
      return [];
    }
    this.receivedCommits += countCommitsInRuns(runs);
    this.commitBytes += frame.byteLength;
    this.runs.push(...runs);
    this.runsWaiting += frame.byteLength;
    return runs;
  }

  private takeBlob(blob: BlobMessage, bytes: number): void {
    if (!this.asked.delete(blob.hash)) throw new WnError('invalid', 'a blob that nobody asked for');
    if (blob.bytes === null) {
      this.absent.add(blob.hash);
      this.repeats.forget();
      this.config.share?.release(blob.hash);
      this.owed += bytes;
      return;
    }
    const isForm = blob.type === 'form';
    this.retries.noteArrived(blob.hash, isForm ? blob.bytes : null);
    this.chunks.push({ hash: blob.hash, bytes: blob.bytes, ...(isForm && { isForm }) });
    this.chunksWaiting += bytes;
  }

  /** Handles END. Throws `invalid` if it doesn't match the frames before it. */
  takeEnd(end: EndMessage, greetings: readonly Uint8Array[]): void {
    if (this.end !== null) throw new WnError('invalid', 'a second end');
    if (this.assembly.open) throw new WnError('invalid', 'an end amid parts');
    if (
      end.commits !== this.receivedCommits ||
      !equalBytes(end.digest, digestWithGreetings(greetings, this.digest))
    ) {
      throw new WnError('invalid', 'an end that doesn’t match the content before it');
    }
    this.end = end;
  }

  ingested(result: IngestResult): void {
    this.stored();
    this.storedCommits = this.batchEnd;
    this.unasked = true;
    this.added += result.added;
    this.pending += result.pending;
    if (result.awaitsEntry !== true) this.pendingForOthers += result.pending;
    this.forksProven += result.forks;
    this.rejected.push(...result.rejected);
  }

  kept(refused: number): void {
    this.stored();
    this.unasked = true;
    this.blobs += this.keeping.length - refused;
    for (const hash of this.keeping) this.config.share?.release(hash);
    this.retries.noteKept(this.keeping);
    this.keeping = [];
    this.falseBlobs += refused;
    if (this.live) this.askAgain();
  }

  /** Marks the current batch as done, stored or not, so that the peer gets its credit back. */
  stored(): void {
    this.owed += this.storing;
    this.storing = 0;
  }

  /** Throws a refusal if the peer has sent too much unusable data. */
  checkStored(): void {
    if (this.falseBlobs > 0) throw refusalError('protocol', 'a blob that doesn’t match its hash');
    if (this.live && this.rejected.length > this.rejectedBefore) {
      const { why = '' } = this.rejected[this.rejectedBefore] ?? {};
      throw refusalError('protocol', `invalid commits: ${why}`);
    }
    if (this.rejected.length > SYNC_REJECTED_MAX) {
      throw refusalError('protocol', `more than ${SYNC_REJECTED_MAX} runs with invalid commits`);
    }
    if (this.pendingForOthers > PENDING_COMMITS_MAX) {
      throw refusalError('later', `more than ${PENDING_COMMITS_MAX} commits that wait for others`);
    }
  }

  /** True while the store works for this session. */
  get busy(): boolean {
    return this.storing > 0;
  }

  /** Returns the next steps: store, return credit, request chunks, or finish. */
  effects(greetings: readonly Uint8Array[]): readonly SyncEffect[] {
    if (this.done) return [];
    const effects: SyncEffect[] = [...this.store(), ...this.giveCredit()];
    if (this.isLargeImport) effects.push(...this.widen());
    const isIn = this.quiet && this.config.strong?.expectsRecords !== true;
    if (isIn && this.end !== null) effects.push(...this.wantOrSettle(this.end, greetings));
    return effects;
  }

  /** A large batch of small commits would take too long to store, and others may wait for a copy in use. */
  private get isLargeImport(): boolean {
    const bytesMin = Math.max(SYNC_CREDIT_BYTES, this.receivedCommits * SYNC_RUN_BYTES_TARGET);
    return this.fillsNewCopy && this.commitBytes > bytesMin;
  }

  /** True if everything received is stored, and no requested chunk is outstanding. */
  get quiet(): boolean {
    return !this.busy && this.idle && this.asked.size === 0;
  }

  /** True while this session or another one fetches chunks that are wanted here. */
  get expectsChunks(): boolean {
    return this.asked.size + this.awaited.length > 0;
  }

  get hasStoredAllCommits(): boolean {
    return this.storedCommits === this.receivedCommits;
  }

  /** True while commits wait for the store, or a large run has arrived in part. */
  get hasUnstoredCommits(): boolean {
    return !this.hasStoredAllCommits || this.assembly.open;
  }

  private get idle(): boolean {
    return this.runsWaiting === 0 && this.chunksWaiting === 0;
  }

  /** Switches to receiving commits as they are made (see `live.ts`). */
  follow(): void {
    this.live = true;
    this.unasked = this.hasPostponed || this.awaited.length > 0 || this.isDeclining;
    this.rejectedBefore = this.rejected.length;
  }

  /** Like `effects`, for the time after the exchange. */
  effectsLive(): readonly SyncEffect[] {
    const effects: SyncEffect[] = [...this.store(), ...this.giveCredit()];
    if (!this.quiet || !this.unasked) return effects;
    this.unasked = false;
    // The notice comes first, because the peer sends no chunk that the last one has named.
    return [...effects, ...this.noteRoom(), ...this.ask(this.wants())];
  }

  /** Requests the chunks of small files, even while a large one arrives. Call it between writes. */
  askForSmallFiles(): readonly SyncEffect[] {
    const { store, share, interleaves, wantsBlobs } = this.config;
    if (!this.live || interleaves !== true || !wantsBlobs || this.asked.size === 0) return [];
    if (this.isDeclining) return [];
    const arrived = new Set(this.chunks.map(({ hash }) => hash));
    const isOpen = (hash: string): boolean =>
      ![this.asked, this.absent, this.retries, arrived].some((set) => set.has(hash)) &&
      !share?.leaves(hash);
    const small = (store.smallBlobsWanted?.() ?? []).filter(isOpen);
    return this.ask({ hashes: small.slice(0, OPEN_WANTS_MAX - this.asked.size) });
  }

  /** Checks for missing chunks again, after something else arrived that may refer to some. */
  recheckMissingChunks(): void {
    this.unasked = true;
  }

  /** Requests absent chunks again, since the peer may hold them by now. */
  askAgain(): void {
    if (this.absent.size > SYNC_BLOBS_REQUESTED_AGAIN_MAX) {
      // Others may have brought most of them, and those must not take the places.
      const wanted = new Set(this.config.store.blobsWanted(SYNC_WANTS_PER_PAGE + this.absent.size));
      for (const hash of this.absent) if (!wanted.has(hash)) this.absent.delete(hash);
      this.unasked = true;
    }
    const again = [...this.absent].slice(0, SYNC_BLOBS_REQUESTED_AGAIN_MAX);
    for (const hash of again) this.absent.delete(hash);
    this.unasked ||= again.length > 0 || this.isDeclining;
  }

  private giveCredit(): readonly SyncEffect[] {
    if (this.owed < SYNC_CREDIT_STEP_BYTES) return [];
    const bytes = this.owed;
    this.window += bytes;
    this.owed = 0;
    return [sendMessage({ type: 'credit', bytes })];
  }

  /**
   * Passes waiting data to the store unless it is busy. So batches grow when the store is slow, but
   * never beyond the credit.
   */
  store(): readonly SyncEffect[] {
    if (this.busy || this.idle) return [];
    if (this.runs.length > 0) {
      this.storing = this.runsWaiting;
      this.runsWaiting = 0;
      this.batchEnd = this.receivedCommits;
      return [{ do: 'ingest', runs: this.runs.splice(0) }];
    }
    this.storing = this.chunksWaiting;
    this.chunksWaiting = 0;
    this.keeping = this.chunks.map(({ hash }) => hash);
    return [{ do: 'keep', chunks: this.chunks.splice(0) }];
  }

  private wantOrSettle(end: EndMessage, greetings: readonly Uint8Array[]): readonly SyncEffect[] {
    const hasGrown = this.config.strong?.isPeerWaiting === true;
    const nothingDue = this.satisfied && end.commits === 0 && !hasGrown;
    const want = nothingDue ? NO_WANT : this.wants();
    const wanted = want.hashes;
    // No new commit can travel until the exchange is over.
    this.hasPostponed = this.config.interleaves === true && wanted.length > FEW_CHUNKS;
    const isThrough = wanted.length === 0 || this.hasPostponed;
    const notice = nothingDue || !(isThrough || this.isDeclining) ? [] : this.noteRoom();
    if (!isThrough) return [...notice, ...this.ask(want)];
    this.done = true;
    if (nothingDue || this.config.isDryRun === true) return [];
    const done = sendMessage({
      type: 'done',
      commits: this.receivedCommits,
      blobs: this.blobs,
      heldBack: this.heldBack,
      digest: digestWithGreetings(greetings, this.digest),
    });
    return [...notice, ...this.nameRefused(), ...this.nameAwaited(), done];
  }

  /** True if this side does without chunks, for lack of room. */
  get isDeclining(): boolean {
    return this.config.room?.isDeclining === true;
  }

  private noteRoom(): readonly SyncEffect[] {
    const { receiving, wantsBlobs, room } = this.config;
    return receiving && wantsBlobs && room ? room.due() : [];
  }

  /** The other session may still fail, so a peer that holds these chunks must not go away yet. */
  private nameAwaited(): readonly SyncEffect[] {
    const pages = this.config.isReliedOn ? slicesOf(this.awaited, SYNC_WANTS_PER_PAGE) : [];
    return pages.map((hashes) => sendMessage({ type: 'awaited', hashes }));
  }

  /**
   * Tells the peer which commits were refused. Leaves out runs that only follow a gap: those are
   * ordinary if the peer sent commits before it knew this side's vector.
   */
  private nameRefused(): readonly SyncEffect[] {
    const runs = this.rejected
      .flatMap(({ commits, why, followsGap }) => (commits && !followsGap ? [{ commits, why }] : []))
      .slice(0, SYNC_REFUSED_NAMED_MAX);
    return runs.length === 0 ? [] : [sendMessage({ type: 'refused', runs })];
  }

  private ask(want: ChunkWant): readonly SyncEffect[] {
    const { hashes, bases } = want;
    if (hashes.length === 0) return [];
    this.repeats.note(want);
    this.retries.noteAsked(want);
    for (const hash of hashes) this.asked.add(hash);
    if (hashes.length > FEW_CHUNKS) this.config.share?.reserve(hashes);
    return [...this.widen(), sendMessage({ type: 'want', hashes, ...(bases && { bases }) })];
  }

  /**
   * Gives the peer more credit once chunks are requested. Storing a batch of chunks takes an fsync
   * or more per file, and the connection would be idle meanwhile. Also for a large import, since each
   * batch of its commits rewrites pages all over the index.
   */
  private widen(): readonly SyncEffect[] {
    const bytes = SYNC_CHUNK_CREDIT_BYTES - this.credit;
    if (bytes === 0) return [];
    this.window += bytes;
    this.credit += bytes;
    return [sendMessage({ type: 'credit', bytes })];
  }

  /**
   * Number of received commits that can't be used yet or were refused. If there are any, the two
   * sides don't hold the same.
   */
  get heldBack(): number {
    // Entries of the strong log are stored after the commits, and may have released them since.
    const stillPending = this.pending > 0 ? this.config.store.pendingCommits?.() : 0;
    // A peer that sends by its checkpoint sends again from the start, if this side has lost commits.
    const refused = this.rejected.filter(
      ({ followsGap, commits }) =>
        !(followsGap && commits) ||
        this.config.store.headsAt(commits.dev, commits.epoch, commits.to).length === 0,
    );
    return Math.min(this.pending, stillPending ?? Infinity) + refused.length;
  }

  /** Returns the next page of wanted chunks, without those that the peer lacks or others fetch. */
  private wants(): ChunkWant {
    const { receiving, wantsBlobs, store, share } = this.config;
    if (!receiving || !wantsBlobs) return NO_WANT;
    const skipped = this.absent.size + this.retries.size + (share?.reservedByOthers ?? 0);
    const limit = SYNC_WANTS_PER_PAGE + skipped;
    const all =
      this.absent.size < SYNC_ABSENT_BLOBS_MAX
        ? (store.blobsThatFit?.(limit) ?? store.blobsWanted(limit))
        : (store.smallBlobsWanted?.() ?? []);
    const wanted = new Set(all.filter((hash) => !this.absent.has(hash)));
    this.awaited = [...wanted].filter((hash) => share?.leaves(hash));
    for (const hash of this.awaited) wanted.delete(hash);
    return this.retries.nextWant([...wanted]);
  }
}
