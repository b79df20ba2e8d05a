/**
 * Runs a session over a channel and a store: carries out its effects, watches timeouts and counts
 * bytes. Reading never waits for writing, so two sides with much to send can't block each other.
 * The session's credit limits the queues.
 */
import { assert, WnError } from '../core/errors.js';
import type { DeviceId } from '../core/model/ids.js';
import { SYNC_ADMISSION_MS, SYNC_CLOSE_MS, SYNC_IDLE_MS } from '../core/limits.js';
import type { Clock, Rng, SecureChannel } from '../core/ports.js';
import type { SyncEffect, SyncEvent, SyncOutcome } from './session/effects.js';
import { NONCE_BYTES, SYNC_VERSIONS, type AboutMessage, type SyncMode } from './session/frames.js';
import type { ForkEvidence } from './session/have.js';
import { SyncSession } from './session/session.js';
import type { AdvertisedLogHead, SyncStore, StrongRecordBatch } from './session/store.js';

/** Keepalives that an idle session sends within the idle timeout. */
const LIVE_SIGNS_PER_IDLE_TIME = 3;

export interface SyncClockAndRng {
  readonly clock: Clock;
  readonly rng: Rng;
}

export interface SyncOptions {
  /** The dialler's mode, or `answer`. */
  readonly mode: SyncMode | 'answer';
  /** The device named in the remote's address, for channels that prove no identity. */
  readonly expected?: DeviceId;
  /** The device that answered at this remote last time. Another device may answer now. */
  readonly likely?: DeviceId | null;
  /** The HELLO message, if the peer has received it already (see `askWorkspace.ts`). */
  readonly hello?: Uint8Array;
  /** If false, chunks of large files are fetched only when needed. */
  readonly wantsBlobs?: boolean;
  /** If true, only commits and chunks are exchanged. */
  readonly withoutStrongLog?: boolean;
  /** Describes this side to the peer. Left out if this process runs both sides. */
  readonly about?: () => AboutMessage;
  /** Set if the session may continue after the exchange. */
  readonly live?: FollowHooks;
  readonly signal?: AbortSignal;
  readonly admissionMs?: number;
  readonly idleMs?: number;
  /** Protocol versions to offer; by default all that this program supports. */
  readonly versions?: readonly number[];
}

export interface FollowHooks {
  /** Calls `listener` whenever the store may have something new. Returns a function that stops this. */
  readonly listen: (listener: () => void) => () => void;
  /**
   * Called after the exchange with its outcome. `peerHolds` returns what the peer holds at the time
   * of the call.
   */
  readonly settled?: (outcome: SyncOutcome, peerHolds: () => readonly AdvertisedLogHead[]) => void;
  /**
   * Reports progress: new commits stored here, own commits stored by the peer, and new chunks
   * stored here. Chunks come first. Zeros are sent from time to time and mean that both sides are
   * still up to date.
   */
  readonly moved?: (received: number, acknowledged: number, chunks: number) => void;
}

/**
 * Result of a session. Errors are returned and not thrown, so that one remote's failure doesn't
 * hide another's result.
 */
export interface SyncReport extends SyncOutcome {
  readonly ok: boolean;
  /** Size of all frames in both directions. */
  readonly bytes: number;
  readonly frames: number;
  readonly ms: number;
  readonly forks: readonly ForkEvidence[];
}

/** Runs a session to its end and closes the channel. Throws only for bugs. */
export function runSync(
  store: SyncStore,
  channel: SecureChannel,
  ports: SyncClockAndRng,
  options: SyncOptions,
): Promise<SyncReport> {
  return new Promise((resolve, reject) => {
    new Drive(store, channel, ports, options, resolve, reject).start();
  });
}

class Drive {
  private readonly session: SyncSession;
  private readonly startedMs: number;
  private readonly outbox: Uint8Array[] = [];
  private sending = false;
  /** True once sending has failed. */
  private broken = false;
  private outcome: SyncOutcome | null = null;
  private closed = false;
  /** Time of the last activity by the peer or the store. */
  private lastActiveMs: number;
  private lastSentMs: number;
  private unlisten: () => void = () => undefined;
  private cancelTimer: () => void = () => undefined;
  private readonly forks: ForkEvidence[] = [];
  private bytes = 0;
  private frames = 0;
  private readonly onAbort = (): void => this.feed({ on: 'abort' });

  constructor(
    private readonly store: SyncStore,
    private readonly channel: SecureChannel,
    private readonly ports: SyncClockAndRng,
    private readonly options: SyncOptions,
    private readonly resolve: (report: SyncReport) => void,
    private readonly reject: (bug: unknown) => void,
  ) {
    this.session = new SyncSession({
      store,
      mode: options.mode,
      peer: channel.peer,
      expected: options.expected ?? null,
      likely: options.likely ?? null,
      helloSent: options.hello ?? null,
      nonce: ports.rng.bytes(NONCE_BYTES),
      versions: options.versions ?? SYNC_VERSIONS,
      wantsBlobs: options.wantsBlobs ?? true,
      withoutStrongLog: options.withoutStrongLog ?? false,
      about: options.about,
      mayFollow: options.live !== undefined,
    });
    this.session.out.framesPerCallMax = 1;
    this.startedMs = this.lastActiveMs = this.lastSentMs = ports.clock.monotonicMs();
  }

  start(): void {
    this.options.signal?.addEventListener('abort', this.onAbort);
    this.watch();
    if (this.options.signal?.aborted === true) this.onAbort();
    this.feed({ on: 'open' });
    void this.read();
  }

  private feed(event: SyncEvent): void {
    if (this.closed) return;
    try {
      for (const effect of this.session.handle(event)) this.perform(effect);
    } catch (bug) {
      this.abortOnBug(bug);
    }
  }

  private perform(effect: SyncEffect): void {
    const { store } = this;
    switch (effect.do) {
      case 'send':
        this.outbox.push(effect.frame);
        void this.send();
        return;
      case 'ingest':
        void this.work(
          () => store.ingest(effect.runs),
          (result) => ({ on: 'ingested', result }),
        );
        return;
      case 'keep':
        void this.work(
          () => store.writeBlobs(effect.chunks),
          (refused) => ({ on: 'kept', refused }),
        );
        return;
      case 'readStrong': {
        const { after } = effect;
        // If the strong log can't be read here, the peer gets none of it. The session continues,
        // since the peer isn't at fault.
        const read = (batch?: StrongRecordBatch): SyncEvent => {
          return { on: 'strongRead', after, records: batch?.records ?? [] };
        };
        void this.work(
          () => store.strong!.read(after, effect.upTo),
          read,
          () => read(),
        );
        return;
      }
      case 'takeStrong':
        void this.work(
          () => store.strong!.take(effect.after, effect.records, effect.isWithoutCommits),
          (taken) => ({ on: 'tookStrong', ...taken }),
          (error) => ({ on: 'strongFailed', error }),
        );
        return;
      case 'reportFork':
        this.forks.push(effect.evidence);
        store.forks?.note(effect.evidence);
        return;
      case 'noteFork':
        store.forks?.note(effect.log);
        return;
      case 'remember':
        store.remember(effect.peer, effect.checkpoint);
        return;
      case 'settled':
        this.follow(effect.outcome, effect.peerHolds);
        return;
      case 'moved':
        this.options.live?.moved?.(effect.received, effect.acknowledged, effect.chunks);
        return;
      case 'end':
        this.outcome = effect.outcome;
        this.stopWatching();
        // Sends the last frames, but not for long: the peer may have stopped reading.
        this.cancelTimer = this.ports.clock.after(SYNC_CLOSE_MS, () => this.close());
        if (this.broken) this.close();
        else void this.send();
    }
  }

  private follow(outcome: SyncOutcome, peerHolds: () => readonly AdvertisedLogHead[]): void {
    this.session.out.framesPerCallMax = Infinity;
    const { live } = this.options;
    assert(live !== undefined, 'the session began to follow without the option live');
    this.unlisten = live.listen(() => this.feed({ on: 'news' }));
    live.settled?.(outcome, peerHolds);
    this.cancelTimer();
    this.watch();
  }

  private async read(): Promise<void> {
    let why: string | null = null;
    try {
      for await (const frame of this.channel.frames()) {
        if (this.outcome !== null) break;
        this.count(frame);
        this.lastActiveMs = this.ports.clock.monotonicMs();
        this.feed({ on: 'frame', frame });
      }
    } catch (error) {
      why = reason(error);
    }
    this.feed({ on: 'closed', why });
  }

  /**
   * Returns the next frame to send. Content is read only after the previous frame has left, so the
   * peer works in parallel.
   */
  private next(): Uint8Array | undefined {
    const { out, following } = this.session;
    if (this.outbox.length === 0 && !following && out.more) this.feed({ on: 'news' });
    return this.outbox.shift();
  }

  /** Sends the queued frames one at a time and closes the channel after the last one. */
  private async send(): Promise<void> {
    if (this.sending || this.broken) return;
    this.sending = true;
    try {
      for (let frame = this.next(); frame !== undefined; frame = this.next()) {
        await this.channel.send(frame);
        this.count(frame);
        this.lastSentMs = this.ports.clock.monotonicMs();
        // During the exchange, a peer that accepts data counts as active.
        if (!this.session.following) this.lastActiveMs = this.lastSentMs;
      }
    } catch (error) {
      this.broken = true;
      this.waitForReason(reason(error));
    }
    this.sending = false;
    if (this.outcome !== null) this.close();
  }

  /** A peer that hung up may have sent the reason, so its last frames are read first. */
  private waitForReason(why: string): void {
    this.cancelTimer();
    this.cancelTimer = this.ports.clock.after(SYNC_CLOSE_MS, () => {
      this.feed({ on: 'closed', why });
    });
  }

  /** Runs a store operation, and feeds its result or its error to the session as an event. */
  private async work<T>(
    work: () => Promise<T>,
    done: (result: T) => SyncEvent,
    failed: (error: WnError) => SyncEvent = (error) => ({ on: 'storeFailed', error }),
  ): Promise<void> {
    try {
      const result = await work();
      this.lastActiveMs = this.ports.clock.monotonicMs();
      this.feed(done(result));
    } catch (error) {
      if (error instanceof WnError) this.feed(failed(error));
      else this.abortOnBug(error);
    }
  }

  private count(frame: Uint8Array): void {
    this.bytes += frame.byteLength;
    this.frames += 1;
  }

  /** Checks the timeouts with a single timer, which is set again after any activity. */
  private watch(): void {
    const { clock } = this.ports;
    const waiting = !this.session.admitted;
    const limitMs = waiting
      ? (this.options.admissionMs ?? SYNC_ADMISSION_MS)
      : (this.options.idleMs ?? SYNC_IDLE_MS);
    const sinceMs = waiting ? this.startedMs : this.lastActiveMs;
    const nowMs = clock.monotonicMs();
    let leftMs = limitMs - (nowMs - sinceMs);
    if (leftMs <= 0) {
      this.feed({ on: 'timeout' });
      return;
    }
    if (this.session.following) {
      const quietMs = limitMs / LIVE_SIGNS_PER_IDLE_TIME;
      const leftQuietMs = quietMs - (nowMs - this.lastSentMs);
      if (leftQuietMs <= 0) this.feed({ on: 'quiet' });
      leftMs = Math.min(leftMs, leftQuietMs <= 0 ? quietMs : leftQuietMs);
    }
    this.cancelTimer = clock.after(leftMs, () => this.watch());
  }

  private stopWatching(): void {
    this.cancelTimer();
    this.unlisten();
    this.options.signal?.removeEventListener('abort', this.onAbort);
  }

  private close(): void {
    if (this.closed) return;
    this.closed = true;
    this.cancelTimer();
    const { outcome, bytes, frames, forks } = this;
    assert(outcome !== null, 'the channel was closed before the session had an outcome');
    const ms = this.ports.clock.monotonicMs() - this.startedMs;
    this.hangUp(() =>
      this.resolve({ ...outcome, ok: outcome.error === null, bytes, frames, ms, forks }),
    );
  }

  /** Closes the channel and rejects, after a bug in this program. */
  private abortOnBug(bug: unknown): void {
    if (this.closed) return;
    this.closed = true;
    this.stopWatching();
    this.hangUp(() => this.reject(bug));
  }

  /**
   * Closes the channel and continues when it is closed, or after `SYNC_CLOSE_MS`. Errors no longer
   * matter.
   */
  private hangUp(then: () => void): void {
    const cancel = this.ports.clock.after(SYNC_CLOSE_MS, then);
    const done = (): void => {
      cancel();
      then();
    };
    this.channel.close().then(done, done);
  }
}

function reason(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
