/**
 * HTTP requests to storage services, directly or through the user's proxy. Waits and tries again where
 * a service says how long to wait (`Retry-After`, RFC 9110, 10.2.3).
 */
import { Agent as HttpAgent, request as httpRequest, STATUS_CODES } from 'node:http';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { Socket } from 'node:net';
import { WnError } from '../../core/errors.js';
import { HTTP_HEAD_BYTES_MAX } from '../../core/limits.js';
import { sleep } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { dialViaProxyIfSet } from './proxy.js';
import { startTlsClient } from './tls.js';

/** Time without a byte after which a request is given up. */
const WEB_IDLE_MS = 60_000;
/** A request waits this long in all if a service asks for it (`Retry-After`). Then it fails. */
const RETRY_AFTER_MS_MAX = 30_000;

export interface WebRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Largest answer that is read. */
  readonly answerBytesMax: number;
  /** Takes the body of an answer with status 200 piece by piece. `WebResponse.body` is then empty. */
  readonly take?: (piece: Buffer) => void;
}

export interface WebResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export class WebClient {
  private readonly agents = { 'http:': keepAlive(HttpAgent), 'https:': keepAlive(HttpsAgent) };

  /**
   * Returns the answer, whatever its status, but throws `unreachable` for a server that is overloaded
   * or limits requests. Also throws `unreachable` if there is no whole answer, and `too_large`.
   */
  async send(request: WebRequest): Promise<WebResponse> {
    for (let leftMs = RETRY_AFTER_MS_MAX; ;) {
      const answer = await this.sendOnce(request);
      const waitMs = retryAfterMs(answer);
      if (waitMs === null && !BUSY.has(answer.status)) return answer;
      if (waitMs === null || waitMs > leftMs) throw overloaded(request.url, answer.status, waitMs);
      leftMs -= Math.max(waitMs, PAUSE_MS_MIN);
      await sleep(nodeClock, waitMs);
    }
  }

  close(): void {
    for (const agent of Object.values(this.agents)) agent.destroy();
  }

  /**
   * Sends a request and returns the response, whatever its status. Retries only if a reused
   * connection was closed before any response.
   */
  async sendOnce(request: WebRequest): Promise<WebResponse> {
    for (;;) {
      const outgoing = this.start(request);
      let isAnswered = false;
      outgoing.once('response', () => (isAnswered = true));
      try {
        return await answerOf(outgoing, request);
      } catch (error) {
        if (error instanceof WnError) throw error;
        // The server had closed the idle connection when the request was sent.
        const { code = '' } = error as NodeJS.ErrnoException;
        if (outgoing.reusedSocket && !isAnswered && CLOSED.has(code)) continue;
        throw cutShort(request.url, error);
      }
    }
  }

  private start({ method, url, headers, body }: WebRequest): ClientRequest {
    const isTls = url.protocol === 'https:';
    return (isTls ? httpsRequest : httpRequest)(url, {
      method,
      headers: {
        'User-Agent': 'wn',
        ...headers,
        ...(body !== undefined && { 'Content-Length': body.byteLength }),
      },
      agent: this.agents[isTls ? 'https:' : 'http:'],
      maxHeaderSize: HTTP_HEAD_BYTES_MAX,
      timeout: WEB_IDLE_MS,
    });
  }
}

/**
 * Errors of a connection that the server closed. The second occurs while a long body is written.
 */
const CLOSED: ReadonlySet<string> = new Set(['ECONNRESET', 'EPIPE']);

/** Answers of servers that are overloaded, or behind a proxy that can't reach them. */
const BUSY: ReadonlySet<number> = new Set([429, 502, 503, 504]);
/** Each wait counts as at least this long, so that `Retry-After: 0` can't cause endless retries. */
const PAUSE_MS_MIN = 1_000;

interface Target {
  readonly host: string;
  readonly port: number | string;
}
type Connected = (error: Error | null, socket?: Socket) => void;

/** Creates a keep-alive HTTP agent that connects through `dialViaProxyIfSet`, and so uses proxies. */
function keepAlive<T extends HttpAgent>(Kind: new (options: object) => T): T {
  const isTls = (Kind as unknown) === HttpsAgent;
  const agent = new Kind({ keepAlive: true });
  const createConnection = ({ host, port }: Target, done: Connected): void => {
    const connect = async (): Promise<Socket> => {
      const socket = await dialViaProxyIfSet({ host, port: Number(port) }, isTls);
      return isTls ? startTlsClient(socket, host) : socket;
    };
    connect().then((socket) => done(null, socket), done);
  };
  return Object.assign(agent, { createConnection });
}

/** Rejects with a `WnError` or the connection's own error. */
function answerOf(
  outgoing: ClientRequest,
  { body, answerBytesMax, url, take }: WebRequest,
): Promise<WebResponse> {
  return new Promise((resolve, reject) => {
    outgoing.once('error', reject);
    outgoing.once('timeout', () => outgoing.destroy(new Error('no answer in time')));
    outgoing.once('response', (answer: IncomingMessage) => {
      const pieces: Buffer[] = [];
      const { statusCode: status = 0, headers } = answer;
      let size = 0;
      answer.on('data', (piece: Buffer) => {
        size += piece.byteLength;
        if (size > answerBytesMax) answer.destroy(tooLarge(url, answerBytesMax));
        else if (status !== 200 || take === undefined) pieces.push(piece);
        else {
          try {
            take(piece);
          } catch (error) {
            answer.destroy(error as Error);
          }
        }
      });
      answer.once('error', reject);
      answer.once('end', () => {
        resolve({ status, headers, body: Buffer.concat(pieces) });
      });
    });
    outgoing.end(body);
  });
}

/** Null unless the server asks to come back later. A date is as good as a number of seconds. */
function retryAfterMs({ status, headers }: WebResponse): number | null {
  const text = headers['retry-after'];
  // GitHub answers 403 to too many requests.
  if (text === undefined || (status !== 403 && !BUSY.has(status))) return null;
  const ms = /^\d+$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - Date.now();
  return Number.isNaN(ms) ? null : Math.max(0, ms);
}

function overloaded({ host }: URL, status: number, waitMs: number | null): WnError {
  const statusLine = `${status} ${STATUS_CODES[status] ?? ''}`.trimEnd();
  if (waitMs === null) {
    return new WnError('unreachable', `${host} can’t answer now (${statusLine})`, {
      hint: 'nothing is lost; run the same command again in a few minutes',
      details: { host, reason: 'unavailable' },
    });
  }
  const minutes = Math.ceil(waitMs / 60_000);
  return new WnError('unreachable', `${host} limits requests, and asks to wait ${minutes} min`, {
    hint: 'nothing is lost; run the same command again after that time',
    details: { host, reason: 'rate_limit', retry_after_ms: waitMs },
  });
}

function cutShort({ host }: URL, cause: unknown): WnError {
  const why = cause instanceof Error ? cause.message : String(cause);
  return new WnError('unreachable', `the connection to ${host} broke: ${why}`, {
    hint: 'nothing is lost; run the same command again',
    details: { host, reason: 'cut_short' },
    cause,
  });
}

function tooLarge({ host }: URL, bytesMax: number): WnError {
  return new WnError('too_large', `${host} sends more than ${bytesMax} bytes at once`, {
    hint: 'nothing was changed here; is the address that of a storage of wn?',
  });
}
