/**
 * Carries a relay's line in binary messages of a WebSocket (RFC 6455), for networks that let only
 * HTTP through. Has both ends: the client that asks for one, and the server that answers HTTP. The
 * bytes are the same as on a plain line, and the boundaries of messages mean nothing.
 */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { isIP, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { createWebSocketStream, WebSocket, WebSocketServer } from 'ws';
import { WnError } from '../../core/errors.js';
import {
  HTTP_HEAD_BYTES_MAX,
  RELAY_ANSWER_MESSAGE_BYTES_MAX,
  RELAY_FRAME_PIECES_MAX,
  RELAY_GREETING_MS,
  RELAY_MESSAGE_BYTES_MAX,
  RELAY_MESSAGE_FRAMES_MAX,
  SYNC_CLOSE_MS,
} from '../../core/limits.js';
import type { HostPort } from '../net/tcp.js';

const PATH = '/wn';
/** Without compression: the data is encrypted, and a compressor needs memory for each line. */
const TERMS = {
  perMessageDeflate: false,
  maxFragments: RELAY_MESSAGE_FRAMES_MAX,
  maxBufferedChunks: RELAY_FRAME_PIECES_MAX,
  closeTimeout: SYNC_CLOSE_MS,
} as const;

/** Asks for a WebSocket on an open connection. Throws `unreachable`, and closes it then. */
export function overWebSocket(
  line: Socket | TLSSocket,
  { host, port }: HostPort,
  answerMs = RELAY_GREETING_MS,
): Promise<Duplex> {
  const scheme = line instanceof TLSSocket ? 'wss' : 'ws';
  // A URL has no room for an address's zone.
  const at = isIP(host) === 6 ? `[${host.replace(/%.*/, '')}]` : host;
  const socket = new WebSocket(`${scheme}://${at}:${port}${PATH}`, {
    ...TERMS,
    maxPayload: RELAY_ANSWER_MESSAGE_BYTES_MAX,
    createConnection: () => line,
  });
  return new Promise((resolve, reject) => {
    const silent = new Error('no answer in time');
    const fail = (cause: Error): void => {
      clearTimeout(timer);
      line.destroy();
      reject(
        new WnError('unreachable', `no WebSocket to a relay at ${at}:${port}: ${cause.message}`, {
          hint: 'nothing was exchanged; is it a relay of wn that runs there, and is /wn passed on to it?',
          details: { reason: cause === silent ? 'no_answer' : 'not_a_relay' },
          cause,
        }),
      );
    };
    // The `handshakeTimeout` of `ws` counts only for a connection that it makes itself.
    const timer = setTimeout(() => fail(silent), answerMs);
    socket.once('open', () => {
      clearTimeout(timer);
      resolve(streamOf(socket));
    });
    socket.on('error', fail);
    // `ws` hears nothing of a connection that has closed by now.
    if (line.destroyed) fail(new Error('the connection was closed'));
  });
}

function streamOf(socket: WebSocket): Duplex {
  socket.on('message', (_message, isBinary) => {
    if (!isBinary) socket.terminate();
  });
  return createWebSocketStream(socket, { readableHighWaterMark: RELAY_MESSAGE_BYTES_MAX });
}

/**
 * The result for a caller that began with HTTP: a line, or the reason for refusing one, which the
 * caller gets as well.
 */
export type Entered = { readonly line: Duplex } | { readonly line: null; readonly why: string };

/** Answers callers that begin with HTTP: a WebSocket if they ask for one, else a short no. */
export class WebSocketEntrance {
  private readonly entering = new WeakMap<Duplex, (entered: Entered) => void>();
  private readonly upgrades = new WebSocketServer({
    ...TERMS,
    noServer: true,
    clientTracking: false,
    maxPayload: RELAY_MESSAGE_BYTES_MAX,
  });
  private readonly http: Server = createServer({ maxHeaderSize: HTTP_HEAD_BYTES_MAX }, (request) =>
    pathOf(request) === PATH
      ? this.refuse(request.socket, '426 Upgrade Required', 'Upgrade: websocket\r\n')
      : this.refuse(request.socket, '404 Not Found'),
  );

  constructor() {
    this.http.on('upgrade', (request: IncomingMessage, line: Duplex, head: Buffer) => {
      if (pathOf(request) !== PATH) this.refuse(line, '404 Not Found');
      else {
        const enter = this.entering.get(line);
        this.upgrades.handleUpgrade(request, line, head, (socket) =>
          enter?.({ line: streamOf(socket) }),
        );
      }
    });
    this.upgrades.on('wsClientError', (_error: Error, line: Duplex) =>
      this.refuse(line, '400 Bad Request'),
    );
    this.http.on('clientError', (_error: Error, line: Duplex) =>
      this.refuse(line, '400 Bad Request', '', 'not the protocol of a relay, nor HTTP'),
    );
  }

  /** Doesn't resolve for a request that is never finished. The caller must set a time limit. */
  take(line: Duplex): Promise<Entered> {
    return new Promise((resolve) => {
      this.entering.set(line, resolve);
      this.http.emit('connection', line);
      line.resume();
    });
  }

  private refuse(
    line: Duplex,
    status: string,
    head = '',
    why = `HTTP, but no WebSocket at ${PATH}`,
  ): void {
    this.entering.get(line)?.({ line: null, why });
    if (!line.writable) return;
    line.end(`HTTP/1.1 ${status}\r\n${head}Connection: close\r\nContent-Length: 0\r\n\r\n`);
  }
}

function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}
