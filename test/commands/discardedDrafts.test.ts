/** What a person discards reaches no commit, and stays on the device for seven days. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { TEXT_BYTES_MAX } from '../../src/core/limits.js';
import { needs } from '../support/needs.js';
import { sharedClock } from './clock.js';
import { workspaceOfTwo, type Machine } from './machine.js';

const DRAFT = 'I quit.\n';
const DAY_MS = 86_400_000;

describe('a discarded draft', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  /** The commit in which `d/a.md` is `one`, and `d/gone.md` exists. */
  let old: string;

  const savedFiles = (): string[] => {
    const folder = join(desk.folder, '.wn/tree/saved');
    return fs.existsSync(folder) ? fs.readdirSync(folder).map((name) => join(folder, name)) : [];
  };
  const assertUnsent = async (): Promise<void> => {
    await desk.ok('commit');
    await lap.ok('sync');
    const commitsWith = async (words: string): Promise<number> =>
      (await lap.forScript('log', '-S', words, '--json')).items.length;
    assert.notEqual(await commitsWith('Something else'), 0);
    assert.equal(await commitsWith(DRAFT.trim()), 0);
  };

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'd/a.md': 'one\n', 'd/gone.md': 'gone\n' }));
    old = (await desk.ok('log', 'd/a.md')).items[0].commit;
    desk.write('d/a.md', 'two\n');
    desk.remove('d/gone.md');
    await desk.ok('commit');
    desk.write('d/later.md', 'Something else entirely.\n');
    await desk.ok('commit');
  });
  afterEach(() => dispose());

  for (const [path, line] of [
    ['d/a.md', 'rm --force d/a.md'],
    ['d/a.md', 'rm --force --strong d/a.md'],
    ['d/a.md', 'rm --force d'],
    ['d/sub/new.md', 'rm --force d'],
    ['d/a.md', 'restore d/a.md --at OLD'],
    ['d/a.md', 'restore d/a.md --at OLD --strong'],
    ['d/a.md', 'restore . --at HEAD'],
    ['d/gone.md', 'restore d --at OLD'],
    ['d/later.md', 'restore . --at OLD --exact'],
    ['d/sub/new.md', 'restore . --at OLD --exact'],
  ] as const) {
    it(`in ${path} isn’t sent after ${line}, and --saved brings it back`, async () => {
      desk.write(path, DRAFT);
      const { exit, notices } = await desk.run(...line.replace('OLD', old).split(' '));
      assert.equal(exit, 0);
      assert.match(notices, new RegExp(`wn restore (--saved ${path}|${path} --saved)`));
      assert.deepEqual((await desk.ok('status')).changes, []);
      await assertUnsent();
      await desk.ok('restore', path, '--saved', ...(line.includes('--strong') ? ['--strong'] : []));
      assert.deepEqual((await desk.ok('status')).changes, []);
      await lap.ok('sync');
      assert.equal(lap.read(path), DRAFT);
    });
  }

  for (const line of ['rm --force d/a.md', 'rm --force d']) {
    for (const how of ['edited', 'deleted']) {
      it(`leaves wn undo able to bring back the file that was ${how} before ${line}`, async () => {
        if (how === 'edited') desk.write('d/a.md', DRAFT);
        else desk.remove('d/a.md');
        await desk.ok(...line.split(' '));
        await desk.ok('undo');
        assert.equal(desk.read('d/a.md'), 'two\n');
        assert.deepEqual((await desk.ok('status')).changes, []);
      });
    }
  }

  it('brings a deleted file back with its history', async () => {
    const { id } = await desk.ok('show', 'd/a.md');
    desk.write('d/a.md', DRAFT);
    await desk.ok('rm', '--force', 'd');
    await desk.ok('restore', 'd/a.md', '--saved');
    assert.ok(id);
    assert.equal((await desk.ok('show', 'd/a.md')).id, id);
    assert.deepEqual(desk.files(), ['d/a.md']);
  });

  it('isn’t sent if --saved replaces it', async () => {
    desk.write('d/a.md', 'three\n');
    await desk.ok('restore', 'd/a.md');
    desk.write('d/a.md', DRAFT);
    await desk.ok('restore', 'd/a.md', '--saved');
    assert.equal(desk.read('d/a.md'), 'three\n');
    await assertUnsent();
    await desk.ok('restore', 'd/a.md', '--saved');
    assert.equal(desk.read('d/a.md'), DRAFT);
  });

  describe('is written by --saved --to', () => {
    const readOut = (path: string) => fs.readFileSync(join(desk.root, 'out', path), 'utf8');
    const writeOut = (path: string) =>
      desk.ok('restore', path, '--saved', '--to', join(desk.root, 'out'));

    it('behind a later draft and a merge, and none of them is sent', async () => {
      for (const text of ['wanted\n', DRAFT]) {
        desk.write('d/a.md', text);
        await desk.ok('restore', 'd/a.md');
      }
      await lap.ok('sync');
      desk.write('d/a.md', 'two\nmine\n');
      lap.write('d/a.md', 'theirs\ntwo\n');
      await lap.ok('sync', '-m', 'theirs');
      await writeOut('d/a.md');
      assert.deepEqual(
        [1, 2, 3].map((number) => readOut(`${number}/d/a.md`)),
        ['two\nmine\n', DRAFT, 'wanted\n'],
      );
      assert.equal(desk.read('d/a.md'), 'theirs\ntwo\nmine\n');
      await assertUnsent();
      const { notices } = await desk.run('restore', 'd/a.md', '--saved');
      assert.match(notices, /newest of 3 saved versions.*wn restore d\/a.md --saved --to DIR/);
    });

    it('for a deleted folder, whose files --saved alone names', async () => {
      for (const path of ['d/a.md', 'd/sub/new.md']) desk.write(path, DRAFT);
      await desk.ok('rm', '--force', 'd');
      const { failure } = await desk.run('restore', 'd', '--saved');
      assert.match(failure.message, /saved versions of d\/a.md, d\/sub\/new.md/);
      assert.match(failure.hint, /wn restore d\/a.md --saved;.*wn restore d --saved --to DIR/);
      await writeOut('d');
      assert.deepEqual([readOut('1/d/a.md'), readOut('1/d/sub/new.md')], [DRAFT, DRAFT]);
      assert.deepEqual(desk.files(), []);
    });

    it('with its mode, and never through a saved link', async function () {
      needs(this, 'file modes', 'symlinks');
      desk.write('d/own/notes.md', DRAFT);
      fs.chmodSync(join(desk.folder, 'd/own'), 0o700);
      await desk.ok('rm', '--force', 'd');
      await desk.ok('undo');
      fs.symlinkSync('.', join(desk.folder, 'd/own'));
      sharedClock(desk).aheadMs = 1000;
      await desk.ok('rm', '--force', 'd');
      await writeOut('.');
      assert.deepEqual(fs.readdirSync(join(desk.root, 'out/1/d')), ['own']);
      assert.equal(readOut('2/d/own/notes.md'), DRAFT);
      assert.equal(fs.statSync(join(desk.root, 'out/2/d/own')).mode & 0o777, 0o700);
    });

    it('only outside the workspace, where no commit takes it', async () => {
      desk.write('d/a.md', DRAFT);
      await desk.ok('restore', 'd/a.md');
      assert.equal((await desk.run('restore', 'd/a.md', '--saved', '--to', 'DIR')).exit, 2);
      assert.ok(!desk.has('DIR'));
    });
  });

  it('stays if it is a new file that is named, and no hint says to commit it', async () => {
    desk.write('d/new.md', DRAFT);
    for (const line of ['rm', 'rm --force', 'restore']) {
      const { failure } = await desk.run(...line.split(' '), 'd/new.md');
      assert.equal(failure.code, 'not_found');
      assert.doesNotMatch(failure.hint, /commit/);
    }
    assert.equal(desk.read('d/new.md'), DRAFT);
  });

  it('isn’t sent if a colleague’s change has waited for it', async () => {
    desk.write('d/a.md', '\0first');
    await desk.ok('commit');
    await lap.ok('sync');
    desk.write('d/a.md', `\0${DRAFT}`);
    lap.write('d/a.md', '\0theirs');
    await lap.run('sync', '-m', 'theirs');
    await desk.ok('restore', 'd/a.md', '--at', old);
    await lap.ok('sync');
    assert.deepEqual([desk.read('d/a.md'), lap.read('d/a.md')], ['one\n', 'one\n']);
    assert.deepEqual((await desk.ok('conflicts')).items, []);
  });

  it('leaves the drafts beside it uncommitted', async () => {
    desk.write('d/later.md', DRAFT);
    desk.write('d/new.md', DRAFT);
    await desk.ok('restore', 'd', '--at', old);
    assert.deepEqual(
      (await desk.ok('status')).changes.map(({ path, change }) => `${change} ${path}`),
      ['modified d/later.md', 'added d/new.md'],
    );
  });

  it('reaches no commit after random changes on disk, and can be read again', async () => {
    const paths = ['d/a.md', 'd/gone.md', 'd/later.md', 'd/sub/new.md', 'e/a.md'];
    const path = fc.constantFrom(...paths);
    const change = fc.tuple(fc.constantFrom('write', 'rename', 'remove'), path, path);
    const line = fc.constantFrom(
      'rm -f d',
      `restore . --at ${old}`,
      `restore . --at ${old} --exact`,
    );
    const start = (await desk.ok('log', 'd/later.md')).items[0].commit;
    const rounds = await fc.sample(
      fc.tuple(fc.array(change, { minLength: 2, maxLength: 5 }), line),
      25,
    );
    for (const [round, [changes, words]] of rounds.entries()) {
      const what = JSON.stringify([changes, words]);
      for (const [kind, from, to] of changes) {
        if (kind === 'write') desk.write(from, `${DRAFT}${round} ${from}\n`);
        else if (kind === 'remove' && desk.has(from)) desk.remove(from);
        else if (desk.has(from)) desk.rename(from, to);
      }
      const drafts = desk
        .files()
        .map((each) => desk.read(each))
        .filter((text) => text.includes(DRAFT));
      await desk.ok(...words.split(' '));
      const kept = [
        ...desk.files().map((each) => desk.read(each)),
        ...savedFiles().map((file) => fs.readFileSync(file, 'utf8')),
      ];
      for (const text of drafts) assert.ok(kept.includes(text), what);
      if (words.includes(old)) {
        const shown = (each: string) => desk.ok('show', each, '--json');
        assert.deepEqual(
          [(await shown('d/a.md')).body, (await shown('d/gone.md')).body],
          ['one\n', 'gone\n'],
          what,
        );
      }
      await desk.ok('restore', '.', '--at', start, '--exact');
      assert.deepEqual(desk.files(), ['d/a.md', 'd/later.md'], what);
      assert.deepEqual((await desk.ok('status')).changes, [], what);
    }
    await assertUnsent();
  });

  it('stays in its file if the delete fails', async () => {
    desk.write('d/a.md', 'decided\n');
    await desk.ok('commit', '--strong');
    desk.write('d/a.md', DRAFT);
    desk.write('d/sub/new.md', DRAFT);
    assert.equal((await desk.run('rm', '--force', 'd')).failure?.code, 'conflict');
    assert.deepEqual([desk.read('d/a.md'), desk.read('d/sub/new.md')], [DRAFT, DRAFT]);
    assert.deepEqual(savedFiles(), []);
  });

  it('comes back with its mode, in its private folder, or as a link', async function () {
    needs(this, 'file modes', 'symlinks');
    const at = (path: string): string => join(desk.folder, path);
    desk.write('d/own/notes.md', DRAFT);
    desk.write('d/run.sh', DRAFT);
    fs.chmodSync(at('d/own'), 0o700);
    fs.chmodSync(at('d/run.sh'), 0o700);
    fs.symlinkSync('run.sh', at('d/link'));
    await desk.ok('rm', '--force', 'd');
    assert.ok(!desk.has('d'));
    for (const path of ['d/own/notes.md', 'd/run.sh', 'd/link'])
      await desk.ok('restore', path, '--saved');
    for (const path of ['d/own', 'd/run.sh'])
      assert.equal(fs.statSync(at(path)).mode & 0o777, 0o700);
    assert.equal(fs.readlinkSync(at('d/link')), 'run.sh');
  });

  it('comes back whole if it is too large for a text', async () => {
    const large = Buffer.alloc(TEXT_BYTES_MAX + 1, '\0draft');
    desk.write('d/a.md', large);
    await desk.ok('rm', '--force', 'd/a.md');
    await desk.ok('restore', 'd/a.md', '--saved');
    assert.ok(fs.readFileSync(join(desk.folder, 'd/a.md')).equals(large));
  });

  it('stays for seven days at any size', async () => {
    desk.write('d/a.md', DRAFT);
    await desk.ok('rm', '--force', 'd/a.md');
    const [saved] = savedFiles();
    fs.truncateSync(saved, 300 * 2 ** 20);
    sharedClock(desk).aheadMs = 7 * DAY_MS - 3_600_000;
    await desk.ok('gc');
    assert.ok(fs.existsSync(saved));
    sharedClock(desk).aheadMs = 7 * DAY_MS + 1;
    await desk.ok('gc');
    assert.deepEqual(savedFiles(), []);
  });

  describe('is erased by a purge', () => {
    it('of its file, which leaves the other drafts', async () => {
      desk.write('d/a.md', DRAFT);
      desk.write('d/new.md', 'Keep me.\n');
      await desk.ok('rm', '--force', 'd');
      await desk.ok('purge', 'd/a.md', '--yes');
      assert.ok(savedFiles().every((file) => !/I quit|a\.md/.test(fs.readFileSync(file, 'utf8'))));
      await desk.ok('restore', 'd/new.md', '--saved');
    });

    it('of its folder, if it was never committed', async () => {
      desk.write('d/sub/new.md', DRAFT);
      await desk.ok('rm', '--force', 'd');
      await desk.ok('purge', 'd', '--yes');
      assert.deepEqual(savedFiles(), []);
    });

    it('of the file that --saved has made of it, under a later name', async () => {
      desk.write('d/new.md', DRAFT);
      await desk.ok('rm', '--force', 'd');
      await desk.ok('restore', 'd/new.md', '--saved');
      await desk.ok('mv', 'd/new.md', 'letter.md');
      await desk.ok('purge', 'letter.md', '--yes');
      assert.deepEqual(savedFiles(), []);
    });

    it('of the file from which it was renamed', async () => {
      desk.rename('d/later.md', 'd/renamed.md');
      await desk.ok('rm', '--force', 'd');
      assert.notDeepEqual(savedFiles(), []);
      await desk.ok('purge', 'd/later.md', '--yes');
      assert.deepEqual(savedFiles(), []);
    });
  });
});
