/** Sends messages that may be longer than a frame. Each frame's first byte says whether more follow. */
import { decodeCanonical, encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { SYNC_FRAME_BYTES_MAX } from '../../core/limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';

const [LAST, MORE] = [0, 1];

export class CallChannel {
  private readonly frames: AsyncIterator<Uint8Array>;
  private frameCount = 0;

  constructor(
    private readonly channel: SecureChannel,
    private readonly clock: Clock,
    /** The longest message that this side takes. */
    private readonly bytesMax: number,
  ) {
    this.frames = channel.frames()[Symbol.asyncIterator]();
  }

  /** Throws `unreachable`, also after `silenceMs` without progress. */
  send(message: Canonical, silenceMs: number): Promise<void> {
    const bytes = encodeCanonical(message);
    return this.unlessSilent(silenceMs, async () => {
      const step = SYNC_FRAME_BYTES_MAX - 1;
      for (let at = 0; at < bytes.byteLength; at += step, this.frameCount++) {
        const head = Uint8Array.of(at + step < bytes.byteLength ? MORE : LAST);
        await this.channel.send(Buffer.concat([head, bytes.subarray(at, at + step)]));
      }
    });
  }

  /** Sends an empty first part of the next message, which ends the silence for jobs of every version. */
  keepAlive(silenceMs: number): Promise<void> {
    this.frameCount++;
    return this.unlessSilent(silenceMs, () => this.channel.send(Uint8Array.of(MORE)));
  }

  /** Throws `unreachable` if the connection ends or stays silent, and `invalid`. */
  receive(silenceMs: number, onKeepAlive?: () => void): Promise<Canonical> {
    return this.unlessSilent(silenceMs, async () => {
      const parts: Uint8Array[] = [];
      for (let size = 0; ; this.frameCount++) {
        const next = await this.frames.next();
        if (next.done === true) throw new WnError('unreachable', 'the connection ended too early');
        size += Math.max(next.value.byteLength, SYNC_FRAME_BYTES_MAX);
        if (size > this.bytesMax) throw new WnError('invalid', 'a message that is too long');
        if (next.value.byteLength === 1) onKeepAlive?.();
        parts.push(next.value.subarray(1));
        if (next.value[0] !== MORE) return decodeCanonical(Buffer.concat(parts), this.bytesMax);
      }
    });
  }

  close(): Promise<void> {
    return this.channel.close();
  }

  private unlessSilent<T>(silenceMs: number, work: () => Promise<T>): Promise<T> {
    const progress = (): number => this.frameCount + (this.channel.activity?.() ?? 0);
    return new Promise((resolve, reject) => {
      const wait = (before: number): (() => void) =>
        this.clock.after(silenceMs, () => {
          if (progress() !== before) return void (cancel = wait(progress()));
          reject(new WnError('unreachable', 'no answer came in time'));
          void this.close();
        });
      let cancel = wait(progress());
      void work()
        .then(resolve, reject)
        .finally(() => cancel());
    });
  }
}
