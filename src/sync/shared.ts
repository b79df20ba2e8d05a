/**
 * A replica shared by several sessions of one process, such as an anchor's clients. Sessions get a
 * store and a channel that take turns (`readWriteLock.ts`), and are notified when another session brings
 * something new.
 */
import type { CapLookup } from '../caps/attenuate.js';
import { withoutRecoveryProof } from '../caps/recoveryProof.js';
import { capLookupFromChain } from '../caps/ticket.js';
import { hasCode } from '../core/errors.js';
import { Listeners } from '../core/listeners.js';
import type { Clock, SecureChannel } from '../core/ports.js';
import { sleep } from '../core/retry.js';
import { OldVersionStore } from '../repo/upkeep/api.js';
import { isBeingRebuilt, tryCatchUp } from '../repo/openIndex.js';
import { foldReadyPendingCommits, mayFoldPendingCommits } from '../repo/runs.js';
import type { Replica } from '../repo/replica.js';
import type { CheckpointStore } from './checkpointStore.js';
import { offerOf } from './replicaOffer.js';
import { vectorOf, type HeadsVector } from './session/have.js';
import { ANCHOR_REMOVED_TEXT, refusalError } from './session/refusal.js';
import { ReplicaStore } from './replicaStore.js';
import type { Chunk, IngestResult, CommitRun } from './session/store.js';
import { ReadWriteLock } from './readWriteLock.js';
import { overrideChannel } from '../core/channels.js';
import { countCommitsInRuns } from './session/pack.js';
import { isMovedEpoch } from '../repo/history/api.js';
import { ChunkReservations } from './session/chunkReservations.js';
import { CommitSources } from './session/commitSources.js';
import { logId, type DeviceId, type Epoch } from '../core/model/ids.js';
import type { Bandwidth } from './tokenBucket.js';

/** Followers get new commits at once, but at most once within this time. */
const FORWARD_MS = 100;
/** Each round costs a packet for each follower. So with many of them, more commits share a round. */
const FORWARD_MS_PER_LISTENER = 1;

/** A purge in another process holds the lock until it has built the new index. */
const REBUILD_WAIT_MS = 600_000;

/** Notifying more at once would delay a voter's heartbeats. */
const LISTENERS_PER_TURN = 128;

/** Rate limits for one session, awaited before the work is done. */
export interface RateLimiter {
  readonly bytes: (count: number) => Promise<void>;
  readonly signatures: (count: number) => Promise<void>;
}

const UNLIMITED: RateLimiter = {
  bytes: () => Promise.resolve(),
  signatures: () => Promise.resolve(),
};

export class SharedReplica {
  /** How often sessions have stored chunks. Unlike commits, chunks show in no version vector. */
  chunkWrites = 0;
  readonly downloads: ChunkReservations;
  readonly uploads: ChunkReservations;
  readonly sources: CommitSources;
  /** On an anchor: the other anchors of the workspace. A device knows them from its remotes. */
  peerAnchors: ReadonlySet<DeviceId> = new Set();
  private readonly lock: ReadWriteLock;
  private readonly listeners = new Set<() => void>();
  /** Set while `notify` calls listeners. */
  private sharedAnswers: Map<string, unknown> | null = null;
  private readonly promptListeners = new Listeners();
  private readonly chunkListeners = new Listeners();
  /** `due`: listeners must still be notified. `sent`: they were, less than `FORWARD_MS` ago. */
  private notification: 'none' | 'due' | 'sent' = 'none';
  /**
   * The replica's `catchUps` at the last `poll`. Any read or write may load another process's
   * changes, so `poll` compares this counter to notice them.
   */
  private polledCatchUps: number;

  constructor(
    readonly replica: Replica,
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
    private readonly bandwidth?: Bandwidth,
  ) {
    this.downloads = new ChunkReservations(clock);
    this.uploads = new ChunkReservations(clock);
    this.sources = new CommitSources({
      isAnchorHere: replica.ports.isBare === true,
      isAnchor: (device) => this.peerAnchors.has(device) || this.store().isAnchor(device),
      headOf({ dev, epoch }) {
        const log = replica.history.log(logId(dev, epoch));
        if (log === null || log.stored.seq < log.firstSeq) return null;
        return { dev, epoch, seq: log.stored.seq, head: log.stored.id };
      },
    });
    this.lock = new ReadWriteLock(clock);
    this.polledCatchUps = replica.catchUps;
  }

  /**
   * Calls `listener`, between turns, whenever there is something new. Returns a function that stops
   * this.
   */
  listen(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Like `listen`, without the pause between notifications, and maybe during a write. */
  readonly listenPromptly = this.promptListeners.add;

  readonly listenToChunkWrites = this.chunkListeners.add;

  noteChunkWrite(): void {
    this.chunkWrites += 1;
    this.chunkListeners.notify();
  }

  /** Notifies all listeners. Changes that follow within a short time cause one more notification. */
  announce(): void {
    this.promptListeners.notify();
    const isQuiet = this.notification === 'none';
    this.notification = 'due';
    if (isQuiet) this.clock.after(0, () => this.notifyIfDue());
  }

  /** Like `announce`, for a caller that limits its own rate and must not wait for others' changes. */
  announceAtOnce(): void {
    void this.notify();
  }

  private notifyIfDue(): void {
    if (this.notification !== 'due') return void (this.notification = 'none');
    this.notification = 'sent';
    const pauseMs = Math.max(FORWARD_MS, this.listeners.size * FORWARD_MS_PER_LISTENER);
    this.clock.after(pauseMs, () => this.notifyIfDue());
    void this.notify();
  }

  /** Checks for changes by other processes. Returns true if there were any. */
  async poll(): Promise<boolean> {
    await this.catchUp();
    if (this.replica.catchUps === this.polledCatchUps) return false;
    this.polledCatchUps = this.replica.catchUps;
    await this.notify();
    return true;
  }

  /** Applies pending commits whose time is no longer in the future. True if there were any. */
  async settle(): Promise<boolean> {
    const { replica } = this;
    // Each caller of a server comes here first, and must not queue behind the writes of all others.
    await this.lock.reading();
    if (tryCatchUp(replica) && !replica.index.isWiped && !mayFoldPendingCommits(replica))
      return false;
    const settled = await this.write(async () => {
      if (!tryCatchUp(replica) || replica.index.isWiped) await replica.repairIndex();
      return foldReadyPendingCommits(replica);
    });
    if (settled) this.announce();
    return settled;
  }

  private async notify(): Promise<void> {
    this.promptListeners.notify();
    const waiting = [...this.listeners];
    while (waiting.length > 0) {
      await this.lock.reading();
      this.sharedAnswers = new Map();
      try {
        for (const listener of waiting.splice(0, LISTENERS_PER_TURN)) listener();
      } finally {
        this.sharedAnswers = null;
      }
      if (waiting.length > 0) await sleep(this.clock, 0);
    }
  }

  /** Listeners that are notified in one turn ask the same of the replica, which can't change meanwhile. */
  answerOnce<T>(question: string, answer: () => T): T {
    const answers = this.sharedAnswers;
    return answers === null ? answer() : (answers.getOrInsertComputed(question, answer) as T);
  }

  /** Runs a write that doesn't belong to a session. */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.lock.write(work);
  }

  /**
   * Runs a read that doesn't belong to a session. `work` runs again if it meets damage, so it must
   * keep no state from a run that has failed.
   */
  async read<T>(work: () => T): Promise<T> {
    // Catches up first, or `work` could see files that another process wrote without their commits.
    await this.catchUp();
    try {
      const result = work();
      return result instanceof Promise ? ((await result) as T) : result;
    } catch (error) {
      if (!hasCode(error, 'damage')) throw error;
    }
    await this.catchUp();
    // A purge in another process replaces the logs before the index, which looks like damage.
    if (isBeingRebuilt(this.replica)) await this.followRebuild();
    return work();
  }

  /** Waits until another process has rebuilt the index, and goes on with the new one. */
  async followRebuild(): Promise<void> {
    await this.write(() => this.replica.repairIndex(REBUILD_WAIT_MS));
    await this.lock.reading();
  }

  /** Resolves between two writes, with the changes of other processes and a usable index. */
  private async catchUp(): Promise<void> {
    await this.lock.reading();
    if (tryCatchUp(this.replica)) return;
    await this.write(() => this.replica.repairIndex());
    await this.lock.reading();
  }

  /** Returns the store for a session. Omit `checkpoints` if there is no peer, as with mail. */
  store(
    checkpoints?: CheckpointStore,
    limiter: RateLimiter = UNLIMITED,
    rule: ArrivalRule = 'store',
  ): ReplicaStore {
    const Store = { store: SharedStore, drop: DroppingStore, refuse: RefusingStore }[rule];
    return new Store(this, checkpoints, this.lock, limiter, rule !== 'store');
  }

  /** Returns the store for a session that fetches chunks, and must leave the history as it is. */
  chunkStore(checkpoints?: CheckpointStore): ReplicaStore {
    return new ChunkOnlyStore(this, checkpoints, this.lock, UNLIMITED);
  }

  /**
   * Wraps a channel so that it applies the rate limit, and delivers no frame during a write to the
   * replica. The session reads the replica to answer a frame.
   */
  channel(channel: SecureChannel, limiter: RateLimiter = UNLIMITED): SecureChannel {
    const { lock, bandwidth } = this;
    let [isHolding, holds] = [false, 0];
    const frames = async function* (): AsyncGenerator<Uint8Array> {
      for await (const frame of channel.frames()) {
        isHolding = true;
        await limiter.bytes(frame.byteLength);
        if (bandwidth !== undefined) await bandwidth.receiving(frame.byteLength);
        await lock.reading();
        isHolding = false;
        yield frame;
      }
    };
    const send = async (frame: Uint8Array): Promise<void> => {
      await channel.send(frame);
      await bandwidth?.sending(frame.byteLength);
    };
    // A frame that waits here counts as still arriving, so that neither side takes the wait for silence.
    const activity = (): number => (channel.activity?.() ?? 0) + (isHolding ? ++holds : holds);
    return overrideChannel(channel, { frames, activity, ...(bandwidth && { send }) });
  }
}

class SharedStore extends ReplicaStore {
  readonly downloads: ChunkReservations;
  readonly uploads: ChunkReservations;
  readonly sources: CommitSources | undefined;
  readonly oldVersions: OldVersionStore;

  constructor(
    private readonly shared: SharedReplica,
    checkpoints: CheckpointStore | undefined,
    private readonly lock: ReadWriteLock,
    private readonly limiter: RateLimiter,
    isRemoved = false,
  ) {
    super(shared.replica, checkpoints);
    this.downloads = shared.downloads;
    this.uploads = shared.uploads;
    this.sources = shared.sources;
    // The operator of a removed anchor may delete its disk next.
    const isKeeper = this.keepsAllVersions && !isRemoved;
    this.oldVersions = new OldVersionStore(shared.replica, isKeeper, (write) => lock.write(write));
  }

  /**
   * A replica that joined by a ticket has no genesis commit at first. Then any member under the
   * ticket's root is admitted.
   */
  protected override viewUnfilled(): CapLookup | null {
    const caps = withoutRecoveryProof(this.replica.author.joining?.caps);
    return caps.length === 0 ? null : capLookupFromChain(caps);
  }

  vector(): HeadsVector {
    const isUnderRepair = this.forks.hasForked || this.knownDamage.state.segments.length > 0;
    return isUnderRepair ? vectorOf(this.have()) : this.offered();
  }

  offered(): HeadsVector {
    return offerOf(this.replica).vector();
  }

  override headsAt(dev: DeviceId, epoch: Epoch, seq: number): readonly string[] {
    return this.shared.answerOnce(`${dev}${epoch}${seq}`, () => super.headsAt(dev, epoch, seq));
  }

  override blobsWanted(limit: number): readonly string[] {
    return this.shared.answerOnce(`wanted ${limit}`, () => super.blobsWanted(limit));
  }

  override blobsThatFit(limit: number): readonly string[] | null {
    return this.shared.answerOnce(`fitting ${limit}`, () => super.blobsThatFit(limit));
  }

  override declinedBlobs(): ReturnType<ReplicaStore['declinedBlobs']> {
    return this.shared.answerOnce('declined', () => super.declinedBlobs());
  }

  betweenWrites(): Promise<void> {
    return this.lock.reading();
  }

  override async ingest(runs: readonly CommitRun[]): Promise<IngestResult> {
    await this.limiter.signatures(runs.length);
    const taken = await this.lock.write(() => super.ingest(runs));
    // The parts of a move are passed on although they are pending.
    if (taken.forks > 0 || runs.some(({ epoch }) => isMovedEpoch(epoch))) this.shared.announce();
    // A run that fails verification has cost a check of each of its signatures.
    if (taken.rejected.length > 0) await this.limiter.signatures(countCommitsInRuns(runs));
    return taken;
  }

  protected override inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.lock.write(work);
  }

  override writeBlobs(chunks: readonly Chunk[]): Promise<number> {
    return this.lock
      .write(() => super.writeBlobs(chunks))
      .finally(() => this.shared.noteChunkWrite());
  }
}

/** What a session does with the commits that arrive. Only a removed anchor refuses them. */
export type ArrivalRule = 'store' | 'drop' | 'refuse';

/** Reports the dropped commits as pending: then neither side saves a checkpoint that includes them. */
class DroppingStore extends SharedStore {
  override readonly sources = undefined;

  override ingest(): Promise<IngestResult> {
    return Promise.resolve({ added: 0, pending: 1, rejected: [], forks: 0 });
  }

  override pendingCommits(): number {
    return Infinity;
  }
}

/** The protocol has no way to ask for chunks alone. */
class ChunkOnlyStore extends DroppingStore {
  readonly takesOnlyChunks = true;
}

class RefusingStore extends SharedStore {
  override ingest(): Promise<IngestResult> {
    return Promise.reject(refusalError('failed', ANCHOR_REMOVED_TEXT));
  }
}
