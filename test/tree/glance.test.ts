/** What `wn status` reads and stores when many files were touched, moved or edited. */
import assert from 'node:assert/strict';
import { waitForLock } from '../../src/repo/lock.js';
import type { SimWorkDir } from '../sim/workdir.js';
import type { Device } from '../simulation/device.js';
import { Dead } from '../simulation/fuse.js';
import { World } from '../simulation/world.js';

/** Just enough for the stamps to be worth storing. */
const PATHS = Array.from({ length: 256 }, (_, at) => `src/${at % 4}/${at}.txt`);
const textOf = (path: string): string => `one of ${path}\ntwo of ${path}\nthree of ${path}\n`;

describe('a glance at the changes', () => {
  let ann: Device;

  beforeEach(async () => {
    ann = (await World.begin(1, 1)).first;
    for (const path of PATHS) ann.files.save(path, textOf(path));
    await commit();
  });

  async function commit(): Promise<void> {
    ann.clock.jump(5_000);
    await ann.work.commit({ message: null, force: true });
    ann.clock.jump(5_000);
  }

  function touch(paths = PATHS): void {
    for (const path of paths) ann.files.chmod(path, false);
    ann.clock.jump(5_000);
  }

  /** The changes that a new process shows, and the number of files that it reads. */
  async function glance(isGlance = true, onRead = (): void => undefined) {
    await ann.reopen();
    const dir = ann.work.dir as SimWorkDir;
    const [{ before }, read] = [dir, new Set<string>()];
    dir.before = (step, path) => {
      if (step === 'read' && path.endsWith('.txt')) {
        read.add(path);
        onRead();
      }
      before(step, path);
    };
    const { changes } = await ann.work.status(undefined, undefined, { isGlance });
    dir.before = before;
    return { changes: changes.map(({ change, path }) => `${change} ${path}`), read: read.size };
  }

  const [READS_ALL, READS_NONE] = [
    { changes: [], read: PATHS.length },
    { changes: [], read: 0 },
  ];

  it('reads touched files once, and still sees a later edit of the same size', async () => {
    touch();
    assert.deepEqual([await glance(), await glance()], [READS_ALL, READS_NONE]);
    ann.files.overwrite(PATHS[0]!, textOf(PATHS[0]!).toUpperCase());
    assert.deepEqual((await glance()).changes, [`modified ${PATHS[0]}`]);
  });

  it('stores nothing after a short reading, for files of this moment, or for other callers', async () => {
    touch(PATHS.slice(1));
    assert.deepEqual([(await glance()).read, (await glance()).read], [255, 255]);
    for (const path of PATHS) ann.files.chmod(path, false);
    assert.deepEqual(await glance(), READS_ALL);
    ann.clock.jump(5_000);
    assert.deepEqual([await glance(false), await glance()], [READS_ALL, READS_ALL]);
  });

  it('leaves the lock free while it reads, and stores nothing if another process has it', async () => {
    touch();
    const other = ann.disk.open();
    let release: (() => void) | null = null;
    assert.deepEqual(
      await glance(true, () => (release ??= ann.disk.lock('lock', other))),
      READS_ALL,
    );
    assert.notEqual(release, null);
    release!();
    assert.deepEqual([await glance(), await glance()], [READS_ALL, READS_NONE]);
    (await waitForLock(ann.replica.ports, 0))();
  });

  it('does not write over a record that was stored during its scan', async () => {
    touch();
    const path = PATHS[0]!;
    const { work, replica } = ann;
    const { interruptible } = replica.progress;
    replica.progress.interruptible = async (scan) => {
      replica.progress.interruptible = interruptible;
      const found = scan();
      ann.files.overwrite(path, 'another text\n');
      await commit();
      return found;
    };
    await work.status(undefined, undefined, { isGlance: true });
    assert.deepEqual(await glance(), READS_NONE);
  });

  it('shows the changes although the disk fails, and the next commit works', async () => {
    touch();
    await ann.reopen();
    ann.disk.plan('write', /tree\/journal/);
    assert.deepEqual((await ann.work.status(undefined, undefined, { isGlance: true })).changes, []);
    ann.files.overwrite(PATHS[0]!, 'another text\n');
    await commit();
    assert.deepEqual(await glance(), READS_NONE);
  });

  it('loses no edit if it is killed at any step', async () => {
    for (let step = 1, isKilled = true; isKilled; step++) {
      ann.files.overwrite('step.md', `step ${step}\n`);
      touch();
      isKilled = false;
      const dead = new Promise<void>((resolve) =>
        ann.fuse.arm(step, () => ((isKilled = true), ann.kill(), resolve())),
      );
      const status = ann.work.status(undefined, undefined, { isGlance: true });
      await Promise.race([
        dead,
        status.catch((error: unknown) => assert.ok(error instanceof Dead)),
      ]);
      assert.ok(isKilled || step > 2);
      ann.kill();
      ann.restart();
      await ann.open();
      assert.match((await glance()).changes.join(), /^\w+ step\.md$/);
      await commit();
      assert.deepEqual(await glance(), READS_NONE);
    }
  });

  it('stores that a mode is no longer this copy’s own', async () => {
    const path = PATHS[0]!;
    await ann.work.transact((state) => {
      const privacy = { isPrivate: false, hasOwnMode: true };
      return state.store(ann.replica, [{ ...state.entries.get(path)!, privacy }]);
    });
    touch();
    await glance();
    ann.work.dir.setPrivate(path, true);
    assert.deepEqual((await glance()).changes, [`modified ${path}`]);
  });

  it('stores new inode numbers only while no change waits for a commit', async () => {
    for (const path of PATHS) ann.files.save(path, textOf(path));
    ann.files.save('new.md', 'new\n');
    ann.clock.jump(5_000);
    assert.deepEqual([(await glance()).read, (await glance()).read], [256, 256]);
    ann.files.rm('new.md');
    assert.deepEqual([await glance(), await glance()], [READS_ALL, READS_NONE]);
  });

  it('reads only the edited files of a renamed folder, and the commit takes those edits', async () => {
    ann.files.move('src', 'lib');
    ann.files.overwrite('lib/0/0.txt', textOf('src/0/0.txt').toUpperCase());
    const { changes, read } = await glance();
    assert.deepEqual([changes.filter((each) => !each.startsWith('moved')), read], [[], 1]);
    await commit();
    const textAt = (path: string) => ann.replica.view.text(ann.replica.view.entry(path)!.node);
    assert.equal(textAt('lib/0/0.txt'), textOf('src/0/0.txt').toUpperCase());
    assert.equal(textAt('lib/1/1.txt'), textOf('src/1/1.txt'));
  });

  it('shows a swap of edited files among 64 edits, and leaves it to the commit among more', async () => {
    const [soup, cake] = [
      'Pea soup\nwith smoked ham\nand bread\n',
      'Walnut cake\nfrom the bakery\nnext door\n',
    ];
    ann.files.save('a.txt', soup);
    ann.files.save('b.txt', cake);
    await commit();
    const { node } = ann.replica.view.entry('a.txt')!;
    ann.files.save('a.txt', `${cake}today\n`);
    ann.files.save('b.txt', `${soup}today\n`);
    const moves = async (): Promise<readonly string[]> =>
      (await glance()).changes.filter((each) => each.startsWith('moved'));
    for (const path of PATHS.slice(0, 62)) ann.files.save(path, `${textOf(path)}more\n`);
    assert.deepEqual(await moves(), ['moved a.txt', 'moved b.txt']);
    ann.files.save(PATHS[62]!, `${textOf(PATHS[62]!)}more\n`);
    assert.deepEqual(await moves(), []);
    ann.files.rm(PATHS[99]!);
    ann.files.save('99.txt', `${textOf(PATHS[99]!)}more\n`);
    assert.deepEqual(await moves(), ['moved 99.txt']);
    await commit();
    assert.equal(ann.replica.view.pathOf(node), 'b.txt');
  });
});
