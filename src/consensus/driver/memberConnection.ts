/**
 * Connection to another member of the group. Frames queue up to a limit and are dropped beyond it;
 * Raft sends again whatever matters. The connection closes after a long silence.
 */
import {
  STRONG_SEND_QUEUE_BYTES_MAX,
  STRONG_KEEPALIVE_MS,
  STRONG_SILENCE_TIMEOUT_MS,
} from '../limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';

const KEEPALIVE = new Uint8Array();

export class MemberConnection {
  private readonly queue: Uint8Array[] = [];
  private queuedBytes = 0;
  private sending = false;
  private heardMs: number;
  private sentMs: number;
  private closed = false;
  private cancelWatch: () => void = () => undefined;

  constructor(
    private readonly channel: SecureChannel,
    private readonly clock: Clock,
    /**
     * True if the member with the lower id opened this connection. If both members dial at once,
     * both keep the connection for which this is true.
     */
    readonly isDialledByLowerId: boolean,
  ) {
    this.heardMs = this.sentMs = clock.monotonicMs();
    this.watch();
  }

  /** Never throws; if the connection breaks, `listen` ends. */
  send(frame: Uint8Array): void {
    if (this.closed || this.queuedBytes + frame.byteLength > STRONG_SEND_QUEUE_BYTES_MAX) return;
    this.queue.push(frame);
    this.queuedBytes += frame.byteLength;
    if (!this.sending) void this.drain();
  }

  private async drain(): Promise<void> {
    this.sending = true;
    try {
      for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift()) {
        await this.channel.send(next);
        this.queuedBytes -= next.byteLength;
        this.sentMs = this.clock.monotonicMs();
      }
    } catch {
      this.close();
    }
    this.sending = false;
  }

  /**
   * Passes frames to `take` until the connection ends for any reason. The caller then opens
   * another.
   */
  async listen(
    frames: AsyncIterable<Uint8Array>,
    take: (frame: Uint8Array) => void,
  ): Promise<void> {
    try {
      for await (const frame of frames) {
        if (this.closed) break;
        this.heardMs = this.clock.monotonicMs();
        if (frame.byteLength > 0) take(frame);
      }
    } finally {
      this.close();
    }
  }

  get isSilent(): boolean {
    return this.clock.monotonicMs() - this.heardMs > 2 * STRONG_KEEPALIVE_MS;
  }

  private watch(): void {
    this.cancelWatch = this.clock.after(STRONG_KEEPALIVE_MS, () => {
      const nowMs = this.clock.monotonicMs();
      if (nowMs - this.heardMs > STRONG_SILENCE_TIMEOUT_MS) return this.close();
      if (nowMs - this.sentMs >= STRONG_KEEPALIVE_MS && !this.sending) this.send(KEEPALIVE);
      this.watch();
    });
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.cancelWatch();
    this.queue.length = 0;
    // Frames already handed to the channel may still arrive; nothing waits for them.
    this.channel.close().catch(() => undefined);
  }
}
