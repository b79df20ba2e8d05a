/** The commands to which hints lead when a copy's own data can't be used any more. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';

describe('a damaged list of private files', () => {
  it('is rebuilt by wn fsck --repair, and lets nothing out that is uncommitted', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      for (const path of ['notes/same.md', 'notes/edited.md']) ann.write(path, 'Old.\n');
      ann.write('.wnignore', 'build\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      const changed = ['diary/a.md', 'notes/edited.md', 'notes/new.md', 'top.md'];
      for (const path of [...changed, 'build/out']) ann.write(path, 'Private.\n');
      ann.write('.wn/tree/private', '{"rules');

      assert.match((await ann.run('commit')).failure?.hint ?? '', /wn fsck --repair$/);
      assert.equal((await ann.run('fsck')).result.problems[0].file, 'tree/private');
      assert.deepEqual((await ann.ok('fsck', '--repair')).mended, ['tree/private']);
      const status = await ann.text('status');
      const named = [...status.matchAll(/wn commit (\S+) --force/g)].map(([, path]) => path);
      assert.deepEqual(named, ['diary', ...changed.slice(1)]);

      ann.write('notes/same.md', 'Later.\n');
      await ann.run('commit');
      await ann.ok('commit', 'top.md', '--force');
      await ann.ok('clone', '.', '../ben');
      const ben = world.machine('ben');
      assert.deepEqual(
        [ben.read('notes/same.md'), ben.read('notes/edited.md'), ben.read('top.md')],
        ['Later.\n', 'Old.\n', 'Private.\n'],
      );
      assert.deepEqual([ben.has('diary'), ben.has('notes/new.md')], [false, false]);
    }));
});
