/**
 * Connects to the address of a host that answers first ("happy eyeballs", RFC 8305). Many hosts
 * have an IPv6 address that is slow or leads nowhere. Node.js tries addresses one by one. A quarter
 * of a second later it ends each attempt, even one that would have succeeded.
 */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import type { HostPort } from './tcp.js';
import { WnError } from '../../core/errors.js';
import { firstConnection } from '../../core/firstConnection.js';
import { nodeClock } from '../clock.js';

/** After this time, the next address is tried as well. */
const NEXT_ATTEMPT_MS = 250;

export interface HostConnector {
  /** The host's addresses of a family. Rejects if it has none. */
  readonly lookup: (host: string, family: 4 | 6) => Promise<readonly string[]>;
  readonly connect: (address: string, port: number) => Socket;
}

const REAL: HostConnector = {
  async lookup(host, family) {
    const found = await lookup(host, { family, all: true });
    return found.map(({ address }) => address);
  },
  connect: (host, port) => connect({ host, port, noDelay: true }),
};

/** Rejects with the first failure once all addresses have failed, or when `signal` is aborted. */
export function connectToFirstReachable(
  { host, port }: HostPort,
  signal: AbortSignal,
  connector = REAL,
): Promise<Socket> {
  const connectTo = async (address: string, unwanted: AbortSignal): Promise<Socket> => {
    const socket = connector.connect(address, port).on('error', () => undefined);
    unwanted.addEventListener('abort', () => socket.destroy());
    await once(socket, 'connect', { signal: unwanted });
    return socket;
  };
  if (isIP(host) !== 0) return firstSocket([host], connectTo, signal);
  // Both look-ups begin at once. Their errors wait until the family has its turn.
  const families = ([6, 4] as const).map((family) => connector.lookup(host, family));
  void Promise.allSettled(families);
  const connectToFamily = async (
    found: Promise<readonly string[]>,
    unwanted: AbortSignal,
  ): Promise<Socket> => {
    const givenUp = once(unwanted, 'abort').then(() => []);
    return firstSocket(await Promise.race([found, givenUp]), connectTo, unwanted);
  };
  return firstSocket(families, connectToFamily, signal);
}

/** Rejects with the system's own error, which callers describe for the user. */
async function firstSocket<Place>(
  places: readonly Place[],
  connectTo: (place: Place, unwanted: AbortSignal) => Promise<Socket>,
  signal: AbortSignal,
): Promise<Socket> {
  const attempts = places.map((place, at) => ({
    delayMs: at * NEXT_ATTEMPT_MS,
    dial: (unwanted: AbortSignal) =>
      connectTo(place, unwanted).catch((cause: unknown) => {
        throw new WnError('unreachable', 'no connection', { cause });
      }),
  }));
  const first = await firstConnection(nodeClock, attempts, (late) => late.destroy(), signal);
  if ('connection' in first) return first.connection;
  signal.throwIfAborted();
  const causes = first.failures.map(({ error }) => error.cause as NodeJS.ErrnoException);
  // Many hosts lack one family, and that failed look-up says nothing about the other family's port.
  const ofAnAddress = causes.find(({ syscall }) => syscall !== 'getaddrinfo');
  throw ofAnAddress ?? causes[0] ?? new Error('it has no address');
}
