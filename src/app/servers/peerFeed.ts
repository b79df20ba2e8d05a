/**
 * The session in which this anchor follows one other anchor. It passes new commits on within one
 * trip, and asks each second whether the peer is in step, so that this anchor can vouch for it.
 * `PeerFollower` starts it, and repairs with short sessions whatever this one leaves undone.
 */
import type { DeviceId } from '../../core/model/ids.js';
import { every, sleep, waitAtMost } from '../../core/retry.js';
import type { AdvertisedLogHead } from '../../repo/history/api.js';
import type { FollowHooks } from '../../sync/driver.js';
import { FEW_CHUNKS } from '../../sync/session/chunkReservations.js';
import { OPEN_CONFIRMS_MAX, type Confirmation } from '../../sync/session/vouching.js';
import type { SharedReplica } from '../../sync/shared.js';
import { type MemberAddress, syncWithMember } from '../group/callMember.js';
import type { Context } from '../workspace/context.js';

const HEARTBEAT_MS = 1_000;
/** The peer counts as in step for this long after a question that it has confirmed. */
const IN_STEP_MS = 2_000;
/** The same for followers. Thousands of them shouldn't call the peer because it was busy. */
const LATELY_IN_STEP_MS = 10_000;
/** A device's sync waits for the peer this long plus two round trips, but never beyond the limit. */
const SPREAD_WAIT = { slackMs: 500, maxMs: 1_000 };
/** The least time between two sessions. A fork ends each one at once, until it is repaired. */
const RESTART_MS = 2_000;

interface Question {
  readonly sentMs: number;
  readonly withChunks: boolean;
  readonly resolve: (isWhole: boolean) => void;
}

export class PeerFeed {
  /** Set while the session follows. */
  private session: {
    readonly confirm: (id: number, withChunks: boolean) => void;
    readonly stopHeartbeat: () => void;
  } | null = null;
  private peerHolds: () => readonly AdvertisedLogHead[] = () => [];
  private running: Promise<void> | null = null;
  private readonly questions = new Map<number, Question>();
  private nextId = 0;
  private isWhole = false;
  /** When the last question was sent that the peer has confirmed. */
  private confirmedMs = -Infinity;
  private roundTripMs = Infinity;
  private refused: readonly DeviceId[] = [];

  constructor(
    private readonly context: Context,
    private readonly shared: SharedReplica,
    private readonly peer: MemberAddress,
    private readonly signal: AbortSignal,
  ) {}

  get isRunning(): boolean {
    return this.running !== null;
  }

  /** The commits that the peer has confirmed. Null unless it is in step. */
  get holds(): readonly AdvertisedLogHead[] | null {
    return this.isInStep ? this.peerHolds() : null;
  }

  private get isInStep(): boolean {
    return this.isWhole && this.msSinceConfirmed < IN_STEP_MS;
  }

  private get msSinceConfirmed(): number {
    return this.context.clock.monotonicMs() - this.confirmedMs;
  }

  isInStepFor(caller: DeviceId): boolean {
    return this.isInStep && !this.refused.includes(caller);
  }

  wasLatelyInStepFor(caller: DeviceId): boolean {
    return this.msSinceConfirmed < LATELY_IN_STEP_MS && !this.refused.includes(caller);
  }

  /**
   * Resolves true once the peer has stored all that is here now, and false if that takes too long.
   * A large file gets the longest wait to arrive there, but the result doesn't depend on it: the
   * caller would upload the file a second time.
   */
  async spread(caller: DeviceId, chunks: number): Promise<boolean> {
    if (!this.isInStepFor(caller)) return false;
    const { clock } = this.context;
    const isLarge = chunks > FEW_CHUNKS;
    let isConfirmed = false;
    const answer = this.ask(chunks > 0 && !isLarge).then((isWhole) => (isConfirmed = isWhole));
    const waitMs = Math.min(SPREAD_WAIT.slackMs + 2 * this.roundTripMs, SPREAD_WAIT.maxMs);
    await Promise.all([
      waitAtMost(clock, waitMs, answer),
      isLarge && waitAtMost(clock, SPREAD_WAIT.maxMs, this.ask(true)),
    ]);
    return isConfirmed;
  }

  /** Resolves when the session has ended, and another may begin. */
  run(): Promise<void> {
    return (this.running ??= this.follow().finally(() => (this.running = null)));
  }

  /** Call this after the signal was aborted. */
  async stopped(): Promise<void> {
    await Promise.allSettled([this.running]);
  }

  private async follow(): Promise<void> {
    const { context, shared, peer, signal } = this;
    const { clock } = context;
    const startMs = clock.monotonicMs();
    const live: FollowHooks = {
      listen: (listener) => shared.listen(listener),
      settled: ({ received, blobsReceived }, peerHolds) => {
        this.peerHolds = peerHolds;
        if (received + blobsReceived > 0) shared.announce();
      },
      moved: (received, _sent, chunks) => void (received + chunks > 0 && shared.announce()),
      confirming: (confirm) => {
        const beat = (): void => this.beat();
        this.session = { confirm, stopHeartbeat: every(clock, HEARTBEAT_MS, beat) };
        beat();
      },
      confirmed: (confirmation) => this.takeAnswer(confirmation),
    };
    try {
      // The short sessions report failures. Voters get their entries from Raft.
      await syncWithMember(context, shared, peer, {
        ...{ mode: 'follow', live, signal, isSingle: true },
        ...{ feedsAnchor: true, withoutStrongLog: true, withReports: true },
      });
    } finally {
      this.session?.stopHeartbeat();
      this.session = null;
      this.isWhole = false;
      for (const { resolve } of this.questions.values()) resolve(false);
      this.questions.clear();
    }
    await sleep(clock, Math.max(0, startMs + RESTART_MS - clock.monotonicMs()), signal);
  }

  /** A question about chunks stays open for a whole transfer, and must not stop the heartbeat. */
  private beat(): void {
    if ([...this.questions.values()].every(({ withChunks }) => withChunks)) void this.ask(false);
  }

  private ask(withChunks: boolean): Promise<boolean> {
    const { session, questions } = this;
    if (session === null || questions.size >= OPEN_CONFIRMS_MAX) return Promise.resolve(false);
    return new Promise((resolve) => {
      const id = this.nextId++;
      questions.set(id, { sentMs: this.context.clock.monotonicMs(), withChunks, resolve });
      session.confirm(id, withChunks);
    });
  }

  private takeAnswer({ id, isWhole, refused }: Confirmation): void {
    const question = this.questions.get(id);
    if (question === undefined) return;
    this.questions.delete(id);
    const { sentMs, resolve } = question;
    const isNewToFollowers = isWhole && this.msSinceConfirmed >= LATELY_IN_STEP_MS;
    this.roundTripMs = Math.min(this.roundTripMs, this.context.clock.monotonicMs() - sentMs);
    this.isWhole = isWhole;
    this.refused = refused;
    if (isWhole) this.confirmedMs = Math.max(this.confirmedMs, sentMs);
    if (isNewToFollowers) this.shared.announce();
    resolve(isWhole);
  }
}
