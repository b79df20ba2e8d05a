/** Starts a server at a given host and port. */
import type { AddressInfo, ListenOptions, Server } from 'node:net';
import { WnError, safeAndNext } from '../../core/errors.js';
import type { HostPort } from './tcp.js';

/** The wildcard host, with which a server listens on all addresses of this machine. */
export const ALL_INTERFACES_HOST = '::';

export { isIPv6 as isIpv6 } from 'node:net';

/** True for the addresses of home and office networks (RFC 1918). */
export function isPrivateIpv4(host: string): boolean {
  return /^(10\.\d+|192\.168|172\.(1[6-9]|2\d|3[01]))\.\d+\.\d+$/.test(host);
}

export const LISTEN_FAILED_HINT = 'give an address of this machine and a free port';

/** With Node's 511, the system would drop some of the calls that come at once, for a second or more. */
const BACKLOG = 4_096;

const WHY: Readonly<Record<string, string>> = {
  EACCES: 'ports below 1024 are for administrators (EACCES)',
  EADDRINUSE: 'another program uses that port (EADDRINUSE)',
  ENOTFOUND: 'this machine doesn’t know that name (ENOTFOUND)',
  EADDRNOTAVAIL: 'this machine doesn’t have that address (EADDRNOTAVAIL)',
};

/**
 * Returns the bound address, with the chosen port if port 0 was asked for. Throws `usage` if it
 * can't listen there, with `advice` on how to name another address.
 */
export async function listenAt(
  server: Server,
  { host, port }: HostPort,
  advice = `${LISTEN_FAILED_HINT}: --listen HOST:PORT`,
): Promise<HostPort> {
  // Without a host, Node.js uses IPv4 alone on a machine that has no IPv6.
  const options = { port, backlog: BACKLOG, ...(host !== ALL_INTERFACES_HOST && { host }) };
  const cause = await tryToListen(server, options);
  if (cause !== null) {
    const { code = 'failed' } = cause;
    const where = `${host}${port === 0 ? '' : `, port ${port}`}`;
    const hint = safeAndNext('nothing is served', advice);
    throw new WnError('usage', `can’t listen on ${where}: ${WHY[code] ?? code}`, { hint, cause });
  }
  const { address, port: taken } = server.address() as AddressInfo;
  return { host: address, port: taken };
}

/** Resolves to the system's error, or to null once the server listens. */
export function tryToListen(
  server: Server,
  at: ListenOptions,
): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => server.once('error', resolve).listen(at, () => resolve(null)));
}
