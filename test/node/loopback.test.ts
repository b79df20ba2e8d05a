/** Commands reach `wn up` without SSH, so the proofs alone keep other users out. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { SecureChannel } from '../../src/core/ports.js';
import { dialLoopback, listenLoopback } from '../../src/node/net/loopback.js';
import { describeChannel } from '../conform/channel.js';

const [SEED, OTHER_SEED] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
const UNPROVEN = { code: 'unreachable', message: /hasn’t shown this device’s key/ };

async function listen() {
  const callers: SecureChannel[] = [];
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  const serve = (channel: SecureChannel) => (callers.push(channel), ended);
  const listener = await listenLoopback(SEED, { serve, failed: assert.ifError });
  return { port: listener.place.port, callers, close: () => (end(), listener.close(0)) };
}

async function dialImpostor(answer: (socket: Socket) => void): Promise<void> {
  const server = createServer((socket) => answer(socket.on('error', () => undefined)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await dialLoopback(port, SEED, { connectMs: 200 }).finally(() => server.close());
}

describeChannel(
  'loopback',
  async () => {
    const { port, callers, close } = await listen();
    const { channel } = await dialLoopback(port, SEED);
    return { a: channel, b: callers[0]!, cut: null, dispose: close };
  },
  { canBeCut: false },
);

describe('a channel on loopback', () => {
  let up: Awaited<ReturnType<typeof listen>>;
  beforeEach(async () => (up = await listen()));
  afterEach(() => up.close());

  it('refuses a caller with another key', async () => {
    await assert.rejects(dialLoopback(up.port, OTHER_SEED), UNPROVEN);
    assert.deepEqual(up.callers, []);
  });

  it('refuses a program that passes the proofs on from another port', async () => {
    const passOn = (socket: Socket) => socket.pipe(connect(up.port, '127.0.0.1')).pipe(socket);
    await assert.rejects(dialImpostor(passOn), UNPROVEN);
    assert.deepEqual(up.callers, []);
  });

  it('refuses a listener that guesses, hangs up or stays silent', async () => {
    for (const bytes of [48, 20])
      await assert.rejects(
        dialImpostor((socket) => socket.resume().end(Buffer.alloc(bytes))),
        UNPROVEN,
      );
    await assert.rejects(
      dialImpostor((socket) => socket.resume()),
      UNPROVEN,
    );
  });
});
