/** Serves the board: its page, JSON routes, and events. */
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
import { isIPv6, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { jsonDocumentOf, encodeJson } from '../app/workspace/outcome.js';
import { toWnError } from '../app/workspace/failure.js';
import type { BoardSession } from './cards/session.js';
import { WnError, type ErrorCode } from '../core/errors.js';
import { HTTP_REQUEST_MS } from '../core/limits.js';
import type { Clock } from '../core/ports.js';
import { ConnectionTable, type TableEntry } from '../node/net/connectionTable.js';
import { listenAt } from '../node/net/listen.js';
import { readCertificateFiles } from '../node/net/tls.js';
import { sendDownload } from './download.js';
import { streamServerSentEvents, streamToWebSocket } from './eventStreams.js';
import { isSameOriginRequest, setSecurityHeaders } from './guard.js';
import { loadStaticAsset, PUBLIC_ICONS, webAppManifest } from './pageFiles.js';
import { RequestBody } from './requestBody.js';
import { downloadOf, handleApiRequest } from './routes.js';
import type { BrowserSessions } from './signIn.js';
import { resolveTyped } from '../node/disk/nativePaths.js';
import { wn } from '../core/hints/commandLine.js';
import { printText, say } from '../core/phrase.js';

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
  return readCertificateFiles(resolveTyped(cwd, cert), resolveTyped(cwd, key));
}

const LIMITS = {
  // Browsers send the cookies of all programs on a host, whatever their ports are.
  maxHeaderSize: 256 * 1024,
  headersTimeout: HTTP_REQUEST_MS,
  // `RequestBody` limits that time.
  requestTimeout: 0,
};

export class BoardServer {
  private readonly servers: Server[] = [];
  /** Where browsers may find the page, as `http://127.0.0.1:9688`. */
  private readonly origins: string[] = [];
  /** An HTTP server doesn't close the connections that have become WebSockets. */
  private readonly upgraded = new Set<Duplex>();
  private readonly connections = new ConnectionTable();
  /** By `endpointsOf`, because with TLS a request has another socket than the listener got. */
  private readonly entries = new Map<string, TableEntry>();

  constructor(private readonly options: BoardServerOptions) {}

  /**
   * Adds a listener on the first free one of `ports`, and returns its origin, such as
   * `http://127.0.0.1:9688`. Throws `usage`, with `advice` as the hint, if it can't listen.
   */
  async listen(place: BoardListenOptions, tls: TlsCertAndKey | null = null): Promise<string> {
    const handle = (request: IncomingMessage, response: ServerResponse): void => {
      this.handle(request, response).catch((error: unknown) => fail(response, error));
    };
    const server =
      tls === null ? createServer(LIMITS, handle) : createTlsServer({ ...LIMITS, ...tls }, handle);
    server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      this.upgrade(request, socket, head).catch(() => socket.destroy());
    });
    server.on('connection', (socket: Socket) => this.accept(socket));
    const port = await listenAtFirst(server, place);
    this.servers.push(server);
    const name = isIPv6(place.host) ? `[${place.host}]` : place.host;
    // Browsers send the host as `URL` writes it: in lower case, and without the usual port.
    const { origin } = new URL(`${tls === null ? 'http' : 'https'}://${name}:${port}`);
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
    for (const socket of this.upgraded) socket.destroy();
    await Promise.all(closing);
  }

  private accept(socket: Socket): void {
    const key = endpointsOf(socket);
    const entry: TableEntry = { from: socket.remoteAddress ?? '', refuse: () => socket.destroy() };
    if (!this.connections.add(entry)) return;
    this.entries.set(key, entry);
    socket.once('close', () => {
      this.connections.remove(entry);
      if (this.entries.get(key) === entry) this.entries.delete(key);
    });
  }

  /** The session of a browser that is signed in. Its connection no longer counts as a stranger's. */
  private async admit(site: WorkspaceSite, request: IncomingMessage): Promise<BoardSession | null> {
    const entry = this.entries.get(endpointsOf(request.socket));
    const session = await admittedSession(site, request);
    if (entry !== undefined && session !== null) this.connections.admit(entry, session);
    return session;
  }

  private isOwn(request: IncomingMessage): boolean {
    return isSameOriginRequest(request, this.options.hasOtherNames === true ? null : this.origins);
  }

  private async upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    this.upgraded.add(socket);
    socket.on('error', () => socket.destroy()).on('close', () => this.upgraded.delete(socket));
    const { pathname } = new URL(request.url ?? '/', 'http://board');
    const site = this.isOwn(request) ? await this.options.siteAt(pathname) : null;
    const isEvents = site !== null && pathname === `${site.path}api/events`;
    const session = isEvents ? await this.admit(site, request) : null;
    if (session !== null) return streamToWebSocket(session, request, socket, head);
    socket.end('HTTP/1.1 401 Unauthorized\r\nconnection: close\r\n\r\n', () => socket.destroy());
  }

  private async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const sent = new RequestBody(request, this.options.clock);
    setSecurityHeaders(response);
    const url = new URL(request.url ?? '/', 'http://board');
    if (!this.isOwn(request))
      return sendText(response, 403, 'This address doesn’t belong to a board.');
    const icon = PUBLIC_ICONS.find((file) => url.pathname.endsWith(`/${file}`));
    if (icon !== undefined) return this.sendFile(request, response, icon, true);
    const site = await this.options.siteAt(url.pathname);
    // The same response as without a session, so that strangers can't learn what an anchor hosts.
    if (site === null) return sendText(response, 401, SIGNED_OUT);
    const name = url.pathname.slice(site.path.length);
    if (name === '' && url.searchParams.has('key'))
      return signInBrowser(request, response, site, url.searchParams);
    const session = await this.admit(site, request);
    if (name === 'manifest.json' && session !== null)
      return sendJson(request, response, webAppManifest(session.repository.replica.config.name));
    if (!name.startsWith('api/')) return this.sendFile(request, response, name, session !== null);
    if (session === null) {
      const hint = say`run ${wn('board')} again, and open the address that it prints`;
      const refusal = new WnError('denied', 'this browser isn’t signed in', { hint });
      return sendFailure(response, 401, refusal);
    }
    if (name === 'api/events') return streamServerSentEvents(session, response);
    const method = request.method ?? '';
    if (name === 'api/sign-out' && method === 'POST') {
      await session.onSignOut?.();
      response.setHeader('set-cookie', site.signIn.signOut(request));
      return sendJson(request, response, {});
    }
    const [, file] = /^api\/files\/(\w+)$/.exec(name) ?? [];
    if (file !== undefined && method === 'GET')
      return sendDownload(request, response, await downloadOf(session, file));
    const isUpload = method === 'POST' && /^api\/cards\/[^/]+\/files$/.test(name);
    const body = method === 'POST' && !isUpload ? await sent.json() : null;
    const result = await handleApiRequest(session, method, name.slice('api/'.length), {
      query: url.searchParams,
      body,
      ...(isUpload && { content: sent.file() }),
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
    if (headers['if-none-match'] === file.etag) return void response.writeHead(304).end();
    const isGzipped = acceptsGzip(headers);
    response.writeHead(200, {
      'content-type': file.type,
      ...(isGzipped && { 'content-encoding': 'gzip' }),
    });
    response.end(method === 'HEAD' ? undefined : isGzipped ? file.gzipped : file.bytes);
  }
}

/**
 * Exchanges a sign-in key for a session cookie. A browser that is signed in may open a used key
 * again. Uses a `Refresh` header, not a redirect, which a link preview would follow.
 */
async function signInBrowser(
  request: IncomingMessage,
  response: ServerResponse,
  site: WorkspaceSite,
  query: URLSearchParams,
): Promise<void> {
  const cookie = site.signIn.offerCookie(query.get('key') ?? '');
  if (cookie !== null) {
    const isEncrypted = response.socket instanceof TLSSocket;
    response.setHeader('set-cookie', isEncrypted ? `${cookie}; Secure` : cookie);
  } else if ((await admittedSession(site, request)) === null) {
    return sendText(response, 401, SIGNED_OUT);
  }
  query.delete('key');
  response.setHeader('refresh', `0; url=${site.path}?${query.toString()}`);
  sendText(response, 200, 'Opening the board …');
}

function endpointsOf({ localPort, remoteAddress, remotePort }: Socket): string {
  return `${localPort} ${remoteAddress} ${remotePort}`;
}

async function admittedSession(
  { signIn }: WorkspaceSite,
  request: IncomingMessage,
): Promise<BoardSession | null> {
  const session = await signIn.sessionFor(request);
  return session !== null && (await session.isStillAdmitted()) ? session : null;
}

async function listenAtFirst(
  server: Server,
  { host, ports: [port = 0, ...others], advice }: BoardListenOptions,
): Promise<number> {
  const listening = listenAt(server, { host, port }, advice);
  const taken = await (others.length === 0 ? listening : listening.catch(() => null));
  return taken === null ? listenAtFirst(server, { host, ports: others, advice }) : taken.port;
}

const SIGNED_OUT = printText(
  say`This browser isn’t signed in. Run ${wn('board')} again, and open the address that it prints.`,
);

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
  secret: 403,
  not_found: 404,
  conflict: 409,
  exists: 409,
  fenced: 409,
  busy: 503,
  no_quorum: 503,
  unknown_outcome: 503,
  unreachable: 503,
};

function fail(response: ServerResponse, error: unknown): void {
  if (response.headersSent) return void response.destroy();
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
