/**
 * A proxy that forwards connections to a port and records every byte in both directions. Variants
 * that terminate TLS or a WebSocket record the content inside, as the operator of a relay could.
 */
import { once } from 'node:events';
import { createServer as createHttps } from 'node:https';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createServer as createTls } from 'node:tls';
import { createWebSocketStream, WebSocket, WebSocketServer } from 'ws';
import type { Certificate } from '../../support/authority.js';

export interface Wiretap {
  readonly port: number;
  /** All recorded bytes, separately for each direction of each connection. */
  recorded(): readonly Buffer[];
  /** Resolves when this many more bytes have passed, in either direction. */
  passed(bytes: number): Promise<void>;
  close(): void;
}

/** Plain TCP. */
export function wiretap(port: number): Promise<Wiretap> {
  return tapped((take) => createServer({ noDelay: true }, take), plainTo(port));
}

/** Terminates TLS and forwards the content unencrypted. */
export function tlsWiretap(port: number, certificate: Certificate): Promise<Wiretap> {
  return tapped((take) => createTls({ ...certificate }, take), plainTo(port));
}

/** Terminates a WebSocket over TLS, and forwards to another WebSocket without TLS. */
export function webSocketWiretap(port: number, certificate: Certificate): Promise<Wiretap> {
  const near = (take: (line: Duplex) => void): Server => {
    const server = createHttps({ ...certificate });
    const sockets = new WebSocketServer({ server, path: '/wn' });
    sockets.on('connection', (socket) => take(createWebSocketStream(socket)));
    return server;
  };
  return tapped(near, () =>
    createWebSocketStream(new WebSocket(`ws://127.0.0.1:${port}/wn`, { perMessageDeflate: false })),
  );
}

const plainTo = (port: number) => (): Socket => connect({ port, host: '127.0.0.1', noDelay: true });

async function tapped(
  listen: (take: (line: Duplex) => void) => Server,
  onwards: () => Duplex,
): Promise<Wiretap> {
  const streams: Buffer[][] = [];
  const lines = new Set<Duplex>();
  let total = 0;
  let awaited: { readonly total: number; readonly resolve: () => void } | null = null;
  const server = listen((near) => {
    const far = onwards();
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      const stream: Buffer[] = [];
      streams.push(stream);
      lines.add(from);
      from.on('data', (bytes: Buffer) => {
        stream.push(bytes);
        to.write(bytes);
        total += bytes.byteLength;
        if (awaited !== null && total >= awaited.total) awaited.resolve();
      });
      from.on('end', () => to.end());
      from.on('error', () => to.destroy());
      from.on('close', () => lines.delete(from));
    }
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    recorded: () => streams.map((stream) => Buffer.concat(stream)),
    passed: (bytes) => new Promise((resolve) => (awaited = { total: total + bytes, resolve })),
    close() {
      server.close();
      for (const line of lines) line.destroy();
    },
  };
}
