/** The relay's one port: plain lines, WebSockets and refusals, with the same bounds for both. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { WebSocket } from 'ws';
import {
  MAILBOX_ITEM_BYTES_MAX,
  RELAY_MESSAGE_BYTES_MAX,
  RELAY_PENDING_PER_ADDRESS_MAX,
} from '../../src/core/limits.js';
import { dialRelay, RelaySocket } from '../../src/node/relay/relaySocket.js';
import { startRelay } from '../../src/node/relay/relayServer.js';
import type { Listener } from '../../src/node/net/tcp.js';
import type { MailRequest } from '../../src/sync/relay/boxes.js';
import {
  startRelayProtocol,
  joinPipe,
  registerAsListener,
  waitForIncomingCall,
  callListener,
  type GreetedConnection,
} from '../../src/sync/relay/client.js';
import type { RelayLogEntry } from '../../src/sync/relay/connection.js';
import { RelayHub } from '../../src/sync/relay/hub.js';
import { openMailbox } from '../../src/sync/relay/mailClient.js';
import { listenerName } from '../../src/sync/relay/proof.js';
import { RELAY_MAGIC } from '../../src/sync/relay/wire.js';
import { rejects } from '../conform/expect.js';
import { SimRng } from '../sim/random.js';
import { eventually } from '../support/anchor.js';
import { signer } from '../sync/relay/harness.js';

const HOST = '127.0.0.1';

describe("the relay's port", () => {
  let relay: Listener;
  let hub: RelayHub;
  let kept: Uint8Array | null;
  const log: RelayLogEntry[] = [];
  const sockets: (Socket | WebSocket | RelaySocket)[] = [];

  beforeEach(async () => {
    kept = null;
    log.length = 0;
    hub = new RelayHub(new SimRng(1));
    relay = await startRelay({
      place: { host: HOST, port: 0 },
      hub,
      mail: async (_box: string, request: MailRequest) => {
        if (request.type === 'put') kept = Buffer.from(request.bytes);
        return request.type === 'put'
          ? { type: 'stored', item: '00'.repeat(16) }
          : { type: 'item', bytes: kept };
      },
      log: (entry) => log.push(entry),
    });
  });
  afterEach(async () => {
    for (const socket of sockets.splice(0)) {
      if (socket instanceof WebSocket) socket.terminate();
      else if (socket instanceof RelaySocket) socket.close();
      else socket.destroy();
    }
    await relay.close(0);
  });

  async function greeted(webSocket: boolean): Promise<GreetedConnection<RelaySocket>> {
    const line = await dialRelay({ ...relay.place, tls: false, webSocket });
    sockets.push(line);
    return { connection: line, channel: await startRelayProtocol(line) };
  }

  async function call(first?: string | Uint8Array): Promise<Socket> {
    const socket = connect(relay.place.port, HOST);
    sockets.push(socket);
    socket.on('error', () => undefined);
    await once(socket, 'connect');
    if (first !== undefined) socket.write(first);
    return socket;
  }

  async function answer(request: string): Promise<string> {
    const socket = await call(request);
    const pieces: Buffer[] = [];
    socket.on('data', (bytes: Buffer) => pieces.push(bytes));
    await once(socket, 'close');
    return Buffer.concat(pieces).toString();
  }

  for (const [near, far] of [
    [true, true],
    [true, false],
    [false, true],
  ] as const) {
    const kind = (webSocket: boolean): string => (webSocket ? 'a WebSocket' : 'a plain line');
    it(`pipes from ${kind(near)} to ${kind(far)}, both ways, and the end too`, async () => {
      const [desk, lap] = [signer(1), signer(2)];
      const listener = await greeted(far);
      await registerAsListener(listener, desk);
      const caller = await greeted(near);
      const reached = callListener(caller, lap, listenerName(desk.publicKey));
      const answering = await greeted(far);
      await joinPipe(answering.connection, await waitForIncomingCall(listener.connection));
      await reached;
      const big = Buffer.alloc(4 * RELAY_MESSAGE_BYTES_MAX + 1, 7);
      for (const [from, to] of [
        [caller.connection, answering.connection],
        [answering.connection, caller.connection],
      ] as const) {
        from.send(big);
        assert.ok(big.equals(await to.read(big.byteLength)));
      }
      caller.connection.stream.end();
      await rejects(answering.connection.read(1), 'unreachable');
    });
  }

  it('takes and gives an item of the greatest size in a WebSocket', async () => {
    const mailbox = await openMailbox(await greeted(true), signer(3));
    const item = Buffer.alloc(MAILBOX_ITEM_BYTES_MAX, 9);
    await mailbox.put(item);
    assert.ok(item.equals((await mailbox.get('00'.repeat(16))) ?? new Uint8Array()));
  });

  it('hangs up on a message over the bound, and takes one at it', async () => {
    const url = `ws://${HOST}:${relay.place.port}/wn`;
    const [at, over] = [new WebSocket(url), new WebSocket(url)];
    sockets.push(at, over);
    for (const socket of [at, over]) socket.on('error', () => undefined);
    await Promise.all([once(at, 'open'), once(over, 'open')]);
    // The hub refuses anything else than its protocol, and says so: the message has arrived.
    const said = once(at, 'message');
    at.send(Buffer.alloc(RELAY_MESSAGE_BYTES_MAX));
    await said;
    const closed = once(over, 'close');
    over.send(Buffer.alloc(RELAY_MESSAGE_BYTES_MAX + 1));
    assert.deepEqual((await closed)[0], 1009);
  });

  it('hangs up on text', async () => {
    const socket = new WebSocket(`ws://${HOST}:${relay.place.port}/wn`);
    sockets.push(socket);
    await once(socket, 'open');
    const closed = once(socket, 'close');
    socket.send('wn-relay/1\n');
    assert.equal((await closed)[0], 1006, 'the relay closes without a handshake');
  });

  for (const [what, request, status] of [
    ['a page', 'GET / HTTP/1.1\r\nHost: relay\r\n\r\n', /^HTTP\/1\.1 404 /],
    ['the path without an upgrade', 'GET /wn HTTP/1.1\r\nHost: relay\r\n\r\n', /^HTTP\/1\.1 426 /],
    [
      'a WebSocket elsewhere',
      'GET /x HTTP/1.1\r\nHost: relay\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
      /^HTTP\/1\.1 404 /,
    ],
    [
      'another upgrade',
      'GET /wn HTTP/1.1\r\nHost: relay\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\n',
      /^HTTP\/1\.1 400 /,
    ],
    [
      'a posted body',
      'POST /wn HTTP/1.1\r\nHost: relay\r\nContent-Length: 5\r\n\r\nhello',
      /^HTTP\/1\.1 426 /,
    ],
    ['no HTTP', 'SSH-2.0-OpenSSH_9.6\r\n', /^HTTP\/1\.1 400 /],
    ['a huge head', `GET /wn HTTP/1.1\r\nX: ${'x'.repeat(9_000)}\r\n\r\n`, /^HTTP\/1\.1 400 /],
  ] as const) {
    it(`answers ${what} shortly, hangs up and logs it`, async () => {
      const said = await answer(request);
      assert.match(said, status);
      assert.ok(said.length < 200, said);
      assert.deepEqual(
        log.map(({ event }) => event),
        ['refused'],
      );
      await eventually('the connection is gone', () => hub.size === 0);
    });
  }

  it('counts plain lines and WebSockets of an address together', async () => {
    for (let n = 0; n < RELAY_PENDING_PER_ADDRESS_MAX / 2; n++) {
      await call(RELAY_MAGIC);
      const socket = new WebSocket(`ws://${HOST}:${relay.place.port}/wn`);
      sockets.push(socket);
      await once(socket, 'open');
    }
    const isRefused = (): boolean => log.some(({ why }) => why === 'pending of an address');
    assert.equal(isRefused(), false);
    await call(RELAY_MAGIC);
    await eventually('the oldest has given way', isRefused);
  });
});

describe("a client's line", () => {
  it('reads a record that comes in pieces, and leaves what is behind it', async () => {
    const stream = new PassThrough();
    const line = new RelaySocket(stream, null);
    const read = line.read(5);
    stream.write('ab');
    await new Promise((resolve) => setImmediate(resolve));
    stream.write('cde');
    stream.write('fg');
    assert.equal(Buffer.from(await read).toString(), 'abcde');
    assert.equal(Buffer.from(await line.read(2)).toString(), 'fg');
    line.close();
  });
});
