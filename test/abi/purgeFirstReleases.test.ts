/** The first releases wrote their histories before purges existed. */
import assert from 'node:assert/strict';
import { chmodSync, cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { discard, scratch } from '../support/device.js';
import { filesBelow, findSecrets } from '../support/findSecrets.js';
import { InProcessDevice } from '../support/inProcessDevice.js';

describe('a purge of a recorded history', () => {
  for (const release of ['8c4cb6b', '5343d63f']) {
    it(`erases a file of ${release} from both copies, and keeps the rest`, async () => {
      const [top, recorded] = [scratch(), join(import.meta.dirname, release)];
      try {
        const desk = new InProcessDevice(join(top, 'desk'), 'desk');
        cpSync(join(recorded, 'workspace'), desk.root, { recursive: true });
        cpSync(join(recorded, 'repository'), join(desk.root, '.wn'), { recursive: true });
        cpSync(join(recorded, 'home'), desk.home, { recursive: true });
        for (const folder of [desk.home, join(desk.root, '.wn')]) chmodSync(folder, 0o700);
        chmodSync(join(desk.home, 'device_ed25519'), 0o600);
        // A copied repository has lost its vote, and a purge needs the group.
        await desk.json(['anchors', 'recover', '--skip', '0']);
        const copy = desk.in(join(top, 'copy'));
        await desk.json(['clone', '.', copy.root]);
        const search = (): string[] => findSecrets(filesBelow(top), /We meet on/);
        assert.ok(search().some((found) => found.startsWith('copy/.wn/')));

        await desk.json(['purge', 'notes.md', '--yes']);
        await copy.json(['sync']);
        assert.deepEqual(search(), []);
        for (const device of [desk, copy]) {
          await device.json(['fsck', '--full']);
          const [kept, original] = [device.root, join(recorded, 'workspace')].map((folder) =>
            readFileSync(join(folder, 'tasks/1.md'), 'utf8'),
          );
          assert.equal(kept, original);
        }
      } finally {
        discard(top);
      }
    });
  }
});
