/** Kills `wn purge`, or the anchor while it erases. `npm run soak -- purge-kills` runs many seeds. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import {
  assertCopiesAgree,
  BUCKET,
  invite,
  secretsIn,
  startWorkspace,
  writeMoreSecrets,
} from './secrets.js';

/** About as many as the process has from the command's start to its end. */
const EVENTS = { founder: 330, anchor: 380, storage: 400 } as const;

export function runPurgeKill(seed: number): Promise<void> {
  return inWorld(
    async (world) => {
      const decider = (['founder', 'anchor', 'storage'] as const)[seed % 3]!;
      const ann = await startWorkspace(world);
      await ann.ok('remote', 'add', 'bucket', BUCKET);
      const anchor = decider === 'anchor' ? await world.machine('a1').serveAnchor() : null;
      if (decider !== 'founder') await ann.ok('anchors', 'add', anchor?.address ?? 'bucket');
      await writeMoreSecrets(ann);
      await ann.ok('sync');
      const others = ['other.md', 'made.md', 'photo.bin'].map((path) => [path, ann.read(path)]);
      const keep = seed % 4 === 0;
      if (keep) {
        for (const path of ['scan.bin', 'SECRET-created.md'])
          await ann.ok('rm', `private/${path}`, '--strong');
        ann.write('private/login.md', 'Nothing to hide.\n');
        others.push(['private/login.md', 'Nothing to hide.\n']);
      }
      const line = ['purge', 'private', '--yes', ...(keep ? ['--keep'] : [])];
      const command = ann.start(...line);
      const victim = anchor !== null && seed % 2 === 1 ? anchor.command : command;
      const events = victim.process.events + world.random.int(1, EVENTS[decider]);
      await world.until(() => !command.isRunning || victim.process.events >= events);
      await victim.kill();
      if (victim !== command) {
        await world.machine('a1').serveAnchor();
        await command.wait();
      }

      await ann.ok('status');
      const pattern = /SECRET-(?!message)[a-z]+/;
      const isOrdered = (await ann.ok('purge', '--status')).purges.length > 0;
      if (isOrdered)
        assert.deepEqual(
          secretsIn(world, pattern, ann.folder).filter((place) => !place.includes('.segments')),
          [],
        );
      await world.advance(3_000);
      const { exit } = await ann.run('sync', '--commit');
      const isLost = (await ann.ok('purge', '--status')).purges.length === 0;
      // An ordinary commit can't remove a field that the group owns, so it leaves that file out.
      assert.equal(exit, isLost && keep ? 3 : 0);
      if (isLost) await ann.ok(...line);
      await world.advance(3_000);
      const ben = await invite(ann, 'ben');
      assert.deepEqual(secretsIn(world, pattern), []);
      for (const [path, text] of others)
        assert.deepEqual([ann.read(path!), ben.read(path!)], [text, text]);
      await ann.ok('claim', 'other.md');
      await assertCopiesAgree(ann, ben);
    },
    { seed },
  );
}
