/**
 * Connects to the address of a host that answers first ("happy eyeballs", RFC 8305). Many hosts
 * have an IPv6 address that is slow or leads nowhere. Node.js tries addresses one by one. A quarter
 * of a second later it ends each attempt, even one that would have succeeded.
 */
import { lookup } from 'node:dns/promises';
import { connect, isIP, type Socket } from 'node:net';
import type { HostPort } from './tcp.js';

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
  return new Promise((resolve, reject) => {
    const untried: string[] = [];
    const trying = new Set<Socket>();
    const failures: Error[] = [];
    let lookups = 0;
    let timer: NodeJS.Timeout | undefined;
    let isOver = false;

    const end = (settle: () => void): void => {
      isOver = true;
      clearTimeout(timer);
      signal.removeEventListener('abort', giveUp);
      for (const socket of trying) socket.destroy();
      settle();
    };
    const giveUp = (): void => end(() => reject(signal.reason as Error));
    /** Call this when an attempt has failed, or has had its time. */
    const tryNext = (): void => {
      clearTimeout(timer);
      timer = undefined;
      const address = untried.shift();
      if (address !== undefined) {
        attempt(connector.connect(address, port));
        timer = setTimeout(tryNext, NEXT_ATTEMPT_MS);
      } else if (trying.size === 0 && lookups === 0) {
        end(() => reject(failures[0] ?? new Error('it has no address')));
      }
    };
    const attempt = (socket: Socket): void => {
      trying.add(socket);
      socket.once('error', (error) => {
        if (!trying.delete(socket) || isOver) return;
        failures.push(error);
        tryNext();
      });
      socket.once('connect', () => {
        trying.delete(socket);
        end(() => resolve(socket));
      });
    };
    const resolveFamily = async (family: 4 | 6): Promise<void> => {
      lookups += 1;
      const found = await connector.lookup(host, family).catch((error: unknown) => {
        failures.push(error as Error);
        return [];
      });
      lookups -= 1;
      if (isOver) return;
      untried.push(...found);
      // Otherwise the timer starts the next attempt.
      if (timer === undefined) tryNext();
    };

    if (signal.aborted) return giveUp();
    signal.addEventListener('abort', giveUp);
    if (isIP(host) === 0) {
      void resolveFamily(6);
      void resolveFamily(4);
    } else {
      untried.push(host);
      tryNext();
    }
  });
}
