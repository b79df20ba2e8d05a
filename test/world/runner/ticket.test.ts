/** Commands with `--ticket` do the same, whoever answers them. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { inWorld } from '../load.js';
import { setUp } from './places.js';

for (const decider of [1, 'bucket'] as const) {
  describe(`a job without a copy, with ${decider === 1 ? 'an anchor' : 'a bucket'}`, () => {
    it('draws, reads and adds, under its name, and leaves nothing on its machine', () =>
      inWorld(async (world) => {
        const { desk, job, ok, run, draw } = await setUp(world, decider);
        assert.deepEqual([await draw(), await draw()], [1, 2]);
        assert.equal((await ok('show', 'counters.md', '--get', 'fields.build')).text, '2\n');
        await ok('new', 'builds/2.txt', '--body', 'abc', '-m', 'build 2');
        await ok('new', 'new/deep/a.md', '--set', 'n=1', '--set', 'tags+=x', '--body', 'text');
        const { path } = (await ok('new', '--task', 'Fix build 2', '--as', 'nightly')).result;
        assert.equal((await ok('show', 'builds/2.txt', '--raw')).text, 'abc\n');
        assert.equal((await run('new', 'builds/2.txt')).failure?.code, 'exists');
        assert.equal((await run('show', 'missing.md')).failure?.code, 'not_found');
        await desk.ok('sync');
        assert.equal(desk.read('builds/2.txt'), 'abc\n');
        assert.deepEqual((await desk.ok('show', 'new/deep/a.md')).fields, { n: 1, tags: ['x'] });
        for (const file of ['counters.md', 'new/deep/a.md', path, '.'])
          assert.deepEqual((await ok('show', file)).result, await desk.ok('show', file));
        assert.equal((await desk.ok('show', 'counters.md')).byName, 'ci');
        assert.equal((await desk.ok('show', path)).byName, 'nightly');
        assert.match(await desk.text('log'), / ci .*build 2/);
        const { items } = await desk.ok('device', 'list', '--all');
        assert.equal(items.filter(({ name }: { name: string }) => name === 'ci').length, 1);
        assert.deepEqual([readdirSync(job.folder), readdirSync(job.home)], [[], ['device.json']]);
      }));

    it('runs commands under a lock in turns, and renews it', () =>
      inWorld(async (world) => {
        const { start, run } = await setUp(world, decider);
        const claim = ['claim', 'deploy.md', '--for', '30s'];
        const both = [1, 2].map(() => start(...claim, '--wait', '10m', '--', 'sleep', '70'));
        await world.until(() => world.kernel.children.length === 1);
        const third = await run(...claim, '--', 'true');
        assert.equal(third.exit, 14);
        assert.match(third.failure!.message, /somebody else has claimed it: ci/);
        for (const each of both) assert.equal((await each.wait()).exit, 0, each.output);
        const [first, second] = world.kernel.children;
        assert(first!.signal === null && first!.endMs! <= second!.startMs);
        assert.equal((await run(...claim, '--', 'false')).exit, 1);
      }));

    it('is fenced by its token', () =>
      inWorld(async (world) => {
        const { desk, ok, run } = await setUp(world, decider);
        const token = ['--token', (await ok('claim', 'deploy.md', '--get', 'token')).text.trim()];
        await ok('renew', ...token);
        await ok('new', 'builds/in.txt', ...token);
        await ok('set', 'counters.md', 'build++', '--strong', ...token);
        await ok('release', ...token);
        for (const argv of [
          ['new', 'builds/late.txt'],
          ['set', 'counters.md', 'build++', '--strong'],
          ['renew'],
          ['release'],
        ])
          assert.equal((await run(...argv, ...token)).failure?.code, 'fenced', argv[0]);
        await desk.ok('claim', 'deploy.md');
        assert.deepEqual(readdirSync(`${desk.folder}/builds`), ['0.txt', 'in.txt']);
        assert.match(desk.read('counters.md'), /build: 1/);
        assert.deepEqual((await desk.ok('conflicts')).items, []);
      }));

    it('stays within its ticket’s folder, and gets nothing once the ticket is revoked', () =>
      inWorld(async (world) => {
        const { desk, invite, ok, run } = await setUp(world, decider);
        const cap = await invite('--act', 'write,strong', '--path', 'builds');
        const refused = [
          ['new', 'other.txt'],
          ['set', 'counters.md', 'build++', '--strong'],
          ['claim', 'deploy.md'],
        ];
        await ok('new', 'builds/1.txt');
        const assertRefused = async (...argv: string[]): Promise<void> => {
          const { exit, text, failure } = await run(...argv);
          assert.deepEqual([exit, text], [12, ''], argv.join(' '));
          assert.match(failure!.hint!, /make a new one: wn invite --act write,strong$/);
        };
        for (const argv of refused) await assertRefused(...argv);
        await desk.ok('sync');
        await desk.ok('cap', 'revoke', cap, '--with-invited');
        await desk.ok('sync');
        for (const argv of [['show', 'deploy.md'], ['new', 'builds/2.txt'], ...refused])
          for (const name of ['ci', 'unseen']) await assertRefused(...argv, '--as', name);
      }));
  });
}

describe('a job whose ticket names a bucket that has handed over to an anchor', () => {
  it('reads the anchor’s value, or says that it couldn’t', () =>
    inWorld(async (world) => {
      const { desk, start, ok, draw } = await setUp(world, 'bucket');
      assert.equal(await draw(), 1);
      const anchor = await world.machine('a1').serveAnchor();
      await desk.ok('anchors', 'add', anchor.address);
      await desk.ok('remote', 'remove', 'origin');
      await desk.ok('set', 'counters.md', 'build++', '--strong');
      const read = ['show', 'counters.md', '--get', 'fields.build'];
      assert.equal((await ok(...read)).text, '2\n');

      await anchor.stop();
      const command = start(...read);
      assert.equal((await command.wait()).text, '1\n');
      assert.match(command.output, /no anchor answered, so this may be out of date/);
    }));
});
