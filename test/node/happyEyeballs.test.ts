/** Hosts with several addresses, some of them slow or unreachable. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, Socket, type AddressInfo, type Server } from 'node:net';
import { connectToFirstReachable, type HostConnector } from '../../src/node/net/happyEyeballs.js';

const HOST = 'host.test';

describe('a connection to a host', () => {
  let server: Server;
  let port: number;
  const dialled: string[] = [];
  const sockets: Socket[] = [];

  before(async () => {
    server = createServer((socket) => socket.end()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  after(() => server.close());
  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
    dialled.length = 0;
  });

  /**
   * `silent`: never answers; `refused`: nobody listens; `slow`: slower than the next one's turn.
   */
  function network(
    ipv6: readonly string[] | Error,
    ipv4: readonly string[] | Error,
  ): HostConnector {
    return {
      async lookup(_host, family) {
        const found = family === 6 ? ipv6 : ipv4;
        if (found instanceof Error) throw found;
        return found;
      },
      connect(address) {
        dialled.push(address);
        const socket = new Socket();
        sockets.push(socket);
        if (address === 'refused') setImmediate(() => socket.destroy(new Error('ECONNREFUSED')));
        if (address === 'slow') setTimeout(() => socket.connect(port, '127.0.0.1'), 350);
        if (address !== 'good') return socket;
        return connect(port, '127.0.0.1');
      },
    };
  }

  const reach = (way: HostConnector, signal = new AbortController().signal) =>
    connectToFirstReachable({ host: HOST, port }, signal, way);

  for (const [what, ipv6, ipv4, tried] of [
    ['IPv6 leads nowhere', ['silent'], ['good'], ['silent', 'good']],
    ['IPv6 is refused', ['refused', 'refused'], ['good'], ['refused', 'refused', 'good']],
    ['there is no IPv6', new Error('ENODATA'), ['good'], ['good']],
    ['there is only IPv6', ['good'], new Error('ENODATA'), ['good']],
    ['the slow way is the only one', ['slow'], ['refused'], ['slow', 'refused']],
  ] as const) {
    it(`comes about where ${what}`, async () => {
      (await reach(network(ipv6, ipv4))).destroy();
      assert.deepEqual(dialled, tried);
      assert.ok(sockets.filter(({ destroyed }) => !destroyed).length <= 1, 'the others are let go');
    });
  }

  it('fails with the first reason once all have failed', async () => {
    await assert.rejects(reach(network(['refused'], ['refused'])), /ECONNREFUSED/);
    await assert.rejects(reach(network(new Error('ENOTFOUND'), new Error('later'))), /ENOTFOUND/);
  });

  it('reports the closed port of a host that has no IPv6 address', async () => {
    const noAddress = Object.assign(new Error('ENOTFOUND'), { syscall: 'getaddrinfo' });
    await assert.rejects(reach(network(noAddress, ['refused'])), /ECONNREFUSED/);
  });

  it('is given up when nobody wants it any more', async () => {
    const leaving = new AbortController();
    const reached = reach(network(['silent'], ['silent']), leaving.signal);
    leaving.abort(new Error('enough'));
    await assert.rejects(reached, /enough/);
    assert.ok(sockets.every(({ destroyed }) => destroyed));
  });
});
