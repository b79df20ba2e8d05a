/**
 * The relay's sockets: passes arriving data to a hub and carries out its effects, over plain TCP,
 * in TLS or in WebSockets. Knows nothing of the protocol. Within a pipe, it moves a bounded number
 * of bytes at a time.
 */
import { createServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket, type SecureContext } from 'node:tls';
import { MAILBOX_ITEM_BYTES_MAX, SYNC_CLOSE_MS } from '../../core/limits.js';
import { waitAtMost } from '../../core/retry.js';
import type { MailAnswer, MailRequest } from '../../sync/relay/boxes.js';
import type {
  ConnectionId,
  HubEffect,
  HubEvent,
  RelayLogEntry,
} from '../../sync/relay/connection.js';
import { listenAt } from '../net/listen.js';
import { nodeClock } from '../clock.js';
import { PipeCopier } from './pipes.js';
import type { HostPort, Listener } from '../net/tcp.js';
import { tlsExporterSecret } from '../net/tls.js';
import { WebSocketAcceptor } from './webSocket.js';
import type { RelayHub } from '../../sync/relay/hub.js';

export interface RelayOptions {
  readonly place: HostPort;
  readonly hub: Pick<RelayHub, 'handle'>;
  /** Carries out a request on the mailbox with the id `box`. */
  readonly mail: (box: string, request: MailRequest) => Promise<MailAnswer>;
  readonly log: (entry: RelayLogEntry) => void;
  /** Called for each connection, since certificates are renewed. Without it, plain TCP. */
  readonly tls?: () => SecureContext | null;
}

const TICK_MS = 1_000;
/** Room for two answers. The largest answer is an item of a mailbox. */
const UNREAD_BYTES_MAX = 2 * MAILBOX_ITEM_BYTES_MAX;

/**
 * Starts the relay's server. Its `close` lets open pipes finish for a while. Throws `usage` if it
 * can't listen at that address.
 */
export async function startRelay({ place, hub, mail, log, tls }: RelayOptions): Promise<Listener> {
  const open = new Map<ConnectionId, Duplex>();
  const pipes = new PipeCopier();
  let last: ConnectionId = 0;
  let emptied = (): void => undefined;

  const dispatch = (event: HubEvent): void => {
    for (const effect of hub.handle(event, performance.now())) perform(effect);
  };
  const perform = (effect: HubEffect): void => {
    if (effect.type === 'log') {
      log(effect.entry);
    } else if (effect.type === 'mail') {
      const { id } = effect;
      void mail(effect.box, effect.request).then((answer) =>
        dispatch({ type: 'mail', id, answer }),
      );
    } else if (effect.type === 'pipe') {
      const [a, b] = effect.ids.map((id) => open.get(id));
      if (a !== undefined && b !== undefined) pipes.join(a, b);
    } else {
      const stream = open.get(effect.id);
      if (effect.type === 'send') answer(stream, effect.bytes);
      else if (stream !== undefined) finish(stream);
    }
  };

  const entrance = new WebSocketAcceptor();

  const attend = (id: ConnectionId, stream: Duplex): void => {
    open.set(id, stream);
    stream.on('error', () => undefined);
    stream.once('end', () => {
      if (!pipes.has(stream)) stream.end();
    });
  };

  /**
   * Finds out a connection's protocol and reports it to the hub, unless the connection has closed.
   */
  const enter = async (id: ConnectionId, below: Socket): Promise<void> => {
    const from = below.remoteAddress ?? '';
    const entered = isHttp(await firstByte(below)) ? await entrance.take(below) : { stream: below };
    const { stream } = entered;
    if (stream === null) log({ event: 'refused', id, from, why: entered.why });
    if (stream === null || !open.has(id)) return;
    if (stream !== below) attend(id, stream);
    dispatch({
      type: 'secured',
      id,
      exporter: below instanceof TLSSocket ? tlsExporterSecret(below) : null,
    });
    stream.on('data', (bytes: Buffer) => {
      if (!pipes.has(stream)) dispatch({ type: 'bytes', id, bytes });
    });
    stream.resume();
  };

  const server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
    const id = ++last;
    const context = tls?.() ?? null;
    const below =
      context === null ? socket : new TLSSocket(socket, { isServer: true, secureContext: context });
    attend(id, below);
    for (const each of new Set([socket, below])) each.on('error', () => socket.destroy());
    socket.once('close', () => {
      const stream = open.get(id);
      open.delete(id);
      // Data in a pipe may still be on its way to the other end.
      if (stream !== undefined && !pipes.has(stream)) stream.destroy();
      dispatch({ type: 'closed', id });
      if (open.size === 0) emptied();
    });
    dispatch({ type: 'opened', id, address: socket.remoteAddress ?? '' });
    void enter(id, below);
  });
  const listening = await listenAt(server, place);
  const ticking = setInterval(() => dispatch({ type: 'tick' }), TICK_MS);
  return {
    place: listening,
    async close(drainMs) {
      server.close();
      clearInterval(ticking);
      dispatch({ type: 'drain' });
      const empty = new Promise<void>((resolve) => (emptied = resolve));
      if (open.size > 0) await waitAtMost(nodeClock, drainMs, empty);
      for (const stream of open.values()) stream.destroy();
    },
  };
}

/** Peeks at the first byte, which stays unread. Doesn't resolve if nothing comes. */
function firstByte(stream: Duplex): Promise<number> {
  return new Promise((resolve) => {
    stream.once('data', (bytes: Buffer) => {
      stream.pause();
      stream.unshift(bytes);
      resolve(bytes[0] ?? 0);
    });
  });
}

/** HTTP methods are upper case; neither TLS nor the relay's protocol begins with such a letter. */
const isHttp = (first: number): boolean => first >= 0x41 && first <= 0x5a;

/** Writes to a client, and disconnects it if it leaves too much unread, to bound the memory. */
function answer(stream: Duplex | undefined, bytes: Uint8Array): void {
  stream?.write(bytes);
  if (stream !== undefined && stream.writableLength > UNREAD_BYTES_MAX) stream.destroy();
}

/** Sends the rest and hangs up, but doesn't wait for a peer that doesn't read. */
function finish(stream: Duplex): void {
  stream.pause();
  stream.end(() => stream.destroy());
  const timer = setTimeout(() => stream.destroy(), SYNC_CLOSE_MS);
  stream.once('close', () => clearTimeout(timer));
}
