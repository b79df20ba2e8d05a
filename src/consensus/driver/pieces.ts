/**
 * Sends long messages over a channel with shorter frames. The first byte of a frame is 1 for the
 * last piece of a message, 0 for the others.
 */
import { concat } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { SYNC_FRAME_BYTES_MAX } from '../../core/limits.js';
import { STRONG_FRAME_BYTES_MAX } from '../limits.js';
import type { SecureChannel } from '../../core/ports.js';
import { overrideChannel } from '../../core/channels.js';

const [MORE, LAST] = [Uint8Array.of(0), Uint8Array.of(1)];
const PIECE_BYTES_MAX = SYNC_FRAME_BYTES_MAX - 1;

/** Wraps a channel for messages of up to `STRONG_FRAME_BYTES_MAX`. Send one message at a time. */
export function withFragmentation(channel: SecureChannel): SecureChannel {
  return overrideChannel(channel, {
    frames: () => whole(channel.frames()),
    async send(message) {
      let at = 0;
      for (; message.byteLength - at > PIECE_BYTES_MAX; at += PIECE_BYTES_MAX) {
        await channel.send(concat([MORE, message.subarray(at, at + PIECE_BYTES_MAX)]));
      }
      await channel.send(concat([LAST, message.subarray(at)]));
    },
  });
}

/** Joins pieces into messages. Throws `invalid` for a message that is too long. */
async function* whole(frames: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const frame of frames) {
    const piece = frame.subarray(1);
    bytes += piece.byteLength;
    if (frame.byteLength === 0 || bytes > STRONG_FRAME_BYTES_MAX) {
      throw new WnError('invalid', 'an empty message, or one that is too long');
    }
    pieces.push(piece);
    if (frame[0] !== LAST[0]) continue;
    yield pieces.length === 1 ? piece : concat(pieces);
    pieces = [];
    bytes = 0;
  }
}
