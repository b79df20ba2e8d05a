/**
 * Sends and receives messages over a channel, in both directions at once. Messages that are sent
 * in the same moment share a frame, which is a CBOR list of their encodings.
 */
import { withFragmentation } from '../../consensus/driver/pieces.js';
import { STRONG_FRAME_BYTES_MAX, STRONG_RPC_CBOR_ITEMS_MAX } from '../../consensus/limits.js';
import { batches } from '../../core/collections.js';
import {
  asArray,
  asBytes,
  checkCborItemCount,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import type { Codec } from '../../core/encoding/codec.js';
import type { Clock, SecureChannel } from '../../core/ports.js';

const FRAME_BYTES_TARGET = 1024 * 1024;
const MESSAGES_PER_FRAME_MAX = 1_024;

export class MessageChannel<In, Out> {
  private readonly channel: SecureChannel;
  private unsent: Uint8Array[] = [];
  private sending: Promise<void> = Promise.resolve();
  private lastHeardMs: number;

  constructor(
    channel: SecureChannel,
    private readonly clock: Clock,
    private readonly incoming: Codec<In>,
    private readonly outgoing: Codec<Out>,
  ) {
    this.channel = withFragmentation(channel);
    this.lastHeardMs = clock.monotonicMs();
  }

  /** The time since the other side last sent something. */
  get silentMs(): number {
    return this.clock.monotonicMs() - this.lastHeardMs;
  }

  /** Never throws. If the message can't be sent, the channel closes and `frames` ends. */
  send(message: Out): void {
    this.unsent.push(encodeCanonical(this.outgoing.encode(message)));
    if (this.unsent.length > 1) return;
    this.sending = this.sending.then(() => this.flush()).catch(() => this.close());
  }

  /** Resolves once the messages so far have left. */
  sent(): Promise<void> {
    return this.sending;
  }

  /** Yields the messages of each frame. Throws `invalid` or `unreachable`. */
  async *frames(): AsyncGenerator<readonly In[]> {
    for await (const frame of this.channel.frames()) {
      this.lastHeardMs = this.clock.monotonicMs();
      yield asArray(decodeBounded(frame, true), 'messages').map((message) =>
        this.incoming.decode(decodeBounded(asBytes(message, 'message'))),
      );
    }
  }

  close(): Promise<void> {
    return this.channel.close();
  }

  private async flush(): Promise<void> {
    const sizeOf = ({ byteLength }: Uint8Array): number => byteLength;
    const messages = this.unsent.splice(0);
    for (const some of batches(messages, sizeOf, FRAME_BYTES_TARGET, MESSAGES_PER_FRAME_MAX)) {
      await this.channel.send(encodeCanonical(some));
    }
  }
}

function decodeBounded(bytes: Uint8Array, views = false): Canonical {
  checkCborItemCount(bytes, STRONG_RPC_CBOR_ITEMS_MAX);
  return decodeCanonical(bytes, STRONG_FRAME_BYTES_MAX, views);
}
