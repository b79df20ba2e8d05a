/** The secret of a new anchor's address, over a real connection. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { workspaceOfOne, type Server } from './machine.js';

const HERE = '127.0.0.1:0';

describe('the secret of a new anchor', () => {
  it('isn’t sent to another key that answers at the address', async () => {
    const { desk, dispose } = await workspaceOfOne({});
    const { root } = desk;
    const servers: Server[] = [];
    const start = async (name: string): Promise<string> => {
      servers.push(
        await desk.serve('anchor', '--root', `../${name}`, '--listen', HERE, '--http', HERE),
      );
      return servers.at(-1)!.address;
    };
    const ownersOf = async (name: string) =>
      (await desk.ok('anchor', 'owner', '--root', `../${name}`)).owners.length;
    try {
      const [meant, other] = [await start('meant'), await start('other')];
      // The other anchor would get an owner if the secret reached it.
      cpSync(join(root, 'meant/secret'), join(root, 'other/secret'));
      const misled = `${meant.split('@')[0]}@${other.split('@')[1]}`;
      assert.equal((await desk.run('anchors', 'add', misled)).failure?.code, 'unreachable');
      assert.equal(await ownersOf('other'), 0);
      await desk.ok('anchors', 'add', meant, '--timeout', '60s');
      assert.equal(await ownersOf('meant'), 1);
    } finally {
      for (const server of servers) await server.stop();
      dispose();
    }
  });
});
