/**
 * Copies in which 0.4.0 signed a message of 75 KB, and then one more commit. In `cut`, its
 * `wn fsck --repair` has also set the end of the log aside. `lap` syncs with both through a folder.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { COMMIT_MESSAGE_BYTES_MAX } from '../../src/core/limits.js';
import { inWorld } from '../world/load.js';

function unpack(root: string, desk: string): void {
  const recorded: Record<string, string> = JSON.parse(
    readFileSync(join(import.meta.dirname, 'longMessage.json'), 'utf8'),
  );
  const storage = JSON.stringify(join(root, 'storage')).slice(1, -1);
  for (const [name, packed] of Object.entries(recorded)) {
 const path = name.replace(`${desk}/`, 'desk/');
    const bytes = inflateSync(Buffer.from(packed, 'base64'));
    const content = path.endsWith('/config') ? String(bytes).replace('[STORAGE]', storage) : bytes;
    mkdirSync(dirname(join(root, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(root, path), content, { mode: path.startsWith('home') ? 0o600 : 0o644 });
  }
}

describe('a copy that 0.4.0 has broken with a long message', () => {
  for (const copy of ['whole', 'cut']) {
    it(`recovers with the changes of all commits, from a log that is ${copy}`, () => inWorld(async (world) => {
 await world.advance(3_600_000);
 const [desk, lap] = [world.machine('desk'), world.machine('lap')];
 unpack(world.root, copy);
      desk.write('plan.md', `${desk.read('plan.md')}uncommitted\n`);
      if (copy === 'whole') assert.match(await desk.text('status'), /message of over.*wn fsck --repair/);
      const found = await desk.run('fsck');
      assert.equal(found.exit, 16);
      assert.match(found.text, /run: wn fsck --repair/);
      if (copy === 'whole')
        assert.match((await desk.run('backup', '../backup')).failure!.hint!, /wn fsck --repair/);

      assert.equal((await desk.ok('fsck', '--repair')).shortenedMessages, true);
      assert.deepEqual((await desk.ok('status')).changes, [{ path: 'plan.md', change: 'modified' }]);
      assert.doesNotMatch(await desk.text('status'), /message of over/);
      await desk.ok('sync');
      await lap.ok('sync');
      assert.equal(lap.read('plan.md'), 'start\nrelease\nlater\n');
      assert.equal(lap.read('version.md'), '---\nversion: 2\n---\n');
      const [later, release] = (await lap.ok('log', 'plan.md')).items;
      assert.equal(later.msg, 'later');
      assert.equal(Buffer.byteLength(release.msg), COMMIT_MESSAGE_BYTES_MAX);
      assert.match(release.msg, /^Fixed an issue\.\n[^]*over the limit\.\]$/);

      await desk.ok('sync', '-m', 'next');
      await desk.ok('backup', '../backup');
      await lap.ok('sync');
      assert.equal(lap.read('plan.md'), 'start\nrelease\nlater\nuncommitted\n');
      const [here, there] = [await desk.ok('fsck', '--full'), await lap.ok('fsck', '--full')];
      assert.equal(here.viewHash, there.viewHash);
    }));
  }
});
