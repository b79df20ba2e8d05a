import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { workspaceOfTwo } from '../commands/machine.js';

/** The start of SSH's packet NEWKEYS, which ends the key exchange. */
const NEW_KEYS = Buffer.from('0000000c0a15', 'hex');

/** Drops the first caller after the server's banner, and the second after the key exchange. */
async function droppingProxy(port: number) {
  let calls = 0;
  const proxy = createServer((caller) => {
    const call = (calls += 1);
    caller.on('error', () => undefined);
    if (call === 1) return void caller.resume().end('SSH-2.0-wn\r\n');
    const server = connect(port, '127.0.0.1').on('error', () => undefined);
    let isDropped = false;
    server.pipe(caller);
    caller.on('close', () => server.destroy());
    caller.on('data', (bytes: Buffer) => {
      isDropped ||= call === 2 && bytes.includes(NEW_KEYS);
      if (isDropped) server.end();
      else server.write(bytes);
    });
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  return { proxy, port: (proxy.address() as AddressInfo).port, calls: () => calls };
}

describe('a sync without --retry', () => {
  it('logs in again at a server that drops its logins', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'One.\n' });
    const served = await desk.serve('serve', '--listen', '127.0.0.1:0');
    const address = new URL(served.address);
    const { proxy, port, calls } = await droppingProxy(Number(address.port));
    try {
      address.port = String(port);
      await lap.ok('remote', 'add', 'starved', address.href);
      lap.write('b.md', 'Two.\n');
      const { remotes } = await lap.ok('sync', 'starved', '--commit');
      assert.ok(remotes[0].sent > 0);
      assert.ok(calls() >= 3, `${calls()} calls`);
    } finally {
      proxy.close();
      await served.stop().finally(dispose);
    }
  });
});
