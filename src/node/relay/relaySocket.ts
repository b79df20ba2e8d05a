/**
 * A client's connection to a relay. The client reads exact pieces while the two talk. Once the
 * connection has become a pipe, it is passed on as a plain stream.
 */
import type { Duplex } from 'node:stream';
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { RELAY_ANSWER_MS, RELAY_MESSAGE_BYTES_MAX } from '../../core/limits.js';
import type { RelayConnection } from '../../sync/relay/client.js';
import { dialViaProxyIfSet } from '../net/proxy.js';
import type { DialOptions, HostPort } from '../net/tcp.js';
import { tlsExporterSecret, dialTls } from '../net/tls.js';

/** The address of a relay, and the protocols to use. */
export interface RelayLocation extends HostPort {
  readonly tls: boolean;
  /**
   * If true, connects by WebSocket at once. If false, tries a WebSocket only if nothing else gets
   * through.
   */
  readonly webSocket: boolean;
}

export class RelaySocket implements RelayConnection {
  /** Time limit for the other side's next bytes. */
  readTimeoutMs = RELAY_ANSWER_MS;

  constructor(
    /** Only this class may read it until the last `read` has resolved. */
    readonly stream: Duplex,
    readonly exporter: Uint8Array | null,
  ) {
    stream.on('error', () => undefined);
  }

  send(bytes: Uint8Array): void {
    // Split, so that each piece fits a message if the stream is one of messages.
    for (let at = 0; at < bytes.byteLength; at += RELAY_MESSAGE_BYTES_MAX) {
      this.stream.write(bytes.subarray(at, at + RELAY_MESSAGE_BYTES_MAX));
    }
  }

  async read(bytes: number): Promise<Uint8Array> {
    const pieces: Buffer[] = [];
    for (let left = bytes; left > 0;) {
      // Reads what is buffered first, because the stream emits no new event while data is unread.
      const size = Math.min(left, this.stream.readableLength);
      const piece = size === 0 ? null : (this.stream.read(size) as Buffer | null);
      if (piece !== null) {
        pieces.push(piece);
        left -= piece.byteLength;
        continue;
      }
      if (this.stream.readableEnded || this.stream.destroyed) throw hungUp();
      if (!(await this.change())) {
        this.close();
        throw new WnError('unreachable', 'the relay does not answer', {
          safe: 'nothing was exchanged',
          hint: `does ${commandName('relay')} run there?`,
          details: { reason: 'no_answer' },
        });
      }
    }
    return pieces.length === 1 && pieces[0] !== undefined ? pieces[0] : Buffer.concat(pieces);
  }

  close(): void {
    this.stream.destroy();
  }

  /** Waits for an event; false if none comes in time. */
  private change(): Promise<boolean> {
    return new Promise((resolve) => {
      const events = ['readable', 'end', 'close'] as const;
      const settle = (came: boolean): void => {
        clearTimeout(timer);
        for (const event of events) this.stream.off(event, onEvent);
        resolve(came);
      };
      const onEvent = (): void => settle(true);
      const timer = setTimeout(() => settle(false), this.readTimeoutMs);
      for (const event of events) this.stream.on(event, onEvent);
    });
  }
}

/** Connects to a relay, with TLS and a WebSocket if `place` says so. Throws `unreachable`. */
export async function dialRelay(
  place: RelayLocation,
  dialOptions: DialOptions = {},
): Promise<RelaySocket> {
  const { tls, host, webSocket } = place;
  const dial = () => dialViaProxyIfSet(place, tls, dialOptions);
  const secured = tls ? await dialTls(dial, host, dialOptions.connectMs) : null;
  const below = secured ?? (await dial());
  const line = webSocket
    ? await (await import('./webSocket.js')).upgradeToWebSocket(below, place, dialOptions.connectMs)
    : below;
  return new RelaySocket(line, secured === null ? null : tlsExporterSecret(secured));
}

function hungUp(): WnError {
  return new WnError('unreachable', 'the relay hung up', {
    safe: 'nothing is lost',
    hint: 'try again, the next sync goes on where this one ended',
    details: { reason: 'hung_up' },
  });
}
