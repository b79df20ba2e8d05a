/** Reads the body of a request, and drops the connection of a sender that takes too long. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { parseJson } from '../core/encoding/json.js';
import { WnError } from '../core/errors.js';
import { BOARD_BODY_BYTES_MAX, BOARD_BODY_MS } from '../core/limits.js';
import type { Clock } from '../core/ports.js';

/**
 * Replaces Node's `requestTimeout`, which is one limit for all requests, and would cut off a photo
 * on a slow link. Make one for each request, since Node also reads a body that nobody asks for.
 */
export class RequestBody {
  /** A request forgets its socket when a reader stops early. */
  private readonly socket: Socket;
  private cancelTimeout: () => void = () => undefined;

  constructor(
    private readonly request: IncomingMessage,
    private readonly clock: Clock,
  ) {
    const socket = (this.socket = request.socket);
    const end = (): void => {
      this.cancelTimeout();
      socket.off('close', end);
    };
    this.restartTimeout();
    request.once('close', end);
    socket.once('close', end);
  }

  /** Throws `invalid` or `too_large`. */
  async json(): Promise<unknown> {
    this.expectType('application/json', 'JSON');
    const parts: Buffer[] = [];
    let bytes = 0;
    for await (const part of this.request as AsyncIterable<Buffer>) {
      bytes += part.byteLength;
      if (bytes > BOARD_BODY_BYTES_MAX) {
        throw new WnError('too_large', 'that is more text than the board can save', {
          safe: 'nothing was changed',
          hint: 'edit the file in the workspace’s folder',
        });
      }
      parts.push(part);
    }
    const body = parseJson(Buffer.concat(parts));
    if (body !== undefined) return body;
    throw new WnError('invalid', 'the request isn’t JSON', { safe: 'nothing was changed' });
  }

  /** The bytes of a file, which may take any time as long as they keep coming. */
  file(): AsyncIterable<Buffer> {
    this.expectType('application/octet-stream', 'a file');
    return this.pieces();
  }

  private async *pieces(): AsyncGenerator<Buffer> {
    // The connection must stay open for the refusal, if the reader stops early.
    const pieces = this.request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
    for await (const piece of pieces) {
      if (!this.request.complete) this.restartTimeout();
      yield piece;
    }
  }

  /** A form on another site can send neither of the two types (CSRF). */
  private expectType(type: string, name: string): void {
    if (this.request.headers['content-type']?.split(';')[0]?.trim() === type) return;
    throw new WnError('invalid', `the request isn’t ${name}`, { safe: 'nothing was changed' });
  }

  private restartTimeout(): void {
    this.cancelTimeout();
    this.cancelTimeout = this.clock.after(BOARD_BODY_MS, () => {
      if (!this.request.complete) this.socket.destroy();
    });
  }
}
