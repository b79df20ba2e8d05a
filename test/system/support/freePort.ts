/** A loopback port for a server that must know its port before it starts. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';

/**
 * Nothing listens on the port. The server's side closes one connection first, which leaves the port
 * in TIME_WAIT. For a minute, Linux then gives it to no other test, nor to the next call. A server
 * that names the port still gets it, because servers set SO_REUSEADDR.
 */
export async function freePort(): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(connect(port, '127.0.0.1').resume(), 'close');
  await once(server.close(), 'close');
  return port;
}
