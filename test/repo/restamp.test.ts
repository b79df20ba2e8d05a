/** Commits of a clock that was ahead count once, wherever their originals have gone. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { sharedClock } from '../commands/clock.js';
import { Machine, workspaceOfTwo } from '../commands/machine.js';

const HOUR_MS = 3_600_000;
const task = (status: string, hours: number, text: string): string =>
  `---\nstatus: ${status}\nhours: ${hours}\n---\nThe task.\n${text}`;
const FILES = {
  'wn.yaml': 'types: { task: { match: "*.md", fields: { hours: { type: counter } } } }\n',
  't.md': task('todo', 0, ''),
  'a.txt': 'a\n',
};

describe('commits that were made again with the right time', () => {
  let cleanUp = (): void => undefined;
  afterEach(() => cleanUp());

  /** `lap` has made three commits with a clock that is two hours ahead. */
  async function afterWrongClock() {
    const { desk, lap, dispose } = await workspaceOfTwo(FILES);
    cleanUp = dispose;
    const at = <T>(hours: number, run: () => Promise<T>): Promise<T> =>
      sharedClock(desk).whileAhead(hours * HOUR_MS, run);
    await at(2, async () => {
      lap.write('t.md', task('doing', 3, '\nA draft of port 80.\n'));
      lap.write('new.txt', 'one\ntwo\n');
      await lap.ok('commit');
      await lap.ok('set', 't.md', 'status=review');
      await lap.ok('mv', 'a.txt', 'b.txt');
    });
    const voidCommits = async (machine: Machine): Promise<number> =>
      (await machine.ok('audit')).items.filter(({ what }: { what: string }) => what === 'dead')
        .length;
    return { desk, lap, at, voidCommits };
  }

  /** Corrects the commits, and changes all that they wrote. */
  async function workOn(lap: Machine): Promise<void> {
    assert.equal((await lap.ok('commit')).remade, 3);
    lap.write('t.md', task('done', 3, '\nFinished.\n'));
    lap.write('new.txt', 'two\n');
    await lap.ok('mv', 'b.txt', 'c.txt');
    await lap.ok('sync', '-m', 'right');
  }

  async function expectOnce(machines: readonly Machine[], more = ''): Promise<void> {
    for (const each of machines) {
      for (const command of ['fsck', 'reindex']) {
        await each.ok(command);
        const { conflicts, pending, clean } = await each.ok('status');
        assert.deepEqual([conflicts, pending, clean], [0, 0, true]);
        const files = ['t.md', 'new.txt', 'c.txt'].map((path) => each.read(path));
        assert.deepEqual(files, [task('done', 3, `\nFinished.\n${more}`), 'two\n', 'a\n']);
      }
    }
  }

  for (const way of ['nowhere', 'to a folder', 'to a copy that holds them back']) {
    it(`replace originals that went ${way}`, async () => {
      const { desk, lap, at, voidCommits } = await afterWrongClock();
      if (way !== 'nowhere') await at(2, () => lap.ok('sync'));
      if (way.endsWith('back')) await desk.ok('commit');
      await workOn(lap);
      await at(3, async () => {
        await lap.ok('sync');
        await expectOnce([lap, desk]);
        // A copy that has folded them sends them back. The others can't pass them to an earlier wn.
        const kept = way === 'to a folder' ? 3 : 0;
        assert.deepEqual([await voidCommits(lap), await voidCommits(desk)], [kept, kept]);
      });
    });
  }

  it('keep an uncommitted edit', async () => {
    const { lap } = await afterWrongClock();
    lap.write('t.md', task('review', 4, '\nA draft of port 443.\n'));
    await lap.ok('commit');
    assert.equal(lap.read('t.md'), task('review', 4, '\nA draft of port 443.\n'));
  });

  for (const hours of [0, 3])
    it(`keep an uncommitted edit in a copy that shows the originals, ${hours} hours later`, async () => {
      const { desk, lap, at } = await afterWrongClock();
      await at(2, () => lap.ok('sync'));
      desk.write('t.md', task('review', 4, '\nA draft of port 443.\n'));
      desk.write('new.txt', 'zero\none\ntwo\n');
      lap.write('new.txt', 'one\ntwo\nthree\n');
      await lap.ok('commit');
      await at(hours, async () => {
        await lap.ok('sync');
        await desk.ok('commit');
        await lap.ok('sync');
        for (const each of [desk, lap]) {
          assert.equal(each.read('t.md'), task('review', 4, '\nA draft of port 443.\n'));
          assert.equal(each.read('new.txt'), 'zero\none\ntwo\nthree\n');
          assert.equal((await each.ok('status')).conflicts, 0);
        }
      });
    });

  it('void originals that a storage keeps, also in a new copy and after more edits', async () => {
    const { desk, lap, at, voidCommits } = await afterWrongClock();
    const storage = join(desk.root, 'storage');
    mkdirSync(storage);
    for (const each of [desk, lap]) await each.ok('remote', 'add', 'box', `file:${storage}`);
    await desk.ok('sync', 'box');
    await at(2, () => lap.run('sync', 'box'));
    await workOn(lap);
    for (const each of [lap, desk]) await each.ok('sync', 'box');
    await at(3, async () => {
      for (const each of [desk, lap]) await each.ok('sync');
      assert.equal(await voidCommits(desk), 3);
      await expectOnce([lap, desk]);
      desk.write('t.md', task('done', 3, '\nFinished.\nChecked.\n'));
      await desk.ok('commit');
      await lap.ok('sync');
      const ticket = join(desk.root, 'ticket-2');
      await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
      const tab = new Machine(desk.root, 'tab');
      await tab.ok('join', ticket, tab.folder);
      await expectOnce([lap, desk, tab], 'Checked.\n');
      await desk.ok('blame', 't.md');
      await desk.ok('log', '-p');
    });
  });

  it('void originals whose time had come, and keep the work on top of those', async () => {
    const { desk, lap, at } = await afterWrongClock();
    await at(2, () => lap.ok('sync'));
    await lap.ok('commit');
    await at(3, async () => {
      desk.write('t.md', task('review', 4, '\nA draft of port 443.\n'));
      await desk.ok('commit');
      await lap.ok('sync');
      for (const each of [lap, desk, lap, desk]) {
        assert.match(each.read('t.md'), /^hours: 4$/m);
        assert.match(each.read('t.md'), /^A draft of port 443\.$/m);
        assert.equal(each.read('t.md'), desk.read('t.md'));
        assert.equal(each.read('new.txt'), 'one\ntwo\n');
        await each.ok('reindex');
        await each.ok('status');
      }
    });
  });
});
