/**
 * Runs many channels over one, and lets either side open them. A connection between two devices can
 * take seconds to make, and often only one side can make it.
 *
 *     frame = kind (1 byte) channel (4 bytes, big-endian) bytes
 *
 * The kinds are OPEN, DATA, CLOSE, PING, PONG and FLAGS. The dialler numbers its channels 1, 3, 5…, the
 * other side 2, 4, 6…. Each channel is a `FramedChannel`, whose own credit bounds its unread data.
 * So a channel that nobody reads doesn't block the others.
 */
import { Duplex } from 'node:stream';
import { WnError } from '../../core/errors.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { every } from '../../core/retry.js';
import type { Connection } from './connection.js';
import { FramedChannel } from './framing.js';

const [OPEN, DATA, CLOSE, PING, PONG, FLAGS] = [0, 1, 2, 3, 4, 5];
const HEAD_BYTES = 5;
/** Small, so that a large transfer delays other channels and pings only briefly. */
const DATA_BYTES_MAX = 64 * 1024;
/** High, because forty agents on one machine may ask for a task at once. */
export const MULTIPLEXED_CHANNELS_MAX = 64;
const PING_MS = 8_000;
/** A link that needs no pings still gets one after this time, which keeps `rttMs` current. */
const MEASURE_MS = 60_000;
/** Counts pings instead of time, so that a pause of this process doesn't look like the peer's. */
const UNANSWERED_PINGS_MAX = 3;
const PROBE_MS = 4_000;
const READ_MS = 5;
const NO_BYTES = new Uint8Array();

export class Multiplexer {
  /** The time in which the last ping was answered. */
  rttMs: number | null = null;
  /** The number that the peer has last given to `sendFlags`. */
  peerFlags: number | null = null;
  onPeerFlags = (): void => undefined;
  private onPong = (): void => undefined;
  private sentFlags: number | null = null;
  private readonly streams = new Map<number, Duplex>();
  private nextId: number;
  private sending: Promise<void> = Promise.resolve();
  private readonly lastPing = { id: 0, sentMs: 0 };
  private unansweredPings = 0;
  /** True if this side has sent anything but a ping since a ping was last due. */
  private hasSent = false;
  private seenActivity = 0;
  private isPongQueued = false;
  private failure: WnError | null = null;
  private isClosed = false;

  constructor(
    private readonly channel: SecureChannel,
    isDialler: boolean,
    private readonly clock: Clock,
    /** Receives each channel that the peer opens, and must close it. */
    private readonly accept: (channel: SecureChannel) => void,
  ) {
    this.nextId = isDialler ? 1 : 2;
  }

  /** Runs until the connection ends. Returns why, or null if a side closed it. */
  async run(): Promise<WnError | null> {
    const stopPings = every(this.clock, PING_MS, () => this.ping(this.isBusy));
    this.ping();
    try {
      for await (const frame of this.channel.frames()) this.take(frame);
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      this.failure ??= error;
    } finally {
      stopPings();
      this.close();
    }
    return this.failure;
  }

  /** Throws `unreachable`. */
  open(): Connection {
    if (this.isClosed) throw new WnError('unreachable', 'the connection was closed');
    if (this.streams.size >= MULTIPLEXED_CHANNELS_MAX)
      throw new WnError('unreachable', 'the connection carries too many sessions');
    const id = this.nextId;
    this.nextId += 2;
    void this.send(OPEN, id);
    return this.addStream(id);
  }

  get openChannels(): number {
    return this.streams.size;
  }

  /** Sends 32 bits to the peer, unless it has them already. Earlier versions ignore them. */
  sendFlags(flags: number): void {
    if (flags !== this.sentFlags) void this.send(FLAGS, (this.sentFlags = flags));
  }

  /** Closes the connection unless the peer answers soon. For use after a change of network. */
  probe(): void {
    this.ping();
    const { id } = this.lastPing;
    this.clock.after(PROBE_MS, () => {
      if (this.unansweredPings > this.lastPing.id - id) this.giveUp();
    });
  }

  /** Resolves to true if the peer answers a new ping in time. */
  answersPing(timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      // If this process was busy meanwhile, the timer runs before the answer is read.
      let cancel = this.clock.after(timeoutMs, () => {
        cancel = this.clock.after(READ_MS, () => resolve(false));
      });
      this.onPong = () => (cancel(), resolve(true));
      this.ping();
    });
  }

  close(): void {
    this.isClosed = true;
    for (const stream of [...this.streams.values()]) stream.destroy();
    // Doesn't wait: on a dead connection, closing takes as long as the system's time-out.
    this.channel.close().catch(() => undefined);
  }

  /**
   * True if both sides have just heard from each other, so that a ping would tell them nothing. A
   * pong counts, so an idle link carries the pings of only one side.
   */
  private get isBusy(): boolean {
    const isMeasured = this.clock.monotonicMs() - this.lastPing.sentMs < MEASURE_MS;
    return this.hasSent && this.unansweredPings === 0 && isMeasured;
  }

  /** A skipped ping counts like any other, so that a lost peer is noticed just as soon. */
  private ping(isSkipped = false): void {
    if (this.isFrameArriving()) this.unansweredPings = 0;
    if (this.unansweredPings >= UNANSWERED_PINGS_MAX) return this.giveUp();
    this.unansweredPings += 1;
    this.hasSent = false;
    this.lastPing.id += 1;
    if (isSkipped) return;
    this.lastPing.sentMs = this.clock.monotonicMs();
    void this.send(PING, this.lastPing.id);
  }

  /** True if bytes have arrived since the last frame, and since the last call. */
  private isFrameArriving(): boolean {
    const before = this.seenActivity;
    this.seenActivity = this.channel.activity?.() ?? 0;
    return this.seenActivity !== before;
  }

  private giveUp(): void {
    this.failure ??= new WnError('unreachable', 'it has stopped answering');
    this.close();
  }

  /** Ignores unknown kinds, so that later versions can add some. */
  private take(frame: Uint8Array): void {
    if (frame.byteLength < HEAD_BYTES) throw new WnError('invalid', 'a frame without a head');
    const bytes = Buffer.from(frame.buffer, frame.byteOffset, frame.byteLength);
    const [kind, id] = [bytes.readUInt8(0), bytes.readUInt32BE(1)];
    this.unansweredPings = 0;
    this.seenActivity = this.channel.activity?.() ?? 0;
    if (kind === OPEN) this.takeOpen(id);
    else if (kind === DATA) this.streams.get(id)?.push(bytes.subarray(HEAD_BYTES));
    else if (kind === CLOSE) this.streams.get(id)?.push(null);
    else if (kind === PING) this.answerPing(id);
    else if (kind === FLAGS) this.takeFlags(id);
    else if (kind === PONG && id === this.lastPing.id) {
      this.rttMs = this.clock.monotonicMs() - this.lastPing.sentMs;
      this.onPong();
    }
  }

  private takeFlags(flags: number): void {
    if (flags === this.peerFlags) return;
    this.peerFlags = flags;
    this.onPeerFlags();
  }

  private takeOpen(id: number): void {
    // Twice the limit, because both sides may open their last channels at the same time.
    const isTooMany = this.streams.size >= 2 * MULTIPLEXED_CHANNELS_MAX;
    if (isTooMany || id % 2 === this.nextId % 2 || this.streams.has(id))
      throw new WnError('invalid', 'a session that the other side may not open');
    this.accept(this.addStream(id).channel);
  }

  private answerPing(id: number): void {
    if (this.isPongQueued) return;
    this.isPongQueued = true;
    void this.send(PONG, id).then(() => (this.isPongQueued = false));
  }

  private addStream(id: number): Connection {
    let closing: Promise<void> | undefined;
    const sendClose = (): Promise<void> => (closing ??= this.send(CLOSE, id));
    const stream = new Duplex({
      read: () => undefined,
      write: (bytes: Buffer, _encoding, done) => void this.sendData(id, bytes).then(() => done()),
      final: (done) => void sendClose().then(() => done()),
      destroy: (error, done) => {
        this.streams.delete(id);
        void sendClose();
        done(error);
      },
    });
    this.streams.set(id, stream);
    const closed = new Promise<void>((resolve) => stream.once('close', resolve));
    const dispose = async (isBroken: boolean): Promise<void> => void (isBroken && stream.destroy());
    const { peer } = this.channel;
    const channel = new FramedChannel({ readable: stream, writable: stream }, { peer, dispose });
    return { channel, fault: () => Promise.resolve(this.failure), gone: () => closed };
  }

  private async sendData(id: number, bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.byteLength; at += DATA_BYTES_MAX)
      await this.send(DATA, id, bytes.subarray(at, at + DATA_BYTES_MAX));
  }

  /** Sends in the order of the calls. Never rejects: a failure closes all channels. */
  private send(kind: number, id: number, bytes: Uint8Array = NO_BYTES): Promise<void> {
    this.hasSent ||= kind !== PING;
    const frame = Buffer.allocUnsafe(HEAD_BYTES + bytes.byteLength);
    frame.writeUInt8(kind, 0);
    frame.writeUInt32BE(id, 1);
    frame.set(bytes, HEAD_BYTES);
    return (this.sending = this.sending
      .then(() => (this.isClosed ? undefined : this.channel.send(frame)))
      .catch(() => this.close()));
  }
}
