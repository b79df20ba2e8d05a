/**
 * Dials and accepts TCP sockets for secure channels. If `ssh2` made the sockets, it would leave
 * Nagle's algorithm on (330 ms to connect instead of 8), and accept any number of connections.
 */
import { createServer, type Socket } from 'node:net';
import { WnError, safeAndNext } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { CONNECT_MS } from '../../core/limits.js';
import { whenAborted } from '../../core/listeners.js';
import type { Environment, SecureChannel } from '../../core/ports.js';
import type { UserText } from '../../core/phrase.js';
import { AcceptedCallers, type CallerHandlers } from './acceptedCallers.js';
import { connectToFirstReachable } from './happyEyeballs.js';
import { listenAt } from './listen.js';
import { startAnswerTimer } from './answerTimer.js';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** When to give up a connection attempt. */
export interface DialOptions {
  readonly connectMs?: number;
  readonly signal?: AbortSignal;
  /** The variables that name proxies. Default: the process's. */
  readonly env?: Environment | undefined;
}

/** Like `connectTcp`, but turns every failure into an `unreachable` error for the user. */
export async function dialTcp(
  place: HostPort,
  dialOptions: DialOptions = {},
  hint?: UserText,
): Promise<Socket> {
  try {
    return await connectTcp(place, dialOptions);
  } catch (error) {
    throw noConnectionError(place, describeSocketError(error), hint);
  }
}

const NO_NETWORK = /^ENET(UNREACH|DOWN)$/;
const NO_NETWORK_HINT = safeAndNext(
  'nothing was exchanged',
  'this machine isn’t connected to that network; try again when it is',
);

export function noConnectionError(
  { host, port }: HostPort,
  reason: string,
  hint: UserText = safeAndNext(
    'nothing was exchanged',
    `does ${commandName('serve')} or ${commandName('anchor')} run there, and does a firewall let it through?`,
  ),
): WnError {
  return new WnError('unreachable', `no connection to ${host}, port ${port}: ${reason}`, {
    hint: NO_NETWORK.test(reason) ? NO_NETWORK_HINT : hint,
    details: { reason: 'no_connection' },
  });
}

/** Connects, or rejects with the system's error, a timeout or an abort (see `reasonOf`). */
export async function connectTcp(
  place: HostPort,
  { connectMs = CONNECT_MS, signal }: DialOptions,
): Promise<Socket> {
  const late = new AbortController();
  const stopTimer = startAnswerTimer(Math.max(0, Math.ceil(connectMs)), () =>
    late.abort(new Error('no answer in time')),
  );
  const socket = await connectToFirstReachable(
    place,
    signal === undefined ? late.signal : AbortSignal.any([late.signal, signal]),
  ).finally(stopTimer);
  destroyOnAbort(signal, socket);
  return socket;
}

/** Describes an error in a word or two. */
export function describeSocketError(error: unknown): string {
  if (!(error instanceof Error) || error.name === 'AbortError') return 'given up';
  return (error as NodeJS.ErrnoException).code ?? error.message;
}

/** Closes a connection once `signal` is aborted, whatever it is used for. */
export function destroyOnAbort(signal: AbortSignal | undefined, socket: Socket): void {
  if (signal === undefined) return;
  const forget = whenAborted(signal, () => socket.destroy());
  socket.once('close', forget);
}

export interface ListenOptions extends CallerHandlers {
  readonly place: HostPort;
  /** Authenticates the caller's device and returns the channel. Rejects if that fails. */
  readonly secure: (socket: Socket) => Promise<SecureChannel>;
}

export interface Listener {
  /** The bound address, with the chosen port if port 0 was asked for. */
  readonly place: HostPort;
  /** Accepts no more callers, and gives those that are connected `drainMs` to finish. */
  close(drainMs: number): Promise<void>;
}

/** Throws `usage` if it can't listen there. */
export async function listenTcp(options: ListenOptions): Promise<Listener> {
  const callers = new AcceptedCallers(options, options.secure);
  const server = createServer({ noDelay: true }, (socket) =>
    callers.accept(socket, socket.remoteAddress ?? ''),
  );
  return {
    place: await listenAt(server, options.place),
    close(drainMs) {
      server.close();
      return callers.close(drainMs);
    },
  };
}
