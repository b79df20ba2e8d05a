/** A large text is committed in several parts. No revision may show the file as only some parts left it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { sharedClock } from './clock.js';
import { workspaceOfOne, workspaceOfTwo } from './machine.js';

const textOf = (word) =>
  Array.from({ length: 20_000 }, (_, n) => `${n},customer ${n},region one,${word} plan\n`).join('');
const [OLD, NEW] = ['id,name\n', `id,name\n${textOf('standard')}`];

describe('a change in several parts', function () {
  let desk, dispose, parts;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'plans.csv': OLD }));
    desk.write('plans.csv', NEW);
    await desk.ok('commit', '--force', '-m', 'all plans');
    parts = (await desk.ok('log', '--each')).items.filter(({ part }) => part);
    assert.ok(parts.length > 0, 'the change fits into one commit');
  });
  afterEach(() => dispose());

  async function restoredAt(revision) {
    await desk.ok('restore', 'plans.csv', '--at', revision, '--to', 'then');
    const text = desk.read('then/plans.csv');
    desk.remove('then');
    return text;
  }

  it('is whole at the id of a part, and absent at the stamp of a part', async () => {
    for (const { commit, hlc } of parts) {
      assert.ok((await restoredAt(commit)) === NEW, `the file at ${commit} is cut off`);
      assert.ok((await restoredAt(hlc)) === OLD, `the file at ${hlc} has a part of the change`);
    }
  });

  it('is taken back whole by the hint of wn restore', async () => {
    const { text, notices } = await desk.run('restore', 'plans.csv');
    const [, revision] = /before the last change: .* --at (\w+)/.exec(text + notices);
    assert.ok((await restoredAt(revision)) === OLD, `${revision} isn't before the change`);
  });
});

describe('a commit of a colleague between two parts of a change', function () {
  let lap, dispose;

  before(async () => {
    let desk;
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'plans.csv': OLD, 'notes.md': 'one\n' }));
    // While the clock stands, each operation counts the stamp up, on both devices from the same time.
    const clock = sharedClock(desk);
    clock.stoppedAtMs = clock.wallMs() + 1000;
    desk.write('plans.csv', NEW);
    await desk.ok('commit', '--force', '-m', 'all plans');
    for (const text of ['one\ntwo\n', 'one\ntwo\nthree\n']) {
      lap.write('notes.md', text);
      await lap.ok('commit', '-m', 'notes');
    }
    await lap.ok('sync');
    const [last, between, ...older] = (await lap.ok('log', '--each')).items;
    assert.deepEqual([last.msg, between.msg], ['all plans', 'notes']);
    assert.ok(older.some(({ part }) => part));
  });
  after(() => dispose());

  it('has none of the change as HEAD~1', async () => {
    await lap.ok('restore', 'plans.csv', 'notes.md', '--at', 'HEAD~1', '--to', 'then');
    assert.equal(lap.read('then/notes.md'), 'one\ntwo\nthree\n');
    assert.ok(lap.read('then/plans.csv') === OLD, 'the file has a part of the change');
  });

  it('has none of the change in an export to Git', async () => {
    const out = join(lap.root, 'out');
    lap.env.PATH = process.env.PATH;
    await lap.ok('export', 'git', out);
    const git = (...args) =>
      execFileSync('git', ['-C', out, ...args], { encoding: 'utf8', maxBuffer: Infinity });
    assert.equal(git('log', '--format=%s', '--', 'plans.csv'), 'all plans\nimport\n');
    assert.ok(git('show', 'HEAD:plans.csv') === NEW, 'the newest version is cut off');
  });
});
