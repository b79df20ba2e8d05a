/** The build rewrites `ssh2` to load its WebAssembly only for a connection that offers ChaCha20. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as crypto from 'node:crypto';
import { join } from 'node:path';
import { formatOpenSshKey, keyPairFromSeed } from '../../src/node/opensshKey.js';

const SSH2 = join(import.meta.dirname, '../../dist/library.ssh2.cjs');
const HOST_KEY = formatOpenSshKey(keyPairFromSeed(new Uint8Array(32).fill(1)), 'test', 0);

/** Logs in over loopback, and prints how many modules of WebAssembly that took. */
const LOGIN = `
  const [ssh2, cipher, key] = process.argv.slice(1);
  let compiled = 0;
  const { instantiate } = WebAssembly;
  WebAssembly.instantiate = (...args) => (compiled++, instantiate(...args));
  const { Client, Server } = require(ssh2);
  const algorithms = { cipher: [cipher] };
  const server = new Server({ hostKeys: [key], algorithms }, (peer) => peer.on('authentication', (login) => login.accept()));
  server.listen(0, '127.0.0.1', () => {
    const client = new Client().on('ready', () => process.stdout.write(String(compiled), () => process.exit()));
    client.connect({ host: '127.0.0.1', port: server.address().port, username: 'wn', algorithms, readyTimeout: 0 });
  });`;

describe('the built ssh2', () => {
  for (const [cipher, compiled] of [
    ['aes128-gcm@openssh.com', '0'],
    // The newest versions of Node.js have Poly1305 themselves.
    ['chacha20-poly1305@openssh.com', 'createMac' in crypto ? '0' : '1'],
  ] as const) {
    it(`logs in with ${cipher}`, () => {
      const words = ['-e', LOGIN, SSH2, cipher, HOST_KEY];
      assert.equal(execFileSync(process.execPath, words, { encoding: 'utf8' }), compiled);
    });
  }
});
