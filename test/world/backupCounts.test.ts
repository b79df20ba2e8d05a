/** A user checks a backup by comparing what the commands count. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from './load.js';

describe('a restored backup', () => {
  it('has as many commits as were saved, also after a purge', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      ann.write('a.md', 'A note.\n');
      ann.write('secret.md', 'A password.\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      await ann.ok('purge', 'secret.md', '--yes');
      const file = join(world.root, 'backup');
      const saved = await ann.ok('backup', file);
      const restored = await ann.ok('restore-backup', file, join(world.root, 'trial'));
      assert.equal(restored.commits, saved.commits);
    }));
});
