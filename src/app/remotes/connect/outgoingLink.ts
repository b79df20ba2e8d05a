/**
 * A connection that carries all sessions which this process opens with one device. Sessions begin
 * before the device has accepted the link, so the link costs no round trip.
 */
import { overrideChannel, prependFrames } from '../../../core/channels.js';
import { orNull, rethrowIfBug } from '../../../core/errors.js';
import { CHANNEL_LINGER_MS, SYNC_UNPROVEN_FRAME_BYTES } from '../../../core/limits.js';
import { Listeners } from '../../../core/listeners.js';
import type { Clock, SecureChannel } from '../../../core/ports.js';
import { waitAtMost } from '../../../core/retry.js';
import type { Connection } from '../../../node/net/connection.js';
import { MULTIPLEXED_CHANNELS_MAX, Multiplexer } from '../../../node/net/multiplexer.js';
import { decodeMessage } from '../../../sync/session/frames.js';

/** The device's answer to the link's greeting. A refusal is passed on as its frame. */
type LinkAnswer = 'accepted' | 'none' | Uint8Array;

/** Leaves room for closed channels whose end the device hasn't confirmed yet. */
const SESSIONS_MAX = (MULTIPLEXED_CHANNELS_MAX * 3) / 4;

const PING_SLACK_MS = 80;
/** The first ping of a link also waits for the login. */
const PING_MS_MAX = 1_000;

export class OutgoingLink {
  private readonly answer: Promise<LinkAnswer>;
  private readonly endListeners = new Listeners();
  /** Calls a listener when the connection is closed. A promise would keep each earlier user in memory. */
  readonly onEnd = this.endListeners.add;
  private readonly multiplexer: Multiplexer;
  private sessions = 0;
  private state: 'open' | 'retired' | 'closed' = 'open';
  private cancelIdle: () => void;

  constructor(
    private readonly connection: Connection,
    hello: Uint8Array,
    private readonly clock: Clock,
    private readonly idleMs: number,
  ) {
    const { channel } = connection;
    const frames = channel.frames()[Symbol.asyncIterator]();
    const answer = (this.answer = frames.next().then(answerIn, () => 'none' as const));
    const greeted = channel.send(hello).catch(rethrowIfBug);
    const afterGreetings = overrideChannel(channel, {
      async *frames() {
        if ((await answer) === 'accepted') yield* prependFrames([], frames);
      },
      async send(frame) {
        await greeted;
        // A device that has hung up may have sent the reason, which closing would drop.
        await channel.send(frame).catch(async (error: unknown) => {
          await answer;
          throw error;
        });
      },
      close: () => {
        this.state = 'closed';
        this.cancelIdle();
        return channel.close().finally(() => connection.leave?.());
      },
    });
    this.cancelIdle = clock.after(idleMs, () => this.close());
    this.multiplexer = new Multiplexer(afterGreetings, true, clock, () => this.close());
    void this.multiplexer.run().then(() => this.endListeners.notify());
  }

  get takesSessions(): boolean {
    return this.state === 'open' && this.sessions < SESSIONS_MAX;
  }

  /** True if the device has accepted the link, and no session uses it. */
  get isIdle(): boolean {
    return this.state === 'open' && this.sessions === 0 && this.multiplexer.rttMs !== null;
  }

  /** False if the connection is dead, or so much slower than before that a new one may be better. */
  async answersPing(): Promise<boolean> {
    const { multiplexer } = this;
    const timeoutMs = Math.min(2 * (multiplexer.rttMs ?? 0) + PING_SLACK_MS, PING_MS_MAX);
    return this.state === 'open' && multiplexer.answersPing(timeoutMs);
  }

  /** Throws `unreachable`. */
  open(): Connection {
    const linked = this.multiplexer.open();
    this.sessions += 1;
    this.cancelIdle();
    return {
      channel: earlyChannel(linked.channel, this.answer, () => this.release()),
      fault: async () =>
        this.state === 'closed' ? ((await this.connection.fault()) ?? linked.fault()) : null,
      gone: () => waitAtMost(this.clock, CHANNEL_LINGER_MS, linked.gone()),
    };
  }

  /** Takes no more sessions, and closes after the last one. */
  retire(): void {
    if (this.state === 'open') this.state = 'retired';
    if (this.sessions === 0) this.close();
  }

  close(): void {
    this.multiplexer.close();
  }

  private release(): void {
    if (--this.sessions > 0) return;
    if (this.state === 'open') this.cancelIdle = this.clock.after(this.idleMs, () => this.close());
    else this.close();
  }
}

function answerIn(first: IteratorResult<Uint8Array>): LinkAnswer {
  if (first.done === true) return 'none';
  const message = orNull(() => decodeMessage(first.value, SYNC_UNPROVEN_FRAME_BYTES));
  // Each session checks the device's right for itself.
  return message?.type === 'hello' ? 'accepted' : first.value;
}

/** The channel of a session that may begin before its link is accepted. It reads the link's refusal as its own. */
function earlyChannel(
  channel: SecureChannel,
  answer: Promise<LinkAnswer>,
  release: () => void,
): SecureChannel {
  let known: LinkAnswer | null = null;
  let closing: Promise<void> | null = null;
  let stopWaiting = (): void => undefined;
  const settled = new Promise<LinkAnswer>((resolve) => {
    stopWaiting = () => resolve('none');
    void answer.then(resolve);
  }).then((given) => (known = given));
  return overrideChannel(channel, {
    async *frames() {
      const given = await settled;
      if (typeof given === 'string') yield* channel.frames();
      else yield given;
    },
    async send(frame) {
      // A refused link fails each write, but the refusal says more.
      if (known === null) await channel.send(frame).catch(rethrowIfBug);
      else if (typeof known === 'string') await channel.send(frame);
    },
    close() {
      stopWaiting();
      return (closing ??= channel.close().finally(release));
    },
  });
}
