/** The folders that a scan lists again, and a check that it misses nothing in the others. */
import assert from 'node:assert/strict';
import type { SimWorkDir } from '../sim/workdir.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

describe('tree/listed', () => {
  let ann: Device;
  let listed: string[];

  beforeEach(async () => {
    ann = (await World.begin(1, 1)).first;
    ann.files.save('a/b/c.md', 'c\n');
    ann.files.save('a/d.md', 'd\n');
    ann.files.save('e/f.md', 'f\n');
    await commit();
    const dir = ann.work.dir as SimWorkDir;
    const { before } = dir;
    listed = [];
    dir.before = (step, path) => {
      if (step === 'list') listed.push(path);
      before(step, path);
    };
  });

  /** Commits once the changes are old enough for their times to be trusted. */
  async function commit(): Promise<void> {
    ann.clock.jump(1_000);
    await ann.work.commit({ message: null });
    ann.clock.jump(1_000);
  }

  /** Returns the changes, and the folders that were listed to find them. */
  async function look(): Promise<{ changed: readonly string[]; folders: readonly string[] }> {
    listed.length = 0;
    const { changes, refused } = await ann.work.status();
    const changed = changes.map(({ path, change }) => `${change} ${path}`);
    return { changed: [...changed, ...refused.map(({ path }) => path)], folders: [...listed] };
  }

  it('lists nothing but the root where nothing came or went, and sees edits in place', async () => {
    assert.deepEqual(await look(), { changed: [], folders: [''] });
    ann.files.overwrite('a/b/c.md', 'C\n');
    assert.deepEqual(await look(), { changed: ['modified a/b/c.md'], folders: [''] });
    await commit();
    assert.deepEqual(await look(), { changed: [], folders: [''] });
    await ann.reopen();
    await ann.work.compact();
    assert.deepEqual((await ann.work.status()).changes, []);
  });

  it('lists a folder in which a name came or went, until that is committed', async () => {
    ann.files.save('a/b/new.md', 'new\n');
    ann.files.rm('e/f.md');
    const changed = ['added a/b/new.md', 'deleted e/f.md'];
    assert.deepEqual(await look(), { changed, folders: ['', 'a/b', 'e'] });
    await commit();
    assert.deepEqual(await look(), { changed: [], folders: [''] });
  });

  it('lists a folder again that changed right before it was listed', async () => {
    ann.files.save('a/b/new.md', 'new\n');
    await ann.work.commit({ message: null });
    ann.files.save('a/b/late.md', 'late\n'); // the same tick of the disk's clock
    assert.deepEqual((await look()).changed, ['added a/b/late.md']);
  });

  it('goes on telling of what was not taken', async () => {
    ann.files.save('a/b/con', 'a name that Windows does not have\n');
    ann.files.save(
      'e/id_rsa',
      '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmU\n',
    );
    await commit();
    const { changed } = await look();
    assert.deepEqual(changed, ['a/b/con', 'e/id_rsa']);
  });

  it('leaves out a folder with a repository of its own, itself too, until that is gone', async () => {
    ann.files.save('e/other/.git/HEAD', 'ref\n');
    ann.files.save('e/other/g.md', 'g\n');
    await commit();
    assert.equal(ann.replica.view.entry('e/other'), null);
    assert.deepEqual((await look()).changed, ['e/other']);
    ann.files.rm('e/other/.git/HEAD');
    ann.files.rm('e/other/.git');
    assert.deepEqual((await look()).changed, ['added e/other', 'added e/other/g.md']);
  });

  it('finds what other rules no longer ignore, though its folder has not changed', async () => {
    ann.files.save('.gitignore', '*.log\n');
    ann.files.save('a/b/x.log', 'x\n');
    await commit();
    assert.deepEqual(await look(), { changed: [], folders: [''] });
    ann.files.save('.gitignore', '*.tmp\n');
    ann.clock.jump(1_000);
    assert.deepEqual((await look()).changed, ['modified .gitignore', 'added a/b/x.log']);
    await ann.work.commit({ message: null, under: ['.gitignore'] });
    assert.deepEqual((await look()).changed, ['added a/b/x.log']);
  });

  it('finds a folder that was forgotten while it stayed on disk', async () => {
    const state = await ann.work.treeState();
    const gone = ['a/b', 'a/b/c.md'];
    await ann.replica.transact(() =>
      ann.replica.flush(null, [state.record({ put: [], removed: gone }, null)]),
    );
    assert.deepEqual((await look()).changed, ['added a/b', 'added a/b/c.md']);
  });
});
