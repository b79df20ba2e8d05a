/**
 * Connects through an HTTP proxy if the environment names one. CONNECT (RFC 9110, 9.3.6) makes a
 * pipe to the target. SOCKS isn't supported, nor any login but a name and a password.
 */
import { request, STATUS_CODES } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { tryOr, WnError, safeAndNext } from '../../core/errors.js';
import { firstConnection } from '../../core/firstConnection.js';
import { CONNECT_MS, HTTP_HEAD_BYTES_MAX } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import { nodeClock } from '../clock.js';
import { proxyUrlFor } from './proxyChoice.js';
import {
  connectTcp,
  dialTcp,
  describeSocketError,
  type DialOptions,
  type HostPort,
} from './tcp.js';
import { dialTls } from './tls.js';
import { startAnswerTimer } from './answerTimer.js';

/** If a direct connection takes longer than this, we also try the proxy. */
const DIRECT_MS = 1_000;

/** A proxy from the settings of another program, which replaces that of the environment. */
export interface ProxySetting {
  /** Empty for a direct connection. */
  readonly url: string;
  /** The setting's name, for hints. */
  readonly setting: string;
}

/**
 * A connection to a relay or a web server, directly or through a proxy: the one for https if the
 * connection is `encrypted`, else the one for http. Throws `unreachable`.
 */
export async function dialViaProxyIfSet(
  place: HostPort,
  encrypted: boolean,
  dialOptions: DialOptions = {},
  preferred?: ProxySetting,
): Promise<Socket> {
  const named = proxyUrlFor(place, encrypted, dialOptions.env ?? process.env, preferred?.url);
  return named === null
    ? dialTcp(place, dialOptions, SERVER_HINT)
    : connectThrough(named, place, dialOptions, preferred?.setting);
}

/** A proxy has answered, but made no tunnel. Many allow tunnels only to port 443. */
export class TunnelRefusedError extends WnError {
  constructor(
    readonly proxy: URL,
    { message, hint, details }: WnError,
  ) {
    super('unreachable', message, { hint: hint ?? '', details });
  }
}

/**
 * A connection to a device or an anchor. Proxies are made for the web: many let nobody through to
 * other ports, or back into their own network. So a proxy is used only if the direct connection
 * fails, or isn't there after a while. Throws `unreachable`.
 */
export async function dialDirectOrViaProxy(
  place: HostPort,
  dialOptions: DialOptions = {},
): Promise<Socket> {
  const named = proxyUrlFor(place, true, dialOptions.env ?? process.env);
  if (named === null) return dialTcp(place, dialOptions);
  const attempts = [
    { delayMs: 0, dial: () => dialTcp(place, dialOptions) },
    { delayMs: DIRECT_MS, dial: () => connectThrough(named, place, dialOptions) },
  ];
  const first = await firstConnection<Socket, object>(nodeClock, attempts, (late) =>
    late.destroy(),
  );
  if ('connection' in first) return first.connection;
  const errors = first.failures.map(({ error }) => error);
  throw failed(errors.map(({ message }) => message).join('; '), errors.at(-1)?.wording.hint ?? '');
}

const SERVER_HINT = safeAndNext(
  'nothing was exchanged',
  'is the address right, and does a firewall let this machine through?',
);

/** Opens a tunnel to `place` through the proxy at the URL `named`. Throws `unreachable`. */
async function connectThrough(
  named: string,
  place: HostPort,
  dialOptions: DialOptions,
  setting?: string,
): Promise<Socket> {
  const proxy = proxyAt(named, place, setting);
  const target = authorityOf(place);
  let tunnel: Socket | undefined;
  try {
    tunnel = await connectToProxy(proxy, dialOptions);
    return await askProxy(tunnel, proxy, target, dialOptions);
  } catch (error) {
    const failure = failed(
      `no connection to ${target} through the proxy ${proxy.host}: ${describeSocketError(error)}`,
      withoutProxy(
        place,
        safeAndNext('nothing was exchanged', `check ${setting ?? 'HTTPS_PROXY and HTTP_PROXY'}`),
      ),
    );
    const isLoginRefused = describeSocketError(error).includes(' 407 ');
    throw tunnel === undefined || isLoginRefused ? failure : new TunnelRefusedError(proxy, failure);
  }
}

function proxyAt(named: string, place: HostPort, setting?: string): URL {
  if (!URL.canParse(named)) {
    throw failed(
      `${setting ?? 'the environment'} names a proxy with an invalid address`,
      `as in ${setting === undefined ? 'HTTPS_PROXY=' : ''}http://user:password@host:port; special characters as %40`,
    );
  }
  const proxy = new URL(named);
  if (proxy.protocol === 'http:' || proxy.protocol === 'https:') return proxy;
  const kind = proxy.protocol.slice(0, -1);
  throw failed(
    `wn doesn’t support this kind of proxy: ${kind} at ${proxy.host}`,
    withoutProxy(place, `name an HTTP proxy in ${setting ?? 'HTTPS_PROXY'}`),
  );
}

/** Rejects with plain errors, or with the `WnError` of TLS. */
export async function connectToProxy(proxy: URL, dialOptions: DialOptions = {}): Promise<Socket> {
  const { connectMs = CONNECT_MS } = dialOptions;
  const isTls = proxy.protocol === 'https:';
  const host = proxy.hostname.replace(/^\[|\]$/g, '');
  const port = proxy.port === '' ? (isTls ? 443 : 80) : Number(proxy.port);
  const dial = () => connectTcp({ host, port }, dialOptions);
  return isTls ? dialTls(dial, host, connectMs) : dial();
}

/** Sends CONNECT to the proxy and returns the tunnel. Rejects with plain errors, not `WnError`. */
function askProxy(
  tunnel: Socket,
  proxy: URL,
  target: string,
  { connectMs = CONNECT_MS }: DialOptions,
): Promise<Socket> {
  const asking = request({
    method: 'CONNECT',
    path: target,
    headers: { Host: target, ...proxyLoginHeader(proxy) },
    createConnection: () => tunnel,
    maxHeaderSize: HTTP_HEAD_BYTES_MAX,
  });
  const stopTimer = startAnswerTimer(connectMs, () =>
    tunnel.destroy(new Error('no answer in time')),
  );
  return new Promise<Socket>((resolve, reject) => {
    const fail = (why: string): void => reject(new Error(why));
    asking.once('connect', ({ statusCode = 0 }, _line, head) => {
      if (statusCode < 200 || statusCode > 299)
        return fail(`it answers ${statusCode} ${STATUS_CODES[statusCode] ?? ''}`.trimEnd());
      tunnel.setNoDelay(true);
      tunnel.on('error', () => undefined);
      if (head.byteLength > 0) tunnel.unshift(head);
      resolve(tunnel);
    });
    asking.once('response', () => fail('it does not speak CONNECT'));
    asking.once('error', reject);
    asking.end();
  })
    .catch((error: unknown) => {
      tunnel.destroy();
      throw error;
    })
    .finally(stopTimer);
}

/**
 * Returns the `Proxy-Authorization` header for the name and password in the proxy's URL, if any.
 */
export function proxyLoginHeader({ username, password }: URL): Readonly<Record<string, string>> {
  if (username === '' && password === '') return {};
  const plain = [username, password].map(unescapeUrlPart).join(':');
  return { 'Proxy-Authorization': `Basic ${Buffer.from(plain).toString('base64')}` };
}

/** Leaves a `%` that escapes nothing as it is. */
export function unescapeUrlPart(text: string): string {
  return tryOr(text, () => decodeURIComponent(text));
}

const bracketed = (host: string): string => (isIP(host) === 6 ? `[${host}]` : host);

const authorityOf = ({ host, port }: HostPort): string => `${bracketed(host)}:${port}`;

function withoutProxy({ host }: HostPort, besides: UserText): UserText {
  return say`${besides}; to go there without a proxy: NO_PROXY=${bracketed(host)}`;
}

function failed(message: string, hint: UserText): WnError {
  return new WnError('unreachable', message, { hint, details: { reason: 'no_connection' } });
}
