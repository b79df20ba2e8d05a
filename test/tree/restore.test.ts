/** Another program changes the folder during a restore. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import { frontierNow } from '../../src/repo/history/frontier.js';
import type { Moment } from '../../src/repo/past/past.js';
import { restoreAt } from '../../src/tree/history/restore.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const ALL = { paths: [''], message: null, strong: false };

describe('a restoring', () => {
  let ann: Device;
  let then: Moment;

  beforeEach(async () => {
    const world = await World.begin(0, 1);
    ann = world.first;
    ann.files.save('a.md', 'a\n');
    await ann.work.commit({ message: null });
    then = { frontier: frontierNow(ann.replica.history), time: 1n << 62n, strong: null };
  });

  it('keeps what is typed before it writes', async () => {
    ann.files.save('a.md', 'changed\n');
    const { work } = ann;
    const transact = work.transact.bind(work);
    let steps = 0;
    // The first transaction finds the drafts, the second writes.
    work.transact = (run) => {
      if (++steps === 2) ann.files.save('a.md', 'typed\n');
      return transact(run);
    };
    await restoreAt(work, ALL, then, work);
    assert.equal(ann.files.text('a.md'), 'a\n');
    const { storage } = ann.ports;
    const [saved = ''] = await storage.list('tree/saved');
    assert.equal(Buffer.from((await storage.read(saved)) ?? []).toString(), 'typed\n');
  });

  it('keeps the token in its hint if the group doesn’t answer', async () => {
    ann.files.save('a.md', 'changed\n');
    const commit = () => Promise.reject(new WnError('no_quorum', 'no anchor answers'));
    const error = await restoreAt(ann.work, ALL, then, { commit }).catch((thrown) => thrown);
    assert.match(
      error.printedFor({ command: 'restore', flags: { token: 7 } }).hint,
      /isn’t committed; try again: wn commit --strong --token 7$/,
    );
  });

  it('revives nothing where another process has committed its files as new ones', async () => {
    ann.files.rm('a.md');
    await ann.work.commit({ message: null });
    await restoreAt(ann.work, ALL, then, {
      commit: async (options) => {
        await ann.work.commit({ message: null });
        return ann.work.commit(options);
      },
    });
    assert.equal(ann.files.text('a.md'), 'a\n');
    assert.equal(ann.replica.view.entry('a.md')?.united.length, 1);
  });

  for (const [what, path, text] of [
    ['edited', 'd/a.md', 'a\nb\n'],
    ['moved', 'e/a.md', 'a\n'],
  ] as const) {
    it(`brings a deleted folder back as it was, though somebody has ${what} a file`, async () => {
      const world = await World.begin(0, 2);
      const [one, other] = [world.first, world.device(1)];
      one.files.save('d/a.md', 'a\n');
      await one.work.commit({ message: null });
      await world.sync(one, other);
      then = { frontier: frontierNow(one.replica.history), time: 1n << 62n, strong: null };
      one.files.rm('d');
      other.files.rm('d');
      other.files.save(path, text);
      await other.work.commit({ message: null });
      await world.sync(one, other);
      await restoreAt(one.work, ALL, then, one.work);
      assert.equal(one.files.text('d/a.md'), 'a\n');
      const entry = one.replica.view.entry('d/a.md');
      assert.equal(entry && one.replica.view.text(entry.node), 'a\n');
    });
  }
});
