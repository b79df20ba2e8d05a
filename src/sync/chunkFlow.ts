/**
 * Keeps only as many bytes of chunks on the way as the connection carries in about two round trips.
 * Sockets, SSH and routers would queue megabytes, and a note or a renewal would wait behind them.
 *
 * The sender splits BLOB frames into PIECEs if the connection is slow. The receiver joins them, and
 * confirms with RECEIVED. The session sees only whole BLOBs.
 */
import { concat } from '../core/bytes.js';
import { WnError } from '../core/errors.js';
import { SYNC_FRAME_BYTES_MAX } from '../core/limits.js';
import type { Clock } from '../core/ports.js';
import { decodeMessage, encodeMessage, peekMessageType } from './session/frames.js';

const CARRY_CHUNKS: readonly unknown[] = ['blob', 'form'];
const WINDOW_BYTES_MIN = 48 * 1024;
const PIECES_PER_WINDOW = 8;
/** Less than the smallest window, or both sides would wait. */
const CONFIRM_BYTES = 8 * 1024;
/** Keeps the connection busy while the receiver writes to its disk. */
const SLACK_MS = 250;

/** The totals of bytes at the time when a frame left. */
interface Mark {
  readonly sent: number;
  readonly confirmed: number;
  readonly atMs: number;
}

export class ChunkFlow {
  private unsent: Uint8Array | null = null;
  private sent = 0;
  private confirmed = 0;
  private readonly onTheWay: Mark[] = [];
  private roundTripMs = Infinity;
  private windowBytes = WINDOW_BYTES_MIN;

  private pieces: Uint8Array[] = [];
  private pieceBytes = 0;
  private received = 0;
  private reported = 0;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Bytes of chunks that have arrived, in both directions. */
  get progress(): number {
    return this.confirmed + this.received;
  }

  /** The next frame to send, or null. Calls `nextBlob` only if there is room. */
  next(nextBlob: () => Uint8Array | null): Uint8Array | null {
    if (this.sent - this.confirmed >= this.windowBytes) return null;
    const isBegun = this.unsent !== null;
    const rest = this.unsent ?? nextBlob();
    if (rest === null) return null;
    const bytes = rest.subarray(0, Math.floor(this.windowBytes / PIECES_PER_WINDOW));
    const last = bytes.byteLength === rest.byteLength;
    this.unsent = last ? null : rest.subarray(bytes.byteLength);
    this.sent += bytes.byteLength;
    const { sent, confirmed } = this;
    this.onTheWay.push({ sent, confirmed, atMs: this.clock.monotonicMs() });
    return last && !isBegun ? rest : encodeMessage({ type: 'piece', last, bytes });
  }

  /** Takes any frame of the peer. Returns the frame for the session, or null. Throws `invalid`. */
  take(frame: Uint8Array): Uint8Array | null {
    const type = peekMessageType(frame);
    if (CARRY_CHUNKS.includes(type)) this.received += frame.byteLength;
    if (type !== 'piece' && type !== 'received') return frame;
    const message = decodeMessage(frame, SYNC_FRAME_BYTES_MAX);
    if (message?.type === 'received') this.confirm(message.bytes);
    if (message?.type !== 'piece') return null;
    this.received += message.bytes.byteLength;
    this.pieceBytes += message.bytes.byteLength;
    if (this.pieceBytes > SYNC_FRAME_BYTES_MAX) throw new WnError('invalid', 'too many pieces');
    this.pieces.push(message.bytes);
    if (!message.last) return null;
    const whole = concat(this.pieces);
    [this.pieces, this.pieceBytes] = [[], 0];
    if (CARRY_CHUNKS.includes(peekMessageType(whole))) return whole;
    throw new WnError('invalid', 'pieces of something but a BLOB');
  }

  get owesConfirmation(): boolean {
    return this.received - this.reported >= CONFIRM_BYTES;
  }

  /** A RECEIVED frame. With an unchanged number, it is just a sign of life. */
  confirmation(): Uint8Array {
    this.reported = this.received;
    return encodeMessage({ type: 'received', bytes: this.received });
  }

  private confirm(bytes: number): void {
    if (bytes < this.confirmed || bytes > this.sent)
      throw new WnError('invalid', 'a receipt for chunks that were never sent');
    // While no queue forms, this doubles the window with each round trip.
    const grownBytes = this.windowBytes + bytes - this.confirmed;
    this.confirmed = bytes;
    let mark: Mark | undefined;
    while ((this.onTheWay[0]?.sent ?? Infinity) <= bytes) mark = this.onTheWay.shift();
    if (mark === undefined) return;
    const tookMs = Math.max(1, this.clock.monotonicMs() - mark.atMs);
    this.roundTripMs = Math.min(this.roundTripMs, tookMs);
    // After a lost packet, receipts come in a burst. Only a frame's whole trip shows the true rate.
    const bytesPerMs = (bytes - mark.confirmed) / tookMs;
    const carriedBytes = bytesPerMs * (2 * this.roundTripMs + SLACK_MS);
    this.windowBytes = Math.min(grownBytes, WINDOW_BYTES_MIN + carriedBytes);
  }
}
