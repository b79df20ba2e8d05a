/** The places where one decider of the route hands a call to the next. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { routeOf } from '../../src/app/group/route.js';
import { findRepository } from '../../src/app/workspace/location.js';
import { withRepositoryAt } from '../../src/app/workspace/repository.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from '../cli/memory.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';
import { workspaceOfOne } from './machine.js';
import { copyFolder } from '../conform/tempdir.js';

const copy = (from: string, to: string): void => copyFolder(from, to, { preserveTimestamps: true });

/** Ann is the only voter. Ben reaches the group through her folder. */
async function annAndBen(world: SimWorld): Promise<readonly [SimMachine, SimMachine]> {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  ann.write('a.md', 'a\n');
  ann.write('b.md', 'b\n');
  await ann.ok('init');
  await ann.ok('commit');
  await ann.ok(
    'clone',
    '.',
    ben.folder,
    '--as',
    'ben',
    '--act',
    'write,strong,admin,vote,delegate',
  );
  return [ann, ben];
}

describe('the route to the group', function () {
  it('lets a lone voter add an anchor for another device, and keeps its claims', () =>
    inWorld(async (world) => {
      const [ann, ben] = await annAndBen(world);
      await ann.ok('claim', 'a.md');
      const { address } = await world.machine('anchor').serveAnchor();
      const { voters, founderLeft } = await ben.ok('anchors', 'add', address);
      assert.deepEqual([voters, founderLeft], [1, true]);
      assert.equal((await ben.run('claim', 'a.md')).failure?.code, 'conflict');
      await ann.ok('release', 'a.md');
      await ben.ok('claim', 'a.md');
    }));

  it('recovers from a restored backup before a read ends an expired claim', () =>
    inWorld(async (world) => {
      const [ann, ben] = await annAndBen(world);
      const [data, backup] = [join(ann.folder, '.wn'), join(world.root, 'backup')];
      await ann.ok('remote', 'add', 'ben', ben.folder);
      await ann.ok('claim', 'a.md', '--for', '10s');
      copy(data, backup);
      await ben.ok('claim', 'b.md');
      copy(backup, data);
      await world.advance(11_000);
      // The entry that ends Ann's claim must not get the index of Ben's claim.
      await ann.ok('show', 'a.md', '--strong');
      assert.equal((await ann.run('claim', 'b.md')).failure?.code, 'conflict');
      await ben.ok('claim', 'a.md');
    }));

  it('logs each decision for WN_LOG=debug, without values', () =>
    inWorld(async (world) => {
      const [ann, ben] = await annAndBen(world);
      const decisions = async (machine: SimMachine, ...argv: string[]): Promise<unknown> => {
        const command = machine.startWith({ cwd: machine.folder, env: { WN_LOG: 'debug' } }, argv);
        await command.wait();
        return command.stderr.match(/(?<= decision: ).*(?=, \d+ ms$)/gm);
      };
      assert.deepEqual(await decisions(ann, 'claim', 'a.md'), ['claim a.md: accepted in entry 1']);
      assert.deepEqual(await decisions(ben, 'claim', 'a.md'), [
        'claim a.md: rejected (claimed) in entry 2',
      ]);
      assert.deepEqual(await decisions(ben, 'set', 'b.md', 'pin=1234', '--strong'), [
        'set b.md: accepted in entry 3',
      ]);
    }));

  it('commits what a killed voter left in Raft’s log, before a lone voter decides', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    try {
      const [data, before] = [join(desk.folder, '.wn'), join(desk.root, 'before')];
      const setStrongly = async (assignment: string): Promise<number> => {
        await desk.ok('set', 'a.md', assignment, '--strong');
        return (await desk.ok('anchors', 'status')).commit as number;
      };
      assert.equal(await setStrongly('k=1'), 1);
      copy(data, before);
      // A new leader writes an empty entry. Restoring the other files leaves it in Raft's log alone.
      const context = memoryContext({ env: { WN_HOME: desk.home }, clock: nodeClock });
      await withRepositoryAt(context, findRepository(desk.folder, {}), (repository) =>
        routeOf(context, repository, {}).voter.refresh({ timeoutMs: 30_000, hops: 0 }),
      );
      copy(before, data);
      assert.equal(await setStrongly('k=2'), 4, 'two leaders’ empty entries, then the request');
      assert.equal(await setStrongly('k=3'), 5, 'no leader is elected any more');
      await desk.ok('fsck', '--full');
    } finally {
      dispose();
    }
  });
});
