/** Compresses the frames that carry commits. Credit and digests count the frames before that. */
import { WnError } from '../core/errors.js';
import { SYNC_FRAME_BYTES_MAX } from '../core/limits.js';
import type { Deflate } from '../core/ports.js';
import { decodeMessage, encodeMessage, peekMessageType } from './session/frames.js';

const CARRY_COMMITS: readonly unknown[] = ['runs', 'part', 'records'];
/** A smaller frame is mostly hashes and a signature, and fits into one packet. */
const FRAME_BYTES_MIN = 1024;

/** Followers get the same frame one after the other. */
const compressed = new WeakMap<Uint8Array, Uint8Array>();

export function compressFrame(deflate: Deflate, frame: Uint8Array): Uint8Array {
  if (frame.byteLength < FRAME_BYTES_MIN || !CARRY_COMMITS.includes(peekMessageType(frame)))
    return frame;
  const smaller =
    compressed.get(frame) ??
    encodeMessage({ type: 'compressed', bytes: deflate.brotli(frame, 'fast') });
  compressed.set(frame, smaller);
  return smaller.byteLength < frame.byteLength ? smaller : frame;
}

/** Returns any other frame as it is. Throws `invalid`. */
export function decompressFrame(deflate: Deflate, frame: Uint8Array): Uint8Array {
  const message = peekMessageType(frame) === 'compressed' ? decodeMessage(frame) : null;
  if (message?.type !== 'compressed') return frame;
  const likelyBytes = Math.min(4 * frame.byteLength, SYNC_FRAME_BYTES_MAX);
  const plain = deflate.unbrotli(message.bytes, SYNC_FRAME_BYTES_MAX, likelyBytes);
  if (plain !== null && CARRY_COMMITS.includes(peekMessageType(plain))) return plain;
  throw new WnError('invalid', 'a compressed frame without commits in it');
}
