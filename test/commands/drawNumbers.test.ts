/** Counting through the group: many callers at once, and a change whose outcome was unknown. */
import assert from 'node:assert/strict';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const SCHEMA =
  'types:\n  task:\n    match: task.md\n    fields:\n      status: { type: string, strong: true }\n';

/** Copies of a workspace whose only voter is an anchor. */
async function runners(world: SimWorld, count: number): Promise<SimMachine[]> {
  const ann = world.machine('ann');
  ann.write('task.md', '---\nbuild: 41\n---\n');
  ann.write('wn.yaml', SCHEMA);
  await ann.ok('init');
  await ann.ok('commit');
  await ann.ok('anchors', 'add', (await world.machine('anchor').serveAnchor()).address);
  const all = Array.from({ length: count }, (_, at) => world.machine(`runner${at}`));
  for (const [at, { folder }] of all.entries()) {
    await ann.ok('clone', '.', folder, '--as', `runner${at}`, '--act', 'write,strong');
  }
  await ann.ok('sync');
  return all;
}

describe('counting through the group', function () {
  it('gives each of five callers at once its own number', () =>
    inWorld(async (world) => {
      const all = await runners(world, 5);
      const drawn = await Promise.all(
        all.map((one) => one.ok('set', 'task.md', 'build++', '--strong')),
      );
      assert.deepEqual(
        drawn.map(({ values }) => values.build).sort(),
        all.map((_, at) => 42 + at),
      );
    }));

  it('goes on from ordinary steps that the caller had not fetched', () =>
    inWorld(async (world) => {
      const [one, other] = (await runners(world, 2)) as [SimMachine, SimMachine];
      await one.ok('set', 'task.md', 'build+=9');
      await one.ok('sync');
      assert.deepEqual((await other.ok('set', 'task.md', 'build++', '--strong')).values, {
        build: 51,
      });
    }));

  it('leaves a counter to ordinary commits beside a strong field under a claim', () =>
    inWorld(async (world) => {
      const [one] = (await runners(world, 1)) as [SimMachine];
      const token = ['--token', String((await one.ok('claim', 'task.md')).token)];
      await one.ok('set', 'task.md', 'status=doing', 'tries++', ...token);
      await one.ok('set', 'task.md', 'status=done', 'tries++', ...token);
      await one.ok('set', 'task.md', 'tries++');
      assert.equal(one.read('task.md'), '---\nbuild: 41\nstatus: done\ntries: 3\n---\n');
    }));
});
