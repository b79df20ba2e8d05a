/** A killed `wn anchors remove` is finished by the next one. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import { commit, has, team, THREE } from './removalTeam.js';

describe('wn anchors remove', () => {
  for (const members of [false, true]) {
    const kind = members ? 'with members' : 'without members';

    it(`finishes after a kill at any step, ${kind}`, async () => {
      let isDone = false;
      for (let killedAfterMs = 10; !isDone; killedAfterMs += 60) {
        await inWorld(async (world) => {
          const { ann } = await team(world, THREE, { members });
          const removal = ann.start('anchors', 'remove', 'anchor-2');
          await world.advance(killedAfterMs);
          isDone = !removal.isRunning;
          if (isDone) return;
          await removal.kill();
          await world.advance(5_000);
          await ann.ok('sync');
          assert.ok(
            (await ann.ok('anchors', 'remove', 'anchor-2')).rightEnded,
            `${killedAfterMs} ms`,
          );
          await commit(ann, 'later.md');
          await ann.ok('sync');
          assert.equal(await has(world, 'a2', 'later.md'), false);
        });
      }
    });
  }
});
