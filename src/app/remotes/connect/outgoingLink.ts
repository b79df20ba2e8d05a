/**
 * A connection that carries all sessions which this process opens with one device. Sessions begin
 * before the device has accepted the link, so the link costs no round trip. An earlier version
 * refuses it. Each session then gets a connection of its own, and repeats there what it has sent.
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

/** The device's answer to the link's greeting. Any other refusal is passed on as its frame. */
type LinkAnswer = 'accepted' | 'unsupported' | 'none' | Uint8Array;

/** Leaves room for closed channels whose end the device hasn't confirmed yet. */
const SESSIONS_MAX = (MULTIPLEXED_CHANNELS_MAX * 3) / 4;

const PING_SLACK_MS = 80;
/** The first ping of a link also waits for the login. */
const PING_MS_MAX = 1_000;

export class OutgoingLink {
  readonly answer: Promise<LinkAnswer>;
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

  /** `dialAlone` connects again, if the device takes no links. Throws `unreachable`. */
  open(dialAlone: (signal: AbortSignal) => Promise<Connection>): Connection {
    const linked = this.multiplexer.open();
    this.sessions += 1;
    this.cancelIdle();
    const inLink: Connection = {
      channel: linked.channel,
      fault: async () =>
        this.state === 'closed' ? ((await this.connection.fault()) ?? linked.fault()) : null,
      gone: () => waitAtMost(this.clock, CHANNEL_LINGER_MS, linked.gone()),
    };
    return new EarlySession(inLink, this.answer, dialAlone, () => this.release());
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
  if (message?.type === 'hello') return 'accepted';
  return message?.type === 'error' && message.code === 'protocol' ? 'unsupported' : first.value;
}

/** A session that may begin before its link is accepted. */
class EarlySession implements Connection {
  readonly channel: SecureChannel;
  /** The frames to repeat if the link is refused. Null once the device has answered. */
  private early: Uint8Array[] | null = [];
  private readonly dialling = new AbortController();
  private readonly settled: Promise<LinkAnswer>;
  private stopWaiting = (): void => undefined;
  private closing: Promise<void> | null = null;
  private isDialling = false;

  constructor(
    private current: Connection,
    answer: Promise<LinkAnswer>,
    private readonly dialAlone: (signal: AbortSignal) => Promise<Connection>,
    release: () => void,
  ) {
    this.settled = new Promise<LinkAnswer>((resolve) => {
      this.stopWaiting = () => resolve('none');
      void answer.then(resolve);
    }).then((known) => this.settle(known));
    // Reads and writes throw this error, but there may be none.
    this.settled.catch(rethrowIfBug);
    this.channel = overrideChannel(current.channel, {
      frames: () => this.frames(),
      activity: () => this.current.channel.activity?.() ?? 0,
      send: (frame) => this.send(frame),
      close: () => (this.closing ??= this.close().finally(release)),
    });
  }

  readonly fault: Connection['fault'] = () => this.current.fault();
  readonly gone: Connection['gone'] = () => this.current.gone();

  private async settle(answer: LinkAnswer): Promise<LinkAnswer> {
    const early = this.early ?? [];
    this.early = null;
    if (answer !== 'unsupported' || this.closing !== null) return answer;
    this.isDialling = true;
    this.current = await this.dialAlone(this.dialling.signal);
    this.isDialling = false;
    const { channel } = this.current;
    if (this.dialling.signal.aborted) await channel.close();
    for (const frame of early) await channel.send(frame).catch(rethrowIfBug);
    return answer;
  }

  private async *frames(): AsyncGenerator<Uint8Array> {
    const answer = await this.settled;
    if (typeof answer === 'string') yield* this.current.channel.frames();
    else yield answer;
  }

  private async send(frame: Uint8Array): Promise<void> {
    if (this.early !== null) {
      this.early.push(frame);
      await this.current.channel.send(frame).catch(rethrowIfBug);
    } else if (typeof (await this.settled) === 'string') await this.current.channel.send(frame);
  }

  private close(): Promise<void> {
    if (this.isDialling) this.dialling.abort();
    this.stopWaiting();
    return this.current.channel.close();
  }
}
