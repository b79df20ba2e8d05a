/** Which servers have a row, and who sees one that doesn't answer. */
import assert from 'node:assert/strict';
import { SYSTEM } from '../../../src/node/system/current.js';
import { inWorld } from '../load.js';
import { startSite, verdictOf } from './site.js';

const SHOW = ['--show', 'live', '--wait', '2s'];

describe('a server', () => {
  const { id } = SYSTEM.machine;
  afterEach(() => void Object.assign(SYSTEM.machine, { id }));

  it('keeps one row when its place begins to include the machine id', () =>
    inWorld(async (world) => {
      Object.assign(SYSTEM.machine, { id: () => null });
      const { addServer, release, job } = await startSite(world, 1);
      const web = await addServer('web');
      Object.assign(SYSTEM.machine, { id: () => 'one' });
      await release('v2');
      await web.ok('sync');
      assert.deepEqual(verdictOf(await job('--show', 'live', '--wait', '2s')), [
        0,
        'web delivered taken',
      ]);
    }));

  it('is offered for --forget only once it has been silent', () =>
    inWorld(async (world) => {
      const { desk, addServer, release, job } = await startSite(world, 1);
      const [slow] = [await addServer('slow'), await addServer('off')];
      const offered = async (...more: string[]): Promise<string[]> => {
        const waits = [await job(...SHOW, ...more), await desk.run('tag', ...SHOW, ...more)];
        return waits.map(({ failure }) => /--forget.*/.exec(failure!.message)?.[0] ?? '');
      };
      await release('v2');
      await world.advance(90_000);
      assert.deepEqual(await offered(), ['', '']);
      const both = '--forget off --forget slow';
      assert.deepEqual(await offered('--max-lag', '1m'), [both, both]);
      world.jump(65 * 60_000);
      await slow.ok('sync');
      await release('v3');
      assert.deepEqual(await offered(), ['--forget off', '--forget off']);
    }));

  it('shows after an hour without an answer, also if the tag has moved again', () =>
    inWorld(async (world) => {
      const { desk, addServer, release } = await startSite(world, 1);
      const [web1, web2] = [await addServer('web1'), await addServer('web2')];
      const seen = async () => {
        await desk.ok('sync');
        await desk.ok('status', '--check');
        const page = await world.network.statusPage('a1', '/metrics');
        const texts = (await desk.text('status')) + (await desk.run('doctor')).text;
        return [
          /kind="server_silent"} (\d+)/.exec(page)![1],
          ...(texts.match(/web\d(?= hasn’t answered)/g) ?? []),
        ];
      };
      await release('v2');
      await web1.ok('sync');
      world.jump(50 * 60_000);
      assert.deepEqual(await seen(), ['0']);
      await release('v3');
      world.jump(15 * 60_000);
      assert.deepEqual(await seen(), ['1', 'web2', 'web2']);
      await web2.ok('sync');
      await world.advance(1_000);
      assert.deepEqual(await seen(), ['0']);
    }));

  it('shows as silent in a copy that has also waited for an anchor in vain', () =>
    inWorld(async (world) => {
      const { desk, addServer, release } = await startSite(world, 3);
      await addServer('web');
      await release('v2');
      for (const other of ['desk', 'a1', 'a2']) world.network.cut(other, 'a3');
      await world.advance(5_000);
      await desk.ok('sync');
      assert(desk.has('.wn/remotes/silent'), 'the copy remembers the silent anchor');
      world.jump(65 * 60_000);
      await desk.ok('sync');
      assert.match(await desk.text('status'), /web hasn’t answered/);
    }));
});
