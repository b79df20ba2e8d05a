/** The field `rollback`, which older scripts pass to `wn tag --force`. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import { startSite } from './site.js';

describe('the state to roll back to', () => {
  it('counts if half of the servers took it, and no hint names one that a rollback undid', () =>
    inWorld(async (world) => {
      const { addServer, setBroken, release, job } = await startSite(world, 1);
      const servers = [await addServer('web1'), await addServer('web2')];
      const rollback = async () => {
        for (const server of servers) await server.run('sync');
        return (await job('--show', 'live')).result.rollback;
      };
      assert.equal(await rollback(), null);
      setBroken(servers[1]!);
      const good = await release('good');
      const first = await rollback();
      assert.notEqual(first, null);
      await release('harmful');
      assert.equal(await rollback(), good);
      await job('--force', 'live', good);
      assert.equal(await rollback(), first);
      await release('next');
      await rollback();
      const { result, text } = await job('--show', 'live');
      assert.equal(result.rolledBackTo, good);
      assert.match(text, new RegExp(`To roll back: .* live ${good.slice(0, 8)}`));
      await job('--force', 'live', first);
      assert.equal(await rollback(), null);
    }));
});
