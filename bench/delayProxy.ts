/** Forwards loopback ports with a delay, as a long link without loss would. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true };

export class DelayProxy {
  /** May change while connections are open. */
  roundTripMs = 0;
  /** All bytes that it has passed on, in both directions. */
  bytes = 0;
  private readonly servers: Server[] = [];

  /** Returns the port that leads to `port`. */
  async forward(port: number): Promise<number> {
    const server = createServer(SOCKET_OPTIONS, (caller) => {
      // TCP's handshake takes a round trip before the first byte leaves.
      const openMs = performance.now() + this.roundTripMs;
      const callee = connect({ ...SOCKET_OPTIONS, host: '127.0.0.1', port });
      this.pass(caller, callee, openMs);
      this.pass(callee, caller, openMs + this.roundTripMs / 2);
    }).listen(0, '127.0.0.1');
    this.servers.push(server);
    await once(server, 'listening');
    return (server.address() as AddressInfo).port;
  }

  close(): void {
    for (const server of this.servers) server.close();
  }

  private pass(from: Socket, to: Socket, openMs: number): void {
    let last = Promise.resolve();
    const later = (action: () => void): void => {
      const dueMs = Math.max(performance.now(), openMs) + this.roundTripMs / 2;
      last = last.then(async () => {
        if (dueMs > performance.now()) await sleep(dueMs - performance.now());
        action();
      });
    };
    from.on('data', (bytes: Buffer) => {
      this.bytes += bytes.byteLength;
      later(() => to.write(bytes));
    });
    from.on('end', () => later(() => to.end()));
    from.on('error', () => later(() => to.destroy()));
  }
}
