/**
 * Dials and accepts TCP sockets for secure channels. If `ssh2` made the sockets, it would leave
 * Nagle's algorithm on (330 ms to connect instead of 8), and accept any number of connections.
 */
import { createServer, type Socket } from 'node:net';
import { WnError } from '../../core/errors.js';
import { CONNECT_MS } from '../../core/limits.js';
import type { SecureChannel } from '../../core/ports.js';
import { waitAtMost } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { connectToFirstReachable } from './happyEyeballs.js';
import { listenAt } from './listen.js';

/**
 * Connections that a listener accepts at a time: in total, per address, and not yet authenticated.
 */
const ACCEPTED_MAX = 128;
/** High, because forty agents on one machine may ask for a task at once. */
const ACCEPTED_PER_ADDRESS_MAX = 64;
const ACCEPTED_UNPROVEN_MAX = 64;

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** When to give up a connection attempt. */
export interface DialOptions {
  readonly connectMs?: number;
  readonly signal?: AbortSignal;
}

/** Like `connectTcp`, but turns every failure into an `unreachable` error for the user. */
export async function dialTcp(
  place: HostPort,
  dialOptions: DialOptions = {},
  hint?: string,
): Promise<Socket> {
  try {
    return await connectTcp(place, dialOptions);
  } catch (error) {
    throw noConnectionError(place, describeSocketError(error), hint);
  }
}

export function noConnectionError(
  { host, port }: HostPort,
  reason: string,
  hint = 'nothing was exchanged; does wn serve run there, and does a firewall let it through?',
): WnError {
  return new WnError('unreachable', `no connection to ${host}, port ${port}: ${reason}`, {
    hint,
    details: { reason: 'no_connection' },
  });
}

/** Connects, or rejects with the system's error, a timeout or an abort (see `reasonOf`). */
export async function connectTcp(
  place: HostPort,
  { connectMs = CONNECT_MS, signal }: DialOptions,
): Promise<Socket> {
  const late = AbortSignal.timeout(Math.max(0, Math.ceil(connectMs)));
  const socket = await connectToFirstReachable(
    place,
    signal === undefined ? late : AbortSignal.any([late, signal]),
  );
  destroyOnAbort(signal, socket);
  return socket;
}

/** Describes an error in a word or two. */
export function describeSocketError(error: unknown): string {
  if (!(error instanceof Error) || error.name === 'AbortError') return 'given up';
  if (error.name === 'TimeoutError') return 'no answer in time';
  return (error as NodeJS.ErrnoException).code ?? error.message;
}

/** Closes a connection once `signal` is aborted, whatever it is used for. */
export function destroyOnAbort(signal: AbortSignal | undefined, socket: Socket): void {
  if (signal === undefined) return;
  const end = (): void => void socket.destroy();
  if (signal.aborted) end();
  signal.addEventListener('abort', end);
  socket.once('close', () => signal.removeEventListener('abort', end));
}

export interface TcpConnectionLimits {
  readonly all: number;
  readonly perAddress: number;
  /** Callers that haven't proven their device. */
  readonly unproven: number;
}

export interface ListenOptions {
  readonly place: HostPort;
  /** Authenticates the caller's device and returns the channel. Rejects if that fails. */
  readonly secure: (socket: Socket) => Promise<SecureChannel>;
  /** Resolves when the caller has disconnected. */
  readonly serve: (channel: SecureChannel, from: string) => Promise<void>;
  /** Called if `serve` throws. */
  readonly failed: (error: unknown) => void;
  /** Called for each caller that was turned away before it had proven its device. */
  readonly refused?: (from: string, why: string) => void;
  /** Returns the connection limits. Called for each new connection, since they may change. */
  readonly bounds?: () => TcpConnectionLimits;
}

export interface Listener {
  /** The bound address, with the chosen port if port 0 was asked for. */
  readonly place: HostPort;
  /** Accepts no more callers, and gives those that are connected `drainMs` to finish. */
  close(drainMs: number): Promise<void>;
}

const BOUNDS: TcpConnectionLimits = {
  all: ACCEPTED_MAX,
  perAddress: ACCEPTED_PER_ADDRESS_MAX,
  unproven: ACCEPTED_UNPROVEN_MAX,
};

const SAME_ADDRESS = 'connections from one address';

/** Throws `usage` if it can't listen there. */
export async function listenTcp(options: ListenOptions): Promise<Listener> {
  const { place, secure, serve, failed, refused, bounds = () => BOUNDS } = options;
  const open = new Map<Socket, string>();
  const working = new Set<Promise<void>>();
  /** The oldest first. */
  const unproven = new Set<Socket>();

  const attend = async (socket: Socket, from: string): Promise<void> => {
    unproven.add(socket);
    let channel: SecureChannel;
    try {
      channel = await secure(socket);
    } catch (error) {
      // The caller failed to prove a device, hung up, or was dropped by `makeRoom`, which has
      // reported that.
      const why = error instanceof Error ? error.message : String(error);
      if (unproven.delete(socket)) refused?.(from, why);
      return;
    }
    unproven.delete(socket);
    await serve(channel, from).finally(() => channel.close());
  };

  const fullOf = (
    { all, perAddress, unproven: few }: TcpConnectionLimits,
    from: string,
  ): string | null => {
    const same = [...open.values()].filter((address) => address === from).length;
    if (same >= perAddress) return SAME_ADDRESS;
    if (open.size >= all) return 'connections';
    return unproven.size >= few ? 'connections that have not proven who they are' : null;
  };

  /**
   * Closes the oldest unauthenticated connections until a new one fits, since a few silent callers
   * could otherwise block all others. Returns the limit that is still reached, or null.
   */
  const makeRoom = (from: string): string | null => {
    for (;;) {
      const full = fullOf(bounds(), from);
      if (full === null) return null;
      const waiting = [...unproven].map((socket) => [socket, open.get(socket) ?? ''] as const);
      const whose = full === SAME_ADDRESS ? from : mostFrequent(waiting.map(([, at]) => at));
      const [oldest] = waiting.find(([, at]) => at === whose) ?? [];
      if (oldest === undefined) return full;
      unproven.delete(oldest);
      open.delete(oldest);
      oldest.destroy();
      refused?.(whose ?? '', `too many ${full}`);
    }
  };

  const server = createServer({ noDelay: true }, (socket) => {
    const from = socket.remoteAddress ?? '';
    socket.on('error', () => undefined);
    const full = makeRoom(from);
    if (full !== null) {
      refused?.(from, `too many ${full}`);
      socket.destroy();
      return;
    }
    open.set(socket, from);
    socket.once('close', () => open.delete(socket));
    const work = attend(socket, from).catch(failed);
    working.add(work);
    void work.then(() => working.delete(work));
  });
  return {
    place: await listenAt(server, place),
    async close(drainMs) {
      server.close();
      await waitAtMost(nodeClock, drainMs, Promise.all(working));
      for (const socket of open.keys()) socket.destroy();
    },
  };
}

function mostFrequent(words: readonly string[]): string | undefined {
  const counts = new Map<string, number>();
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a)[0]?.[0];
}
