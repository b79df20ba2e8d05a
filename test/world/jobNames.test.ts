/** Two copies submit one name before they sync. In each, the name means its own job. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { startSimFleet } from './fleet.js';
import { inWorld } from './load.js';
import type { SimWorld } from './world.js';

async function twoRunners(world: SimWorld) {
  const { ann } = await startSimFleet(world, 1, 1, {});
  ann.write('src/app', 'one\n');
  await ann.ok('sync', '-m', 'app');
  const [one, two] = [world.machine('one'), world.machine('two')];
  for (const copy of [one, two]) await copy.ok('join', join(world.root, 'ticket'), '.');
  return { one, two };
}

describe('jobs with one name', () => {
  for (const order of ['the first runs first', 'the second runs first'])
    it(`keep their own results and logs if ${order}`, () =>
      inWorld(async (world) => {
        const { one, two } = await twoRunners(world);
        const submit = ['job', 'submit', '--name', 'tests', '--at', 'HEAD'];
        const isInOrder = order === 'the first runs first';
        await one.ok(...submit, ...(isInOrder ? ['--wait'] : []), '--', 'cat', 'src/app');
        await world.advance(1_000);
        assert.equal((await two.run(...submit, '--wait', '--', 'false')).exit, 1);
        await one.ok('job', 'wait', 'tests');
        for (const name of ['tests', 'jobs/tests.md']) {
          assert.equal((await two.run('job', 'wait', name)).exit, 1);
          assert.equal((await two.ok('job', 'show', name)).state, 'failed');
          assert.equal(await two.text('job', 'logs', name), '');
          assert.equal(await one.text('job', 'logs', name), 'one\n');
        }
        const after = ['job', 'submit', '--after', 'tests', '--wait', '--', 'true'];
        assert.deepEqual([(await one.run(...after)).exit, (await two.run(...after)).exit], [0, 1]);
        assert.equal((await two.run('job', 'retry', 'tests', '--wait')).exit, 1);
        assert.equal((await one.ok('job', 'show', 'tests')).attempt, 1);
      }));

  it('keep what they have printed when they swap names', () =>
    inWorld(async (world) => {
      const { one, two } = await twoRunners(world);
      await one.ok('job', 'submit', '--name', 'say', '--', 'echo', 'one');
      await world.advance(1_000);
      await two.ok('job', 'submit', '--name', 'say', '--wait', '--', 'echo', 'two');
      for (const copy of [one, two]) await copy.ok('job', 'wait', 'say');
      assert.deepEqual(
        [await one.text('job', 'logs', 'say'), await two.text('job', 'logs', 'say')],
        ['one\n', 'two\n'],
      );
    }));

  it('are no conflict, unlike two notes in the same folder', () =>
    inWorld(async (world) => {
      const { one, two } = await twoRunners(world);
      for (const copy of [one, two]) await copy.ok('job', 'submit', '--name', 'say', '--', 'true');
      for (const copy of [one, two, one]) await copy.ok('sync');
      assert.equal((await one.ok('job', 'list')).items.length, 2);
      for (const copy of [one, two])
        assert.doesNotMatch(await copy.text('status'), /conflict|wn mv/);
      assert.deepEqual((await one.ok('list', 'conflicted')).items, []);
      for (const copy of [one, two]) {
        copy.write('jobs/advert.md', `Apply at ${copy.folder}.\n`);
        await copy.ok('commit');
      }
      for (const copy of [one, two]) await copy.run('sync');
      const { items } = (await two.run('conflicts')).result;
      assert.deepEqual(
        items.map(({ path }) => path),
        ['jobs/advert.md'],
      );
    }));

  it('keep their own outputs', () =>
    inWorld(async (world) => {
      const { one, two } = await twoRunners(world);
      const build = ['job', 'submit', '--name', 'build', '--at', 'HEAD', '--output', 'dist'];
      await one.ok(...build, '--wait', '--', 'build', '0', 'clean');
      two.write('src/app', 'two\n');
      await two.ok('commit');
      await two.ok(...build, '--wait', '--', 'build', '0', 'clean');
      for (const [name, copy] of Object.entries({ one, two })) {
        const out = join(world.root, `out-${name}`);
        await copy.ok('job', 'output', 'build', '--to', out);
        assert.equal(fs.readFileSync(join(out, 'dist/app'), 'utf8'), `${name}\n`);
      }
    }));
});
