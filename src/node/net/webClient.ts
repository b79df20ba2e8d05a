/**
 * HTTP requests to storage services, directly or through the user's proxy. Repeats a request after
 * a temporary failure, and waits as long as the service says (`Retry-After`, RFC 9110, 10.2.3).
 */
import {
  Agent as HttpAgent,
  request as httpRequest,
  STATUS_CODES,
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { Socket } from 'node:net';
import { errorText, WnError } from '../../core/errors.js';
import { HTTP_HEAD_BYTES_MAX } from '../../core/limits.js';
import { retry, sleep } from '../../core/retry.js';
import type { Environment } from '../../core/ports.js';
import { nodeClock } from '../clock.js';
import { nodeRng } from '../rng.js';
import {
  connectToProxy,
  dialViaProxyIfSet,
  proxyLoginHeader,
  TunnelRefusedError,
  type ProxySetting,
} from './proxy.js';
import type { HostPort } from './tcp.js';
import { dialTls, type TlsClientOptions } from './tls.js';
import { RequestPause } from './requestPause.js';

/** Time without a byte after which a request is given up. */
const WEB_IDLE_MS = 60_000;
/** Amazon and Backblaze fail some requests in normal operation, and expect clients to repeat them. */
const RETRIES = { backOff: { firstMs: 200, maxMs: 2_000 }, retriesMax: 4, forMs: 30_000 } as const;

export interface WebRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Ends the request, and keeps it from being sent again. */
  readonly signal?: AbortSignal;
  /** Largest answer that is read. */
  readonly answerBytesMax: number;
  /** Takes the body of an answer with status 200 piece by piece. `WebResponse.body` is then empty. */
  readonly take?: (piece: Buffer) => void;
  /** Recognises a temporary failure that the service reports with another status than the usual. */
  readonly isBusy?: (answer: WebResponse) => boolean;
}

export interface WebResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** What differs from the environment's proxy and from the defaults of TLS. */
export interface WebRoute {
  /** The variables that name proxies. Default: the process's. */
  readonly env?: Environment | undefined;
  readonly proxy?: ProxySetting;
  readonly tls?: TlsClientOptions;
}

export class WebClient {
  private readonly agents: Readonly<Record<'http:' | 'https:', HttpAgent>>;
  /** The proxies that make no tunnel for plain HTTP, by the host behind them. */
  private readonly forwarders = new Map<string, URL>();
  /** The last `Date` header, less the monotonic time of its arrival. */
  private dateOffsetMs = NaN;

  /** Bytes of all answers so far. */
  arrivedBytes = 0;

  constructor(
    route: WebRoute = {},
    private readonly pause = new RequestPause(),
  ) {
    const dial = (place: HostPort, isTls: boolean): Promise<Socket> =>
      dialViaProxyIfSet(place, isTls, { env: route.env }, route.proxy);
    this.agents = {
      'http:': keepAlive(HttpAgent, (place) => {
        const proxy = this.forwarders.get(`${place.host}:${place.port}`);
        return proxy === undefined ? dial(place, false) : connectToProxy(proxy);
      }),
      'https:': keepAlive(HttpsAgent, (place) =>
        dialTls(() => dial(place, true), place.host, undefined, route.tls),
      ),
    };
  }

  /**
   * Returns the answer, whatever its status, but throws `unreachable` for a server that is overloaded
   * or limits requests. Also throws `unreachable` if there is no whole answer, and `too_large`.
   */
  send(request: WebRequest): Promise<WebResponse> {
    // After a broken connection, a POST may be half done, and `take` may have got a part.
    const isRepeatable = request.method !== 'POST' && request.take === undefined;
    const retryIf = ({ details: { reason } }: WnError): boolean =>
      reason === 'unavailable' || (reason === 'cut_short' && isRepeatable);
    return retry({ clock: nodeClock, rng: nodeRng }, { ...RETRIES, retryIf }, () =>
      this.sendWithinRateLimit(request),
    );
  }

  private async sendWithinRateLimit(request: WebRequest): Promise<WebResponse> {
    const { pause } = this;
    for (let leftMs = pause.waitMsMax; ;) {
      const pauseMs = await pause.leftMs();
      if (pauseMs > leftMs) throw rateLimited(request.url, pauseMs);
      if (pauseMs > 0) {
        leftMs -= pauseMs;
        await sleep(nodeClock, pauseMs);
        continue;
      }
      const answer = await this.sendOnce(request);
      const waitMs = retryAfterMs(answer);
      if (waitMs === null) {
        if (!BUSY.has(answer.status) && request.isBusy?.(answer) !== true) return answer;
        throw overloaded(request.url, answer.status);
      }
      await pause.begin(waitMs);
      if (waitMs > leftMs) throw rateLimited(request.url, waitMs);
      leftMs -= Math.max(0, PAUSE_MS_MIN - waitMs);
    }
  }

  /** The server's clock, counted on from its last answer. Null if that had no date. */
  serverTimeMs(): number | null {
    return Math.floor(this.dateOffsetMs + nodeClock.monotonicMs()) || null;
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
      outgoing.once('response', (answer) => {
        const { headers } = answer;
        isAnswered = true;
        answer.on('data', ({ byteLength }: Buffer) => (this.arrivedBytes += byteLength));
        this.dateOffsetMs = Date.parse(headers.date ?? '') - nodeClock.monotonicMs();
      });
      try {
        return await answerOf(outgoing, request);
      } catch (error) {
        if (error instanceof TunnelRefusedError && request.url.protocol === 'http:')
          return this.sendForwarded(request, error);
        if (error instanceof WnError) throw error;
        // The server had closed the idle connection when the request was sent.
        const { code = '' } = error as NodeJS.ErrnoException;
        if (outgoing.reusedSocket && !isAnswered && CLOSED.has(code)) continue;
        throw cutShort(request.url, error);
      }
    }
  }

  /** Asks the proxy to forward requests instead. Throws `refusal` if it refuses that as well. */
  private async sendForwarded(
    request: WebRequest,
    refusal: TunnelRefusedError,
  ): Promise<WebResponse> {
    const place = plainPlace(request.url);
    this.forwarders.set(place, refusal.proxy);
    const answer = await this.sendOnce(request);
    if (!PROXY_REFUSALS.has(answer.status)) return answer;
    this.forwarders.delete(place);
    throw refusal;
  }

  private start({ method, url, headers, body, signal }: WebRequest): ClientRequest {
    const isTls = url.protocol === 'https:';
    const proxy = isTls ? undefined : this.forwarders.get(plainPlace(url));
    return (isTls ? httpsRequest : httpRequest)(url, {
      method,
      // A proxy that forwards requests needs the whole address (RFC 9112, 3.2.2).
      ...(proxy !== undefined && { path: url.href }),
      headers: {
        'User-Agent': 'wn',
        ...(proxy !== undefined && proxyLoginHeader(proxy)),
        ...headers,
        ...(body !== undefined && { 'Content-Length': body.byteLength }),
      },
      agent: this.agents[isTls ? 'https:' : 'http:'],
      maxHeaderSize: HTTP_HEAD_BYTES_MAX,
      timeout: WEB_IDLE_MS,
      signal,
    });
  }
}

/**
 * Errors of a connection that the server closed. The second occurs while a long body is written.
 */
const CLOSED: ReadonlySet<string> = new Set(['ECONNRESET', 'EPIPE']);

/** Answers of a proxy that forwards nothing, or can't reach the server. */
const PROXY_REFUSALS: ReadonlySet<number> = new Set([403, 405, 407, 501, 502, 503, 504]);

/** Answers of servers that have failed, are overloaded, or are behind a proxy that can't reach them. */
const BUSY: ReadonlySet<number> = new Set([408, 429, 500, 502, 503, 504]);
/** Each wait counts as at least this long, so that `Retry-After: 0` can't cause endless retries. */
const PAUSE_MS_MIN = 1_000;

interface Target {
  readonly host: string;
  readonly port: number | string;
}
type Connected = (error: Error | null, socket?: Socket) => void;

/** The host and port of an `http:` address, as an agent is given them. */
function plainPlace({ hostname, port }: URL): string {
  return `${hostname.replace(/^\[|\]$/g, '')}:${port || 80}`;
}

/** Creates a keep-alive HTTP agent that gets its connections from `connect`. */
function keepAlive(
  Kind: new (options: object) => HttpAgent,
  connect: (place: HostPort) => Promise<Socket>,
): HttpAgent {
  const agent = new Kind({ keepAlive: true });
  const createConnection = ({ host, port }: Target, done: Connected): void => {
    connect({ host, port: Number(port) }).then((socket) => done(null, socket), done);
  };
  return Object.assign(agent, { createConnection });
}

/** First reads what has arrived, because this process may have been stopped (`answerTimer.ts`). */
function endIfSilent(outgoing: ClientRequest): void {
  const { socket } = outgoing;
  const before = socket?.bytesRead;
  setImmediate(() => {
    if (socket?.bytesRead === before) outgoing.destroy(new Error('no answer in time'));
    else if (!outgoing.destroyed) socket?.once('timeout', () => endIfSilent(outgoing));
  });
}

/** Rejects with a `WnError` or the connection's own error. */
function answerOf(
  outgoing: ClientRequest,
  { body, answerBytesMax, url, take }: WebRequest,
): Promise<WebResponse> {
  return new Promise((resolve, reject) => {
    outgoing.once('error', reject);
    outgoing.once('timeout', () => endIfSilent(outgoing));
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
      answer.once('end', () => resolve({ status, headers, body: Buffer.concat(pieces) }));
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

function overloaded({ host }: URL, status: number): WnError {
  const statusLine = `${status} ${STATUS_CODES[status] ?? ''}`.trimEnd();
  return new WnError('unreachable', `${host} can’t answer now (${statusLine})`, {
    safe: 'nothing is lost',
    hint: 'run the same command again in a few minutes',
    details: { host, reason: 'unavailable' },
  });
}

function rateLimited({ host }: URL, waitMs: number): WnError {
  const minutes = Math.ceil(waitMs / 60_000);
  return new WnError('unreachable', `${host} limits requests, and asks to wait ${minutes} min`, {
    safe: 'nothing is lost',
    hint: 'run the same command again after that time',
    details: { host, reason: 'rate_limit', retry_after_ms: waitMs },
  });
}

function cutShort({ host }: URL, cause: unknown): WnError {
  return new WnError('unreachable', `the connection to ${host} broke: ${errorText(cause)}`, {
    safe: 'nothing is lost',
    hint: 'run the same command again',
    details: { host, reason: 'cut_short' },
    cause,
  });
}

function tooLarge({ host }: URL, bytesMax: number): WnError {
  return new WnError('too_large', `${host} sends more than ${bytesMax} bytes at once`, {
    hint: 'nothing was changed here; is the address that of a storage of wn?',
  });
}
