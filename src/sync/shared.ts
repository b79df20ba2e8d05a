/**
 * A replica shared by several sessions of one process, such as an anchor's clients. Sessions get a
 * store and a channel that take turns (`turns.ts`), and are notified when another session brings
 * something new.
 */
import type { CapView } from '../caps/attenuate.js';
import { viewUnderRootOf } from '../caps/ticket.js';
import { FORWARD_MS } from '../core/limits.js';
import type { Clock, SecureChannel } from '../core/ports.js';
import { settleDue } from '../repo/runs.js';
import type { Replica } from '../repo/replica.js';
import type { KeptCheckpoints } from './checkpointStore.js';
import { ReplicaStore } from './replicaStore.js';
import type { Chunk, Ingested, CommitRun } from './session/store.js';
import { ReadWriteLock } from './readWriteLock.js';
import { wrapped } from '../core/channels.js';
import { commitsIn } from './session/pack.js';

/** Rate limits for one session, awaited before the work is done. */
export interface RateLimiter {
  readonly bytes: (count: number) => Promise<void>;
  readonly signatures: (count: number) => Promise<void>;
}

const FREE: RateLimiter = { bytes: () => Promise.resolve(), signatures: () => Promise.resolve() };

export class SharedReplica {
  private readonly turns: ReadWriteLock;
  private readonly listeners = new Set<() => void>();
  /** `untold` while a notification is due, `told` for a short time after one. */
  private news: 'none' | 'untold' | 'told' = 'none';
  /** True if `read` has met changes by other processes that `look` hasn't reported yet. */
  private hasMet = false;

  constructor(
    readonly replica: Replica,
    private readonly clock: Pick<Clock, 'after'>,
  ) {
    this.turns = new ReadWriteLock(clock);
  }

  /**
   * Calls `tell`, between turns, whenever there is something new. Returns a function that stops
   * this.
   */
  listen(tell: () => void): () => void {
    this.listeners.add(tell);
    return () => void this.listeners.delete(tell);
  }

  /** Notifies all listeners. Changes that follow within a short time cause one more notification. */
  announce(): void {
    const isQuiet = this.news === 'none';
    this.news = 'untold';
    if (isQuiet) this.clock.after(0, () => this.tellNews());
  }

  private tellNews(): void {
    if (this.news !== 'untold') return void (this.news = 'none');
    this.news = 'told';
    this.clock.after(FORWARD_MS, () => this.tellNews());
    void this.tell();
  }

  /** Checks for changes by other processes. Returns true if there were any. */
  async look(): Promise<boolean> {
    await this.turns.reading();
    if (!this.replica.catchUp() && !this.hasMet) return false;
    this.hasMet = false;
    await this.tell();
    return true;
  }

  /** Applies commits whose time has come since they arrived. Returns true if there were any. */
  async settle(): Promise<boolean> {
    const settled = await this.write(() => settleDue(this.replica));
    if (settled) this.announce();
    return settled;
  }

  private async tell(): Promise<void> {
    for (const tell of [...this.listeners]) {
      await this.turns.reading();
      tell();
    }
  }

  /** Runs a write that doesn't belong to a session. */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.turns.write(work);
  }

  /** Runs a read that doesn't belong to a session. */
  async read<T>(work: () => T): Promise<T> {
    await this.turns.reading();
    // Otherwise `work` could find another process's new files beside a history without them.
    if (this.replica.catchUp()) this.hasMet = true;
    return work();
  }

  /** Returns the store for a session. Omit `kept` if there is no peer, as with mail. */
  store(kept?: KeptCheckpoints, toll: RateLimiter = FREE): ReplicaStore {
    return new SharedStore(this.replica, kept, this.turns, toll);
  }

  /** Passes frames on between turns, because the session reads the replica to answer them. */
  channel(channel: SecureChannel, toll: RateLimiter = FREE): SecureChannel {
    const { turns } = this;
    const frames = async function* (): AsyncGenerator<Uint8Array> {
      for await (const frame of channel.frames()) {
        await toll.bytes(frame.byteLength);
        await turns.reading();
        yield frame;
      }
    };
    return wrapped(channel, { frames });
  }
}

class SharedStore extends ReplicaStore {
  constructor(
    replica: Replica,
    kept: KeptCheckpoints | undefined,
    private readonly turns: ReadWriteLock,
    private readonly toll: RateLimiter,
  ) {
    super(replica, kept);
  }

  /**
   * A replica that joined by a ticket has no genesis commit at first. Then any member under the
   * ticket's root is admitted.
   */
  protected override viewUnfilled(): CapView | null {
    const caps = this.replica.author.joining?.caps ?? [];
    return caps.length === 0 ? null : viewUnderRootOf(caps);
  }

  override async ingest(runs: readonly CommitRun[]): Promise<Ingested> {
    await this.toll.signatures(runs.length);
    const taken = await this.turns.write(() => super.ingest(runs));
    // A run that fails verification has cost a check of each of its signatures.
    if (taken.rejected.length > 0) await this.toll.signatures(commitsIn(runs));
    return taken;
  }

  protected override inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.turns.write(work);
  }

  override writeBlobs(chunks: readonly Chunk[]): Promise<number> {
    return this.turns.write(() => super.writeBlobs(chunks));
  }
}
