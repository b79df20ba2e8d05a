/** An anchor that starts from a snapshot hands out no number again. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { ALL_ROUNDS } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';
import { countOn, snapshot, threeAnchors } from './counting.js';
import { copyFolder } from '../../conform/tempdir.js';

const markRestored = (anchor: SimMachine) => anchor.ok('anchor', 'restored', '--root', 'root');

/** Returns a function that draws as a CI job does, which remembers no decision. Null if it can't. */
async function jobOf(ann: SimMachine): Promise<() => Promise<number | null>> {
  const ticket = `${ann.world.root}/ticket`;
  await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
  await ann.ok('sync');
  const line = ['set', 't.md', 'n++', '--strong', '--ticket', ticket, '--timeout', '5s'];
  return async () => {
    const { exit, result, failure } = await ann.world.machine('ci').run(...line);
    assert.ok(exit === 0 || exit === 13, failure?.message);
    return exit === 0 ? result.values.n : null;
  };
}

describe('an anchor from a snapshot', () => {
  // The last test has a snapshot of files, too.
  for (const of of ALL_ROUNDS ? (['disk', 'files'] as const) : (['disk'] as const)) {
    it(`of its ${of} waits for the only other anchor that has the last number`, () =>
      inWorld(async (world) => {
        const { ann, machines, start, kill } = await threeAnchors(world);
        const [a1, a2, a3] = machines as [SimMachine, SimMachine, SimMachine];
        const job = await jobOf(ann);
        assert.equal(await job(), 1);
        await world.advance(1_000);
        await kill(a3);
        const rollBack = snapshot(a1.folder, of);
        await world.advance(3_000);
        assert.equal(await job(), 2);
        for (const anchor of [a1, a2]) await kill(anchor);
        rollBack();
        if (of === 'disk') await markRestored(a1);
        await start(a3);
        await start(a1);
        await world.advance(3_000);
        // The wait outlasts a restart.
        await kill(a1);
        await start(a1);
        assert.equal(await job(), null);
        assert.match(await world.network.statusPage('a1', '/metrics'), /"cannot_vote"} 1/);

        await start(a2);
        await world.advance(6_000);
        await kill(a2);
        // Now a1 and a3 are a majority, also after another restart.
        await kill(a1);
        await start(a1);
        await world.advance(4_000);
        assert.equal(await job(), 3);
      }));
  }

  if (ALL_ROUNDS) {
    it('learns of the anchors that have replaced all that it knows', () =>
      inWorld(async (world) => {
        const { ann, draw, machines, addressOf, start, kill, assertAllVote } =
          await threeAnchors(world);
        const [a1, ...others] = machines as [SimMachine, ...SimMachine[]];
        const rollBack = snapshot(a1.folder, 'files');
        for (const old of others) {
          const next = world.machine(`${old.name}-next`);
          await start(next);
          await ann.ok('anchors', 'add', addressOf(next));
          await ann.ok('anchors', 'remove', addressOf(old));
          await kill(old);
        }
        await draw();
        await kill(a1);
        rollBack();
        await start(a1);
        await assertAllVote();
        await draw();
      }));
  }

  it('takes no answer from another restored anchor, and votes again after a recovery', () =>
    inWorld(async (world) => {
      const { ann, machines, addressOf, start, kill, assertAllVote } = await threeAnchors(world);
      const restored = machines.slice(0, 2);
      const job = await jobOf(ann);
      await kill(machines[2]!);
      await world.advance(3_000);
      const rollBacks = restored.map(({ folder }) => snapshot(folder));
      assert.equal(await job(), 1);
      await ann.run('sync');
      assert.equal(
        (await restored[0]!.run('anchor', 'restored', '--root', 'root')).failure?.code,
        'busy',
      );
      for (const anchor of restored) await kill(anchor);
      for (const rollBack of rollBacks) rollBack();
      for (const anchor of restored) await markRestored(anchor);
      for (const anchor of machines) await start(anchor);
      assert.equal(await job(), null);
      assert.match(await ann.text('anchors', 'status'), /vote again: wn anchors recover --skip/);

      await ann.ok('anchors', 'recover', '--skip', '0');
      for (const anchor of machines) await ann.ok('anchors', 'add', addressOf(anchor));
      await assertAllVote();
      assert.equal(await job(), 2);
    }));

  it('is told that it has lost its vote if the restore has made new files', () =>
    inWorld(async (world) => {
      const [ann, a1] = [world.machine('ann'), world.machine('a1')];
      await countOn(ann);
      const { address, command } = await a1.serveAnchor();
      await ann.ok('anchors', 'add', address);
      await command.kill();
      assert.deepEqual((await markRestored(a1)).mustRejoin, []);
      renameSync(`${a1.folder}/root`, `${a1.folder}/backup`);
      copyFolder(`${a1.folder}/backup`, `${a1.folder}/root`);
      const said = await a1.text('anchor', 'restored', '--root', 'root');
      assert.match(said, /has lost its vote/);
      assert.doesNotMatch(said, /votes only after/);
    }));

  it('that is the only one waits for a recovery', () =>
    inWorld(async (world) => {
      const [ann, a1] = [world.machine('ann'), world.machine('a1')];
      await countOn(ann);
      const { address, command } = await a1.serveAnchor();
      await ann.ok('anchors', 'add', address);
      const job = await jobOf(ann);
      const rollBack = snapshot(a1.folder, 'files');
      assert.equal(await job(), 1);
      await ann.ok('sync');
      await command.kill();
      rollBack();
      await a1.serveAnchor();
      assert.equal(await job(), null);

      await ann.ok('anchors', 'recover', '--skip', '0');
      await ann.ok('anchors', 'add', address);
      assert.equal(await job(), 2);
    }));
});
