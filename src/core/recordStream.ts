/**
 * Streams of records, for connections that carry bytes. A reader takes them in whatever pieces they
 * arrive.
 *
 *   stream = magic record…
 *   record = kind (1 byte) length (3 bytes, big-endian) body
 */
import { WnError } from './errors.js';

export const HEAD_BYTES = 4;

/** A record's header. Kinds without a body use `length` to carry a number instead. */
interface Head {
  readonly kind: number;
  readonly length: number;
}

export interface StreamRecord extends Head {
  readonly body: Uint8Array;
}

export function encodeHead(kind: number, length: number): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32BE(kind * 2 ** 24 + length);
  return head;
}

export function decodeHead(head: Uint8Array): Head {
  const [kind = 0, high = 0, middle = 0, low = 0] = head;
  return { kind, length: (high << 16) | (middle << 8) | low };
}

export class StreamReader {
  /** True once the magic has arrived. */
  opened = false;
  /** The head of the record whose body is arriving. */
  private head: Head | null = null;
  private room: Buffer;
  private filled = 0;

  /**
   * `bodyBytes` returns the size of a record's body. It is called before memory is allocated, and
   * throws to refuse the record. `strange` is the error message for a stream that doesn't begin
   * with `magic`.
   */
  constructor(
    private readonly magic: Uint8Array,
    private readonly strange: string,
    private readonly bodyBytes: (kind: number, length: number) => number,
  ) {
    this.room = Buffer.alloc(magic.byteLength);
  }

  /** True if a record has started but isn't complete. */
  get partial(): boolean {
    return this.filled > 0 || this.head !== null;
  }

  /** Yields complete records, and null for the magic. Throws `invalid`. */
  *take(piece: Uint8Array): Generator<StreamRecord | null> {
    const bytes = Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
    for (let at = 0; at < bytes.byteLength;) {
      const copied = bytes.copy(this.room, this.filled, at);
      at += copied;
      this.filled += copied;
      if (this.filled < this.room.byteLength) return;
      const whole = this.complete();
      if (whole !== undefined) yield whole;
    }
  }

  private complete(): StreamRecord | null | undefined {
    const { head, room } = this;
    this.filled = 0;
    if (this.opened && head === null) {
      const next = decodeHead(room);
      const bytes = this.bodyBytes(next.kind, next.length);
      if (bytes === 0) return { ...next, body: new Uint8Array() };
      this.head = next;
      this.room = Buffer.allocUnsafe(bytes);
      return undefined;
    }
    this.head = null;
    this.room = Buffer.alloc(HEAD_BYTES);
    if (head !== null) return { ...head, body: room };
    if (!room.equals(this.magic)) throw new WnError('invalid', this.strange);
    this.opened = true;
    return null;
  }
}
