/** Serves the board: its page, JSON routes, and server-sent events. */
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type Server,
  type ServerResponse,
} from 'node:http';
import {
  createServer as createTlsServer,
  Server as TlsServer,
  type ServerOptions,
} from 'node:https';
import { isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { jsonDocumentOf, encodeJson } from '../app/workspace/outcome.js';
import { toWnError } from '../app/workspace/failure.js';
import type { BoardSession } from './cards/session.js';
import { WnError, type ErrorCode } from '../core/errors.js';
import {
  BOARD_BODY_BYTES_MAX,
  BOARD_CONNECTIONS_MAX,
  HTTP_HEAD_BYTES_MAX,
  HTTP_REQUEST_MS,
} from '../core/limits.js';
import type { Clock } from '../core/ports.js';
import { every } from '../core/retry.js';
import { listenAt } from '../node/net/listen.js';
import { readCertificateFiles } from '../node/net/tls.js';
import { isSameOriginRequest, setSecurityHeaders } from './guard.js';
import { loadStaticAsset } from './pageFiles.js';
import { handleApiRequest } from './routes.js';
import type { BrowserSessions } from './signIn.js';

/** Interval of heartbeats in an event stream. */
const HEARTBEAT_MS = 15_000;

/** The board of one workspace. */
export interface WorkspaceSite {
  /** The URL path of the board, such as `/b7k…/`. */
  readonly path: string;
  readonly signIn: BrowserSessions<BoardSession>;
}

export interface BoardServerOptions {
  readonly clock: Clock;
  /** The site that a path is in. Null if there is none. */
  readonly siteAt: (path: string) => Promise<WorkspaceSite | null>;
  /** True to accept any `Host` header, as a server behind a proxy must. */
  readonly hasOtherNames?: boolean;
}

export interface BoardListenOptions {
  readonly host: string;
  readonly ports: readonly number[];
  /** The hint for the error if listening fails. */
  readonly advice: string;
}

/** Certificate and key, in PEM. */
export type TlsCertAndKey = Pick<ServerOptions, 'cert' | 'key'>;

/** Reads the files that `--tls-cert` and `--tls-key` name. Null without them. */
export function readTlsFiles(cwd: string, cert?: string, key?: string): TlsCertAndKey | null {
  if (cert === undefined || key === undefined) return null;
  return readCertificateFiles(resolve(cwd, cert), resolve(cwd, key));
}

const LIMITS = {
  maxHeaderSize: HTTP_HEAD_BYTES_MAX,
  headersTimeout: HTTP_REQUEST_MS,
  requestTimeout: 6 * HTTP_REQUEST_MS,
};

export class BoardServer {
  private readonly servers: Server[] = [];
  /** Where browsers may find the page, as `http://127.0.0.1:9688`. */
  private readonly origins: string[] = [];

  constructor(private readonly options: BoardServerOptions) {}

  /**
   * Adds a listener on the first free one of `ports`, and returns its origin, such as
   * `http://127.0.0.1:9688`. Throws `usage`, with `advice` as the hint, if it can't listen.
   */
  async listen(
    { host, ports, advice }: BoardListenOptions,
    tls: TlsCertAndKey | null = null,
  ): Promise<string> {
    const handle = (request: IncomingMessage, response: ServerResponse): void => {
      this.handle(request, response).catch((error: unknown) => fail(response, error));
    };
    const server =
      tls === null ? createServer(LIMITS, handle) : createTlsServer({ ...LIMITS, ...tls }, handle);
    server.maxConnections = BOARD_CONNECTIONS_MAX;
    const port = await listenAtFirst(server, { host, ports, advice });
    this.servers.push(server);
    const name = isIPv6(host) ? `[${host}]` : host;
    const origin = `${tls === null ? 'http' : 'https'}://${name}:${port}`;
    this.origins.push(origin);
    return origin;
  }

  /** Replaces the TLS certificate for new connections, without closing open ones. */
  renew(tls: TlsCertAndKey): void {
    for (const server of this.servers)
      if (server instanceof TlsServer) server.setSecureContext(tls);
  }

  async close(): Promise<void> {
    const closing = this.servers.map(
      (server) =>
        new Promise<void>((resolve) => {
          server.close(() => resolve());
          server.closeAllConnections();
        }),
    );
    await Promise.all(closing);
  }

  private async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    setSecurityHeaders(response);
    const { siteAt, hasOtherNames = false } = this.options;
    const url = new URL(request.url ?? '/', 'http://board');
    const isOwn = isSameOriginRequest(request, hasOtherNames ? null : this.origins);
    if (!isOwn) return sendText(response, 403, 'This address doesn’t belong to a board.');
    const site = await siteAt(url.pathname);
    // The same response as without a session, so that strangers can't learn what an anchor hosts.
    if (site === null) return sendText(response, 401, SIGNED_OUT);
    const name = url.pathname.slice(site.path.length);
    const key = url.searchParams.get('key');
    if (name === '' && key !== null) return signInBrowser(response, site, key, url.searchParams);
    const session = site.signIn.sessionFor(request);
    const isAdmitted = session !== null && (await isStillAdmitted(session));
    if (!name.startsWith('api/')) return this.sendFile(request, response, name, isAdmitted);
    if (!isAdmitted) {
      const hint = 'run wn board again, and open the address that it prints';
      const refusal = new WnError('denied', 'this browser isn’t signed in', { hint });
      return sendFailure(response, 401, refusal);
    }
    if (name === 'api/events') return this.streamEvents(session, request, response);
    const method = request.method ?? '';
    const body = method === 'POST' ? await readJson(request) : null;
    const result = await handleApiRequest(session, method, name.slice('api/'.length), {
      query: url.searchParams,
      body,
    });
    sendJson(request, response, result);
  }

  private sendFile(
    { method, headers }: IncomingMessage,
    response: ServerResponse,
    name: string,
    isSignedIn: boolean,
  ): void {
    if (method !== 'GET' && method !== 'HEAD')
      return sendText(response, 405, 'Only GET works here.');
    if (!isSignedIn) return sendText(response, 401, SIGNED_OUT);
    const file = loadStaticAsset(name);
    if (file === null) return sendText(response, 404, 'The board has no such file.');
    response.setHeader('etag', file.etag);
    response.setHeader('cache-control', 'no-cache');
    if (headers['if-none-match'] === file.etag) {
      response.writeHead(304).end();
      return;
    }
    const isGzipped = acceptsGzip(headers);
    response.writeHead(200, {
      'content-type': file.type,
      ...(isGzipped && { 'content-encoding': 'gzip' }),
    });
    response.end(method === 'HEAD' ? undefined : isGzipped ? file.gzipped : file.bytes);
  }

  private streamEvents(
    session: BoardSession,
    request: IncomingMessage,
    response: ServerResponse,
  ): void {
    const { clock } = this.options;
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
    response.write(': hello\n\n');
    const check = async (): Promise<void> => {
      if (!(await isStillAdmitted(session))) response.end();
    };
    const stop = session.news.listen((news) => {
      response.write(`data: ${JSON.stringify(news)}\n\n`);
      if ('people' in news) void check();
    });
    // The heartbeat reveals a dead connection. It also checks the rights, which can expire.
    const stopHeartbeat = every(clock, HEARTBEAT_MS, () => {
      response.write(': still here\n\n');
      void check();
    });
    request.on('close', () => {
      stop();
      stopHeartbeat();
    });
  }
}

/**
 * Exchanges a sign-in key for a session cookie. Uses a `Refresh` header, not a redirect: if the
 * user came by another site's link, the browser wouldn't send the new cookie after a redirect.
 */
async function signInBrowser(
  response: ServerResponse,
  { path, signIn }: WorkspaceSite,
  key: string,
  query: URLSearchParams,
): Promise<void> {
  const cookie = await signIn.redeem(key);
  if (cookie === null) return sendText(response, 401, SIGNED_OUT);
  response.setHeader(
    'set-cookie',
    response.socket instanceof TLSSocket ? `${cookie}; Secure` : cookie,
  );
  query.delete('key');
  response.setHeader('refresh', `0; url=${path}?${query.toString()}`);
  sendText(response, 200, 'Opening the board …');
}

/** Reads the newest commits first, so that a revocation counts at once. */
async function isStillAdmitted(session: BoardSession): Promise<boolean> {
  await session.live.poll();
  return session.isAdmitted();
}

async function listenAtFirst(
  server: Server,
  { host, ports: [port = 0, ...others], advice }: BoardListenOptions,
): Promise<number> {
  const listening = listenAt(server, { host, port }, advice);
  const taken = await (others.length === 0 ? listening : listening.catch(() => null));
  return taken === null ? listenAtFirst(server, { host, ports: others, advice }) : taken.port;
}

const SIGNED_OUT =
  'This browser isn’t signed in. Run wn board again, and open the address that it prints.';

function sendText(response: ServerResponse, status: number, text: string): void {
  send(response, status, 'text/plain; charset=utf-8', `${text}\n`);
}

/** Sends a response that no browser may cache. */
function send(
  response: ServerResponse,
  status: number,
  type: string,
  body: string | Buffer,
  headers: OutgoingHttpHeaders = {},
): void {
  response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store', ...headers });
  response.end(body);
}

const STATUS: Partial<Record<ErrorCode, number>> = {
  usage: 400,
  invalid: 400,
  too_large: 413,
  denied: 403,
  not_found: 404,
  conflict: 409,
  exists: 409,
  fenced: 409,
  busy: 503,
  no_quorum: 503,
  unreachable: 503,
};

function fail(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const failure = toWnError(error);
  sendFailure(response, STATUS[failure.code] ?? 500, failure);
}

function sendFailure(response: ServerResponse, status: number, failure: WnError): void {
  const { error } = jsonDocumentOf({ failure, exit: failure.exit });
  send(response, status, 'application/json', encodeJson({ error }));
}

function acceptsGzip({ 'accept-encoding': encodings = '' }: IncomingHttpHeaders): boolean {
  return String(encodings).includes('gzip');
}

/** Below this size, compressing takes longer than it saves. */
const GZIP_BYTES_MIN = 2_048;

function sendJson({ headers }: IncomingMessage, response: ServerResponse, value: unknown): void {
  const plain = Buffer.from(encodeJson(value));
  const isGzipped = acceptsGzip(headers) && plain.byteLength >= GZIP_BYTES_MIN;
  const body = isGzipped ? gzipSync(plain, { level: 1 }) : plain;
  const encoding = isGzipped ? { 'content-encoding': 'gzip' } : {};
  send(response, 200, 'application/json', body, encoding);
}

/**
 * Reads a JSON body. Requires the JSON content type, which a form on another site can't send
 * (CSRF). Throws `invalid` or `too_large`.
 */
async function readJson(request: IncomingMessage): Promise<unknown> {
  if (!/^application\/json\b/.test(request.headers['content-type'] ?? '')) {
    throw new WnError('invalid', 'the request isn’t JSON', { hint: 'nothing was changed' });
  }
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of request as AsyncIterable<Buffer>) {
    bytes += part.byteLength;
    if (bytes > BOARD_BODY_BYTES_MAX) {
      throw new WnError('too_large', 'that is more text than the board can save', {
        hint: 'nothing was changed; edit the file in the workspace’s folder',
      });
    }
    parts.push(part);
  }
  try {
    return JSON.parse(Buffer.concat(parts).toString('utf8'));
  } catch {
    throw new WnError('invalid', 'the request isn’t JSON', { hint: 'nothing was changed' });
  }
}
