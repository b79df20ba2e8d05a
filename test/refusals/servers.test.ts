/** Servers that can’t start. Their hints lead to an address or a certificate that works. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expectFollowed } from '../commands/followHints.js';
import { type Machine, workspaceOfOne } from '../commands/machine.js';
import { selfSigned } from '../support/authority.js';
import { needs } from '../support/needs.js';

/** Starts a server as a hint says, and stops it. */
const runs = (line: string) => async (desk: Machine) => {
  await (await desk.serve(...line.split(' '))).stop();
  return 'status';
};

describe('a hint on a server', () => {
  it('leads to an address or a certificate that works', async function () {
    needs(this, 'POSIX paths');
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n' });
    const taken = createServer().listen(0, '127.0.0.1');
    await once(taken, 'listening');
    const { port } = taken.address() as AddressInfo;
    const { cert, key } = selfSigned({ names: ['127.0.0.1'] });
    const relay = 'relay --listen 127.0.0.1:0';
    try {
      await expectFollowed(desk, [
        [
          'engine',
          'usage',
          /wn engine --listen \.\.\/engine\.sock/,
          runs('engine --listen ../engine.sock'),
        ],
        [
          'engine --listen ./a.md',
          'usage',
          /a path in a folder of yours that is free/,
          runs('engine --listen ./free.sock'),
        ],
        () => assert.equal(desk.read('a.md'), 'one\n'),
        [
          `engine --listen ./engine.sock --http 127.0.0.1:${port}`,
          'usage',
          /--http HOST:PORT/,
          runs('engine --listen ./engine.sock --http 127.0.0.1:0'),
        ],
        ['serve', 'usage', /give --listen HOST:PORT/, runs('serve --listen 127.0.0.1:0')],
        () => writeFileSync(join(desk.root, 'cert'), cert),
        () => writeFileSync(join(desk.root, 'key'), key),
        [
          `${relay} --tls-cert a.md --tls-key ../key`,
          'usage',
          /both are PEM; the certificate first in its file/,
          runs(`${relay} --tls-cert ../cert --tls-key ../key`),
        ],
      ]);
      const inRoot = `${relay} --root ../first`;
      const first = await desk.serve(...inRoot.split(' '));
      await expectFollowed(desk, [
        [
          inRoot,
          'busy',
          /give each its own: wn relay --root DIR/,
          runs(`${relay} --root ../relay`),
        ],
      ]).finally(first.stop);
    } finally {
      taken.close();
      dispose();
    }
  });
});
