/** Sends and receives the messages of a pairing, each within a time limit. */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { channelWithReplay } from '../session/readHello.js';
import { PAIRING_MESSAGE, type PairingMessage, type PairingMessageOf } from './messages.js';

const MESSAGE_BYTES_MAX = 16 * 1024;
const PAIRING_ANSWER_MS = 15_000;

export class PairingChannel {
  /** The one-time key that the peer has proven to the transport. */
  readonly peerKey: string;
  private readonly frames: AsyncIterator<Uint8Array>;

  constructor(
    private readonly channel: SecureChannel,
    private readonly clock: Clock,
  ) {
    this.peerKey = channel.peer ?? '';
    this.frames = channel.frames()[Symbol.asyncIterator]();
  }

  send(message: PairingMessage): Promise<void> {
    return this.channel.send(encodeCanonical(PAIRING_MESSAGE.encode(message)));
  }

  /** Throws `unreachable`, `denied` for a refusal, and `invalid` for any other message. */
  async receive<Type extends PairingMessage['type']>(
    type: Type,
    timeoutMs = PAIRING_ANSWER_MS,
  ): Promise<PairingMessageOf<Type>> {
    const cancel = this.clock.after(timeoutMs, () => void this.close());
    const next = await this.frames.next().finally(cancel);
    if (next.done === true) {
      throw new WnError('unreachable', 'the other device hung up, or didn’t answer in time');
    }
    const message = PAIRING_MESSAGE.decode(decodeCanonical(next.value, MESSAGE_BYTES_MAX));
    if (message.type === type) return message as PairingMessageOf<Type>;
    // Before the words are confirmed, a stranger could put any text on the user's screen.
    if (message.type === 'refused' && type === 'granted') {
      throw new WnError('denied', `the other device gave no right: ${message.why}`, {
        safe: 'nothing was changed',
        hint: `see what ${commandName('pair')} printed there`,
      });
    }
    throw new WnError('invalid', `expected the message ${type}, but got ${message.type}`);
  }

  /** The channel after the last message, with the device that the peer has proven as its `peer`. */
  remainder(peer: DeviceId): SecureChannel {
    return { ...channelWithReplay(this.channel, [], this.frames), peer };
  }

  close(): Promise<void> {
    return this.channel.close();
  }
}
