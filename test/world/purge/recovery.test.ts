/** Purges in a workspace whose group was recovered without some of its entries. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import {
  assertCopiesAgree,
  binaryWith,
  BUCKET,
  invite,
  secretsIn,
  startWorkspace,
} from './secrets.js';

describe('wn purge after a recovery', () => {
  for (const decider of ['an anchor', 'the bucket'])
    it(`erases the dropped entries in a storage, if ${decider} had decided`, () =>
      inWorld(async (world) => {
        const ann = await startWorkspace(world);
        await ann.ok('remote', 'add', 'bucket', BUCKET);
        const anchor = decider === 'an anchor' ? await world.machine('a1').serveAnchor() : null;
        await ann.ok('anchors', 'add', anchor?.address ?? 'bucket');
        await ann.ok('set', 'other.md', 'owner=ann', '--strong');
        await ann.ok('sync');
        const ben = await invite(ann, 'ben');
        for (let n = 0; n < 4; n++)
          await ben.ok('set', 'private/SECRET-name.md', `pin=SECRET-dropped${n}`, '--strong');
        ben.write('private/scan.bin', binaryWith('SECRET-rescan', 100_000));
        await ben.ok('commit', '--strong');
        await ben.ok('sync');
        await anchor?.command.kill();
        world.network.barred.add('ann storage');
        await ann.ok('anchors', 'recover');
        world.network.barred.clear();
        if (anchor !== null)
          for (const one of [ann, ben])
            for (const { name } of one.remotes.filter(({ url }) => url.startsWith('wn:')))
              await one.ok('remote', 'remove', name);

        // The first sync may report the dropped entries, of which there are more than new ones.
        await ann.run('sync');
        await ann.ok('sync');
        const inBucket = (): string[] =>
          secretsIn(world).filter((at) => !/^(ann|ben|a1)\//.test(at));
        assert.match(inBucket().join(), /SECRET-dropped/);
        await ann.ok('purge', 'private', '--yes');
        assert.deepEqual(inBucket(), []);
        for (const one of [ben, ann]) await one.ok('sync');
        const cem = await invite(ann, 'cem');
        assert.match(cem.read('other.md'), /owner: ann/);
        await assertCopiesAgree(ann, ben, cem);
        assert.deepEqual(
          secretsIn(world).filter((at) => !at.startsWith('a1/')),
          [],
        );
      }));

  it('joins a dropped order with a later one for the same commit', () =>
    inWorld(async (world) => {
      const ann = await startWorkspace(world);
      const anchor = await world.machine('a1').serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      const ben = await invite(ann, 'ben', '--act', 'write,strong,purge');
      await ben.ok('purge', 'private/scan.bin', '--yes');
      await anchor.command.kill();
      await ann.ok('anchors', 'recover');
      for (const one of [ann, ben])
        for (const { name } of one.remotes) await one.ok('remote', 'remove', name);
      await ann.ok('purge', 'private/SECRET-name.md', '--yes');
      await ann.ok('remote', 'add', 'ben', ben.folder);

      await ann.ok('sync');
      await ann.ok('sync');
      await ben.ok('status');
      assert.deepEqual(
        secretsIn(world).filter((at) => !at.startsWith('a1/')),
        [],
      );
      await assertCopiesAgree(ann, ben, await invite(ann, 'cem', '--via', ann.folder));
    }));
});
