/**
 * Keeps one workspace the same on this anchor and on one other anchor, its peer. Syncs soon after
 * commits or chunks arrive here, and at intervals in any case.
 *
 * These sessions are short. Each compares all that the two sides have, so it also repairs what a
 * crash, a restored disk or a refused commit left behind. Between them, `PeerFeed` passes commits on.
 */
import { BackgroundTask } from '../../core/backgroundTask.js';
import { WnError } from '../../core/errors.js';
import { backOffMs, randomBelow, type BackOff } from '../../core/retry.js';
import { countCommitsBeyond, type Frontier } from '../../repo/history/api.js';
import { advertisedLogHeads, frontierOfLogHeads } from '../../repo/runs.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SharedReplica } from '../../sync/shared.js';
import { type MemberAddress, syncWithMember } from '../group/callMember.js';
import type { Context } from '../workspace/context.js';
import { ledgerStoreOf } from '../workspace/ledger.js';
import type { DamageState } from '../../repo/damage/record.js';
import { PeerFeed } from './peerFeed.js';

/**
 * A session starts between once and twice this time after a change. A burst of commits then shares
 * one session, and two anchors that got the same commit seldom call each other at once.
 */
const DELAY_MS = 500;
/** The longest pause between two syncs. */
const FULL_SYNC_MS = 30_000;
const RETRY: BackOff = { firstMs: 1_000, maxMs: 10_000 };

export interface PeerFollowerEvents {
  /** Called with the first error of a series, and with null at the first success after it. */
  readonly onProblem: (problem: WnError | null) => void;
  readonly onError: (error: unknown) => void;
}

export class PeerFollower {
  readonly feed: PeerFeed;
  private readonly task: BackgroundTask;
  private readonly stopping = new AbortController();
  /** The commits that the peer had after the last session, whichever side dialled. */
  private holds: Frontier = new Map();
  /** The replica's `chunkWrites` before the last successful session. */
  private chunkWrites = 0;
  /** The replica's damage before that session. A change of it asks for another. */
  private damage: DamageState | null = null;
  private failures = 0;
  private fullSyncAtMs = 0;
  private syncedAtMs: number;

  constructor(
    private readonly context: Context,
    private readonly shared: SharedReplica,
    readonly peer: MemberAddress,
    private readonly events: PeerFollowerEvents,
  ) {
    this.syncedAtMs = context.clock.monotonicMs();
    this.feed = new PeerFeed(context, shared, peer, this.stopping.signal);
    this.task = new BackgroundTask(
      context.clock,
      () => this.syncIfDue(),
      (error) => {
        events.onError(error);
        this.task.schedule(FULL_SYNC_MS);
      },
    );
  }

  /** Commits that are here, and that the peer isn't known to have. */
  get lagCommits(): number {
    const { history } = this.shared.replica;
    const ours = frontierOfLogHeads(advertisedLogHeads(history));
    const known = [this.holds, frontierOfLogHeads(this.feed.holds ?? [])];
    return Math.min(...known.map((holds) => countCommitsBeyond(history, ours, holds)));
  }

  get msSinceSync(): number {
    return this.context.clock.monotonicMs() - this.syncedAtMs;
  }

  /** Call this when the replica may have something new. */
  wake(): void {
    if (this.failures === 0) this.task.schedule(DELAY_MS + randomBelow(this.context.rng, DELAY_MS));
  }

  /** Call this after each successful session with the peer, so that no other repeats its work. */
  noteSession({ peerHave }: SyncReport): void {
    this.holds = frontierOfLogHeads(peerHave ?? []);
    this.syncedAtMs = this.context.clock.monotonicMs();
    if (!this.feed.isRunning && !this.stopping.signal.aborted)
      this.feed.run().then(() => this.wake(), this.events.onError);
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    await Promise.all([this.task.stop(), this.feed.stopped()]);
  }

  /** Returns the time until the next run. */
  private async syncIfDue(): Promise<number> {
    const { context, shared } = this;
    const { clock, rng } = context;
    const isFull = clock.monotonicMs() >= this.fullSyncAtMs;
    if (isFull) {
      this.fullSyncAtMs = clock.monotonicMs() + FULL_SYNC_MS;
      // Commits from the future aren't sent until they are folded.
      await shared.settle();
    }
    const hasNews = (): boolean =>
      !this.feed.isRunning ||
      this.lagCommits > 0 ||
      this.chunkWrites !== shared.chunkWrites ||
      this.damage !== shared.replica.knownDamage.state;
    if (isFull || this.failures > 0 || (await shared.read(hasNews))) await this.sync(isFull);
    if (this.failures > 0) return backOffMs(RETRY, this.failures, rng);
    return Math.max(DELAY_MS, this.fullSyncAtMs - clock.monotonicMs());
  }

  private async sync(isFull: boolean): Promise<void> {
    const { context, shared, peer, events } = this;
    const { signal } = this.stopping;
    const { chunkWrites } = shared;
    const damage = shared.replica.knownDamage.state;
    // Voters get their entries from Raft. Full syncs still carry them, because either side may have
    // lost its vote without the other's knowledge.
    const withoutStrongLog = !isFull && ledgerStoreOf(shared.replica).voter !== null;
    const options = { mode: 'sync', signal, withoutStrongLog, withReports: isFull } as const;
    // These sessions are too rare to keep a link open for them.
    const result = await syncWithMember(context, shared, peer, { ...options, isSingle: true });
    if (signal.aborted) return;
    if (result instanceof WnError) {
      if (++this.failures === 1) events.onProblem(result);
      return;
    }
    if (this.failures > 0) events.onProblem(null);
    this.failures = 0;
    this.chunkWrites = chunkWrites;
    this.damage = damage;
    this.noteSession(result);
  }
}
