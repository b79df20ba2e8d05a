/**
 * Carries a connection to a relay in binary messages of a WebSocket (RFC 6455), for networks that
 * let only HTTP through. Has both ends: the client that asks for one, and the server that answers
 * HTTP. The bytes are the same as over plain TCP, and the boundaries of messages mean nothing.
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
  RELAY_GREETING_MS,
  RELAY_MESSAGE_BYTES_MAX,
  SYNC_CLOSE_MS,
} from '../../core/limits.js';
import type { HostPort } from '../net/tcp.js';
import { startAnswerTimer } from '../net/answerTimer.js';

/** Limits on the frames of one message, and on the network reads for one frame. */
const RELAY_MESSAGE_FRAMES_MAX = 64;
const RELAY_FRAME_PIECES_MAX = 4_096;

const PATH = '/wn';
/**
 * Without compression: the data is encrypted, and a compressor needs memory for each connection.
 */
const WEB_SOCKET_OPTIONS = {
  perMessageDeflate: false,
  maxFragments: RELAY_MESSAGE_FRAMES_MAX,
  maxBufferedChunks: RELAY_FRAME_PIECES_MAX,
  closeTimeout: SYNC_CLOSE_MS,
} as const;

/** Asks for a WebSocket on an open connection. Throws `unreachable`, and closes it then. */
export function upgradeToWebSocket(
  stream: Socket | TLSSocket,
  { host, port }: HostPort,
  answerMs = RELAY_GREETING_MS,
): Promise<Duplex> {
  const scheme = stream instanceof TLSSocket ? 'wss' : 'ws';
  // A URL has no room for an address's zone.
  const at = isIP(host) === 6 ? `[${host.replace(/%.*/, '')}]` : host;
  const socket = new WebSocket(`${scheme}://${at}:${port}${PATH}`, {
    ...WEB_SOCKET_OPTIONS,
    maxPayload: RELAY_ANSWER_MESSAGE_BYTES_MAX,
    createConnection: () => stream,
  });
  return new Promise((resolve, reject) => {
    const silent = new Error('no answer in time');
    const fail = (cause: Error): void => {
      stopTimer();
      stream.destroy();
      reject(
        new WnError('unreachable', `no WebSocket to a relay at ${at}:${port}: ${cause.message}`, {
          safe: 'nothing was exchanged',
          hint: 'is it a relay of wn that runs there, and is /wn passed on to it?',
          details: { reason: cause === silent ? 'no_answer' : 'not_a_relay' },
          cause,
        }),
      );
    };
    // The `handshakeTimeout` of `ws` counts only for a connection that it makes itself.
    const stopTimer = startAnswerTimer(answerMs, () => fail(silent));
    socket.once('open', () => {
      stopTimer();
      resolve(streamOf(socket));
    });
    socket.on('error', fail);
    // `ws` gets no event for a connection that is closed already, and would wait for ever.
    if (stream.destroyed) fail(new Error('the connection was closed'));
  });
}

function streamOf(socket: WebSocket): Duplex {
  socket.on('message', (_message, isBinary) => {
    if (!isBinary) socket.terminate();
  });
  return createWebSocketStream(socket, { readableHighWaterMark: RELAY_MESSAGE_BYTES_MAX });
}

/**
 * The result for a caller that began with HTTP: a stream, or the reason for refusing it, which the
 * caller gets as well.
 */
export type UpgradeResult =
  | { readonly stream: Duplex }
  | { readonly stream: null; readonly why: string };

/**
 * Answers callers that begin with HTTP: a WebSocket if they ask for one, else a short HTTP error.
 */
export class WebSocketAcceptor {
  private readonly entering = new WeakMap<Duplex, (entered: UpgradeResult) => void>();
  private readonly upgrades = new WebSocketServer({
    ...WEB_SOCKET_OPTIONS,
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
    this.http.on('upgrade', (request: IncomingMessage, stream: Duplex, head: Buffer) => {
      if (pathOf(request) !== PATH) this.refuse(stream, '404 Not Found');
      else {
        const enter = this.entering.get(stream);
        this.upgrades.handleUpgrade(request, stream, head, (socket) =>
          enter?.({ stream: streamOf(socket) }),
        );
      }
    });
    this.upgrades.on('wsClientError', (_error: Error, stream: Duplex) =>
      this.refuse(stream, '400 Bad Request'),
    );
    this.http.on('clientError', (_error: Error, stream: Duplex) =>
      this.refuse(stream, '400 Bad Request', '', 'not the protocol of a relay, nor HTTP'),
    );
  }

  /** Doesn't resolve for a request that is never finished. The caller must set a time limit. */
  take(stream: Duplex): Promise<UpgradeResult> {
    return new Promise((resolve) => {
      this.entering.set(stream, resolve);
      this.http.emit('connection', stream);
      stream.resume();
    });
  }

  private refuse(
    stream: Duplex,
    status: string,
    head = '',
    why = `HTTP, but no WebSocket at ${PATH}`,
  ): void {
    this.entering.get(stream)?.({ stream: null, why });
    if (!stream.writable) return;
    stream.end(`HTTP/1.1 ${status}\r\n${head}Connection: close\r\nContent-Length: 0\r\n\r\n`);
  }
}

function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}
