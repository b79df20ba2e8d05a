/** Most voters go back to a snapshot of their disks, which none of them can notice. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import { countOn, snapshot, threeAnchors } from './counting.js';

describe('a rollback', function () {
  it('of two anchors stops all three once the third is back, and no number comes again', () =>
    inWorld(async (world) => {
      const { ann, draw, machines, addressOf, start, kill, assertAllVote } =
        await threeAnchors(world);
      const ben = world.machine('ben');
      await ann.ok('invite', '--act', 'write,strong', '--out', join(world.root, 'ticket'));
      await ann.ok('sync');
      await ben.ok('join', join(world.root, 'ticket'), ben.folder);
      await world.advance(1_000);
      const rollBacks = machines.slice(0, 2).map(({ folder }) => snapshot(folder));
      for (let round = 0; round < 4; round++) await ben.ok('set', 't.md', 'n++', '--strong');
      await world.advance(1_000);
      for (const machine of machines) await kill(machine);
      for (const rollBack of rollBacks) rollBack();
      for (const machine of machines.slice(0, 2)) await start(machine);
      await draw();

      // Ben stays away, so only the third anchor has seen the numbers up to 4.
      await start(machines[2]!);
      await world.advance(8_000);
      for (const { name } of machines) {
        assert.equal(await world.network.statusPage(name, '/readyz'), 'decisions have forked\n');
        assert.match(
          await world.network.statusPage(name, '/metrics'),
          /kind="forked_decisions"} 1/,
        );
      }
      const { findings } = (await ann.run('doctor')).result;
      const found = findings.find(({ kind }: { kind?: string }) => kind === 'forked_decisions');
      assert.match(found.repair, /wn anchors recover/);

      await ann.ok('anchors', 'recover', '--skip', '0');
      for (const machine of machines) await ann.ok('anchors', 'add', addressOf(machine));
      await assertAllVote();
      await ben.ok('sync');
      assert.equal((await ben.ok('set', 't.md', 'n++', '--strong')).values.n, 5);
      for (const { name } of machines)
        assert.equal(await world.network.statusPage(name, '/readyz'), 'ready\n');
    }));

  it('of the only anchor shows in wn doctor before any sync, whichever log is longer', () =>
    inWorld(async (world) => {
      const [ann, ben, a1] = [world.machine('ann'), world.machine('ben'), world.machine('a1')];
      const [draw, anchor] = [await countOn(ann), await a1.serveAnchor()];
      await ann.ok('anchors', 'add', anchor.address);
      await ann.ok('invite', '--act', 'write,strong', '--out', join(world.root, 'ticket'));
      await ann.ok('sync');
      await ben.ok('join', join(world.root, 'ticket'), ben.folder);
      await world.advance(1_000);
      const rollBack = snapshot(a1.folder);
      await draw(4);
      await ann.ok('doctor');
      await anchor.command.kill();
      rollBack();
      await a1.serveAnchor();
      const doctor = async () => (await ann.run('doctor')).text;
      assert.match(await doctor(), /the voters lack decisions that this copy has/);
      for (const times of [1, 5]) {
        for (let left = times; left > 0; left--) await ben.ok('set', 't.md', 'n++', '--strong');
        assert.match(await doctor(), /other decisions than this copy\n.*: wn sync anchor$/m);
      }
      assert.match((await ann.run('sync', 'anchor')).failure?.hint ?? '', /wn anchors recover/);
    }));

  it('of the only voter is noticed through a storage', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      const draw = await countOn(ann);
      await ann.ok('remote', 'add', 'origin', `file:${join(world.root, 'store')}`);
      await draw();
      await ann.ok('sync');
      const rollBacks = [ann.folder, ann.home].map((folder) => snapshot(folder));
      await draw(2);
      await ann.ok('sync');
      await ann.reboot();
      for (const rollBack of rollBacks) rollBack();
      await ann.ok('set', 't.md', 'other=1', '--strong');
      const { exit, failure } = await ann.run('sync');
      assert.notEqual(exit, 0);
      assert.match(failure!.message, /decisions have forked/);
      await ann.ok('anchors', 'recover', '--skip', '0');
      assert.equal((await ann.ok('set', 't.md', 'n++', '--strong')).values.n, 4);
      await ann.ok('sync');
    }));
});
