/** The field `rollback`, which older scripts pass to `wn tag --force`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import { CHECK, startSite } from './site.js';

describe('the state to roll back to', () => {
  it('counts if half of the servers took it, and no hint names it', () =>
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
      assert.doesNotMatch(text, /--force/);
      await job('--force', 'live', first);
      assert.equal(await rollback(), null);
    }));

  it('is never the refused state that a warning is about', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, release } = await startSite(world, 1);
      const servers = [await addServer('web1'), await addServer('web2')];
      const { state: good } = await desk.ok('tag', '--show', 'live');
      setBroken(servers[1]!);
      const bad: string[] = [];
      for (const text of ['first', 'second']) {
        bad.push(await release(text));
        for (const server of servers) await server.run('sync');
      }
      const { result } = await desk.run('tag', '--show', 'live');
      assert.equal(result.rollback, bad[0]);
      assert.equal((await desk.ok('tag', '--force', 'live', bad[0]!)).refused.rollback, good);
    }));

  for (const isAway of [false, true])
    it(`is released by a copy that has missed the harmful release${isAway ? ', and is offline' : ''}`, () =>
      inWorld(async (world) => {
        const { desk, commit, job } = await startSite(world, 1);
        const { state: good } = await desk.ok('tag', '--show', 'live');
        await commit('harmful');
        assert.notEqual((await job('--force', 'live', '@')).result.state, good);
        if (isAway) world.network.cut('desk', 'a1');
        assert.equal((await desk.ok('tag', '--force', 'live', good)).changed, true);
        world.network.heal();
        await desk.ok('sync');
        assert.equal((await job('--show', 'live')).result.state, good);
      }));

  it('isn’t reported as released by a copy that has missed a strong move', () =>
    inWorld(async (world) => {
      const { desk, commit, job, release } = await startSite(world, 1);
      const { state: good } = await desk.ok('tag', '--show', 'live');
      await release('doubtful');
      await commit('harmful');
      assert.equal((await job('--force', '--strong', 'live', '@')).exit, 0);
      assert.equal((await desk.run('tag', '--force', 'live', good)).exit, 14);
      assert.equal((await desk.ok('tag', '--force', 'live', good)).level, 'strong');
      assert.equal((await job('--show', 'live')).result.state, good);
    }));

  it('isn’t served by a server whose link has never existed', () =>
    inWorld(async (world) => {
      const { desk, addServer, release } = await startSite(world, 1);
      await release('typo');
      const web = await addServer('web');
      await web.ok('config', ...CHECK.split('='));
      await web.run('config', 'publish.link', join(world.root, 'live'));
      await web.run('sync');
      await desk.run('sync');
      const [{ outcome, serves }] = (await desk.run('tag', '--show', 'live')).result.servers;
      assert.deepEqual([outcome, serves], ['check_refused', null]);
    }));
});
