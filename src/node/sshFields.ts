/** Numbers and strings as SSH encodes them (RFC 4251 §5). */
import type { WnError } from '../core/errors.js';

export function encodeSshUint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** A string: its length, then its bytes. */
export function encodeSshString(content: Uint8Array | string): Buffer {
  const bytes = Buffer.from(content as string);
  return Buffer.concat([encodeSshUint32(bytes.byteLength), bytes]);
}

/** Reads fields in order. Throws `cutShort` at the end of the bytes. */
export class SshFieldReader {
  private at = 0;

  constructor(
    private readonly all: Buffer,
    private readonly cutShort: () => WnError,
  ) {}

  get isEnd(): boolean {
    return this.at >= this.all.byteLength;
  }

  take(length: number): Buffer {
    this.at += length;
    if (this.at > this.all.byteLength) throw this.cutShort();
    return this.all.subarray(this.at - length, this.at);
  }

  number(): number {
    return this.take(4).readUInt32BE();
  }

  bytes(): Buffer {
    return this.take(this.number());
  }
}
