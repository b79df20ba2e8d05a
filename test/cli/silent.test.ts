/** Connections to something that accepts them and stays silent are given up. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { mock } from 'node:test';
import ssh2 from 'ssh2';
import { newSshKey } from '../support/sshKey.js';
import { greetRelay } from '../../src/app/remotes/connect/dialRelay.js';
import { realWorld } from '../../src/node/world/world.js';
import { CONNECT_MS } from '../../src/core/limits.js';
import type { Connection } from '../../src/node/net/connection.js';
import { HostSettings } from '../../src/node/ssh/hostSettings.js';
import { openSsh2 } from '../../src/node/ssh/ssh2Client.js';
import { rejects } from '../conform/expect.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';

const HOST = '127.0.0.1';
const PATIENCE = { connectMs: 100 };

describe('a port that takes connections and says nothing', () => {
  let server: Server;
  let port: number;
  const callers: Socket[] = [];

  before(async () => {
    server = createServer((socket) => callers.push(socket.on('error', () => undefined).resume()));
    await once(server.listen(0, HOST), 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  after(() => {
    for (const caller of callers) caller.destroy();
    server.close();
  });

  for (const [what, place] of [
    ['a plain line, and the WebSocket after it', { tls: false, webSocket: false }],
    ['a WebSocket', { tls: false, webSocket: true }],
    ['TLS', { tls: true, webSocket: false }],
  ] as const) {
    it(`is given up as a relay by ${what}`, () =>
      rejects(
        greetRelay(realWorld.network, { host: HOST, port, ...place }, PATIENCE),
        'unreachable',
      ));
  }

  it('is given up by the ssh of our own; a host that answers may take long to let us in', async () => {
    const HOME = tempFolder();
    const { private: privateKey, public: publicKey } = newSshKey();
    const sshd = new ssh2.Server({ hostKeys: [privateKey] }, (client) => {
      client.on('authentication', (login) => {
        for (let step = 0; step < 3; step++) mock.timers.tick(PATIENCE.connectMs);
        setImmediate(() => login.accept());
      });
      client.on('session', (accept) => accept().on('exec', (ran) => void ran()));
      client.on('error', () => undefined);
    });
    const options = { env: { HOME }, prompts: null, dialOptions: PATIENCE };
    const call = (at: number): Promise<Connection> =>
      openSsh2({ user: 'me', host: HOST, port: at }, { words: ['wn'], path: '/notes' }, options);
    try {
      await once(sshd.listen(0, HOST), 'listening');
      const { port: open } = sshd.address() as AddressInfo;
      mkdirSync(join(HOME, '.ssh'));
      writeFileSync(join(HOME, '.ssh/id_ed25519'), privateKey);
      writeFileSync(join(HOME, '.ssh/known_hosts'), `[${HOST}]:${open} ${publicKey}\n`);
      await rejects(call(port), 'unreachable');
      // Time passes only at the login, however long the key exchange takes.
      mock.timers.enable({ apis: ['setTimeout'] });
      await (await call(open)).channel.close();
    } finally {
      mock.timers.reset();
      sshd.close();
      removeFolder(HOME);
    }
  });

  it('is given up by ssh, unless its settings have a limit or a proxy', () => {
    const limitMs = (settings: string, givenMs?: number, mayPrompt = false) =>
      new HostSettings(settings).connectLimitMs(givenMs, mayPrompt);
    assert.equal(limitMs('connecttimeout none'), CONNECT_MS);
    assert.equal(limitMs('connecttimeout 60'), undefined);
    // A jump host must let us in before the target can answer, and may ask for a password.
    assert.equal(limitMs('proxyjump gate'), undefined);
    assert.equal(limitMs('proxyjump gate', 5_000), 5_000);
    assert.equal(limitMs('proxycommand ssh gate -W %h:%p', 5_000, true), undefined);
  });
});
