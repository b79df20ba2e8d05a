/**
 * Sends frames over any duplex of bytes. This makes a `SecureChannel` of a transport that
 * authenticates by itself (an `ssh` process, a channel of `ssh2`). The caller names the peer.
 *
 *     stream = "wn-frames/1\n" record…
 *     record = kind (1 byte) length (3 bytes, big-endian) bytes
 *
 * - Kind 0 is a frame.
 * - Kind 1 is credit. Its length is the grant, and it has no bytes.
 * - Kind 2 is the end. A stream that ends without it was cut.
 *
 * A sender has `CHANNEL_CREDIT_BYTES` and then waits for more credit, because neither pipes nor
 * `ssh2` keep a sender from piling up unread data. A peer that sends more, or reads nothing for
 * long, is cut off.
 *
 * A side that begins with a grant of 0 signals that it accepts credit up to
 * `CHANNEL_WIDE_CREDIT_BYTES`. It gets that much during a large transfer, so that it can keep
 * sending while the reader is busy for a moment.
 */
import type { Readable, Writable } from 'node:stream';
import { errorText, WnError } from '../../core/errors.js';
import {
  CHANNEL_CREDIT_BYTES,
  CHANNEL_CREDIT_STEP_BYTES,
  CHANNEL_WIDE_CREDIT_BYTES,
  SYNC_FRAME_BYTES_MAX,
} from '../../core/limits.js';
import { Waiters } from '../../core/listeners.js';
import type { SecureChannel } from '../../core/ports.js';
import {
  encodeHead,
  HEAD_BYTES,
  StreamReader,
  type StreamRecord,
} from '../../core/recordStream.js';
import { SilenceTimer } from '../../core/silenceTimer.js';
import { nodeClock } from '../clock.js';

/** A connection is closed after the peer has neither read nor sent anything for this long. */
const CHANNEL_STALL_MS = 30_000;

const MAGIC = Buffer.from('wn-frames/1\n');
const [FRAME, CREDIT, END] = [0, 1, 2];
const OPENING = Buffer.concat([MAGIC, encodeHead(CREDIT, 0)]);
/** Up to this size, a copy is cheaper than a second write. */
const JOINED_BYTES_MAX = 32_768;
const LEADING_TEXT_BYTES_MAX = 65_536;
const HUNG_UP = 'the other side hung up';

export interface StreamPair {
  readonly readable: Readable;
  readonly writable: Writable;
}

export interface FramedOptions {
  /** The peer's device as proven by the transport; null if it proves none. */
  readonly peer: string | null;
  /** Releases the transport once everything sent is handed over; at once if `broken`. */
  readonly dispose?: (broken: boolean) => Promise<void>;
  /** The stream that really buffers data for a slow reader; the writable itself if absent. */
  readonly buffered?: Writable;
  /** True if other text may come before the stream, as from a shell's start-up files. */
  readonly skipsLeadingText?: boolean;
}

export class FramedChannel implements SecureChannel {
  readonly peer: string | null;
  private readonly reader = new StreamReader(
    MAGIC,
    'the other side speaks something else',
    bodyBytes,
  );
  private readonly arrived: Uint8Array[] = [];
  private credit = CHANNEL_CREDIT_BYTES;
  /** Bytes that the peer may still send. `owed`: bytes read here since the last grant. */
  private window = CHANNEL_CREDIT_BYTES;
  private owed = 0;
  /** Extra credit to add to the next grant, once the peer has said that it accepts wide credit. */
  private more = 0;
  private wide = false;
  private arrivedBytes = 0;
  private state: 'open' | 'ended' | 'closed' | 'broken' = 'open';
  /** Whether the peer has sent its end. */
  private peerEnded = false;
  /** Whether nothing can be written any more, whatever the state. */
  private gone = false;
  private why = '';
  /** What has arrived before the magic. Null once nothing more is skipped. */
  private leading: Buffer | null;
  private readonly buffered: Writable;
  private readonly changes = new Waiters();
  private closing: Promise<void> | null = null;

  constructor(
    private readonly duplex: StreamPair,
    private readonly options: FramedOptions,
  ) {
    this.peer = options.peer;
    this.leading = options.skipsLeadingText === true ? Buffer.alloc(0) : null;
    this.buffered = options.buffered ?? duplex.writable;
    const { readable, writable } = duplex;
    readable.on('data', (bytes: Buffer) => this.take(bytes));
    readable.on('end', () => this.breakOff(HUNG_UP));
    readable.on('close', () => this.breakOff(HUNG_UP));
    readable.on('error', (error) => this.breakOff(error.message));
    for (const stream of new Set([writable, this.buffered])) {
      stream.on('error', (error) => this.breakOff(error.message));
      stream.on('drain', () => this.changes.wakeAll());
      stream.on('close', () => {
        this.gone = true;
        this.breakOff(HUNG_UP);
        this.changes.wakeAll();
      });
    }
    writable.write(OPENING);
  }

  /** Whether the peer has shown that it speaks this protocol. */
  get opened(): boolean {
    return this.reader.opened;
  }

  activity(): number {
    return this.arrivedBytes;
  }

  async *frames(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const frame = this.arrived.shift();
      if (this.state === 'closed') return;
      if (frame !== undefined) {
        this.consumed(frame);
        yield frame;
      } else if (this.state === 'broken') {
        throw new WnError('unreachable', this.why);
      } else if (this.state === 'ended') {
        return;
      } else {
        await this.changes.wait();
      }
    }
  }

  async send(frame: Uint8Array): Promise<void> {
    const size = HEAD_BYTES + frame.byteLength;
    // With enough credit, the frame is written before the caller goes on.
    if (this.credit < size) await this.while(() => this.credit < size);
    if (this.state !== 'open')
      throw new WnError('unreachable', this.why || 'the channel is closed');
    this.credit -= size;
    this.write(FRAME, frame.byteLength, frame);
    if (this.buffered.writableNeedDrain) await this.while(() => this.buffered.writableNeedDrain);
    if (this.isBroken()) throw new WnError('unreachable', this.why);
  }

  /** Waits for a slow reader, but gives up on one that doesn't read at all. */
  private async while(blocked: () => boolean): Promise<void> {
    if (!this.isOpen() || !blocked()) return;
    const giveUp = (): void => this.breakOff('the other side does not read');
    const timer = new SilenceTimer(nodeClock, CHANNEL_STALL_MS, giveUp, () => this.arrivedBytes);
    while (this.isOpen() && blocked()) await this.changes.wait();
    timer.stop();
  }

  close(): Promise<void> {
    this.closing ??= this.hangUp();
    return this.closing;
  }

  /** Resolves when the peer has ended, maybe after this side; never if the peer is cut off. */
  async over(): Promise<void> {
    while (!this.peerEnded) await this.changes.wait();
  }

  private async hangUp(): Promise<void> {
    const { writable } = this.duplex;
    const broken = this.isBroken();
    if (!broken) {
      this.write(END, 0);
      this.state = 'closed';
      this.arrived.length = 0;
      this.changes.wakeAll();
      let ended = false;
      writable.end(() => {
        ended = true;
        this.changes.wakeAll();
      });
      while (!ended && !this.gone) await this.changes.wait();
    }
    await this.options.dispose?.(broken);
  }

  private isOpen(): boolean {
    return this.state === 'open';
  }

  private isBroken(): boolean {
    return this.state === 'broken';
  }

  private write(kind: number, length: number, bytes?: Uint8Array): void {
    if (this.gone) return;
    const { writable } = this.duplex;
    const head = encodeHead(kind, length);
    // `ssh2` writes each packet in three parts. Without the cork, each part would take a system call
    // and wake the reader.
    this.buffered.cork();
    try {
      if (bytes === undefined) writable.write(head);
      else if (bytes.byteLength <= JOINED_BYTES_MAX) writable.write(Buffer.concat([head, bytes]));
      else for (const part of [head, bytes]) writable.write(part);
    } finally {
      this.buffered.uncork();
    }
  }

  /** Grants credit in steps, since a grant for each frame would double the small ones. */
  private consumed(frame: Uint8Array): void {
    this.owed += HEAD_BYTES + frame.byteLength;
    if (this.owed < CHANNEL_CREDIT_STEP_BYTES || this.state !== 'open') return;
    const granted = this.owed + this.more;
    this.write(CREDIT, granted);
    this.window += granted;
    this.owed = this.more = 0;
  }

  private take(bytes: Buffer): void {
    if (this.state !== 'open' && this.state !== 'closed') return;
    this.arrivedBytes += bytes.byteLength;
    try {
      for (const record of this.reader.take(this.withoutLeadingText(bytes)))
        if (record !== null) this.onRecord(record);
    } catch (error) {
      this.breakOff(errorText(error));
    }
    this.changes.wakeAll();
  }

  private withoutLeadingText(bytes: Buffer): Buffer {
    if (this.leading === null) return bytes;
    const all = Buffer.concat([this.leading, bytes]);
    const start = all.indexOf(MAGIC);
    this.leading = start < 0 && all.byteLength <= LEADING_TEXT_BYTES_MAX ? all : null;
    return this.leading === null ? all.subarray(Math.max(0, start)) : Buffer.alloc(0);
  }

  private onRecord({ kind, length, body }: StreamRecord): void {
    if (kind === END) this.peerEnded = true;
    if (this.state === 'closed') return;
    if (this.state !== 'open') throw new WnError('invalid', 'something behind the end');
    if (kind === END) {
      this.state = 'ended';
      this.why = 'the other side has ended the session';
    } else if (kind === CREDIT && length === 0) {
      if (this.wide) throw new WnError('invalid', 'a second opening');
      this.wide = true;
      this.more = CHANNEL_WIDE_CREDIT_BYTES - CHANNEL_CREDIT_BYTES;
    } else if (kind === CREDIT) {
      this.credit += length;
      if (this.credit > CHANNEL_WIDE_CREDIT_BYTES)
        throw new WnError('invalid', 'credit never used');
    } else {
      this.window -= HEAD_BYTES + length;
      if (this.window < 0) throw new WnError('invalid', 'frames beyond the credit');
      this.arrived.push(body);
    }
  }

  private breakOff(why: string): void {
    if (this.state !== 'open') return;
    this.state = 'broken';
    this.why = why;
    this.changes.wakeAll();
  }
}

/** Only frames have a body. */
function bodyBytes(kind: number, length: number): number {
  if (kind <= END && (kind !== FRAME || length <= SYNC_FRAME_BYTES_MAX)) {
    return kind === FRAME ? length : 0;
  }
  throw new WnError('invalid', `a record of kind ${kind} and ${length} bytes`);
}
