import assert from 'node:assert/strict';
import { styleFor } from '../../src/cli/output.js';
import { memoryContext, memorySink } from '../cli/memory.js';
import { localDay, localTimeText, parseLocalTime } from '../../src/core/text/localTime.js';
import { parseDate } from '../../src/tree/fields/dates.js';
import { workspaceOfTwo, type Machine } from './machine.js';

describe('finding the past', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  const listed = async (...words: string[]): Promise<string[]> =>
    ((await desk.ok('list', ...words)).items as { path: string }[]).map(({ path }) => path);

  before(async () => {
    ({ desk, dispose } = await workspaceOfTwo({
      'food/a.md': 'lemon cake\n',
      'food/b.md': 'soup\n',
      'c.md': '---\ndue: 2001-01-01\n---\n',
    }));
  });
  after(() => dispose());

  it('lists, shows and restores deleted files', async () => {
    desk.remove('food');
    await desk.ok('commit', '-am', 'tidy');
    assert.deepEqual(await listed('--deleted'), ['food/a.md', 'food/b.md']);
    assert.deepEqual(await listed('--deleted', 'cake'), ['food/a.md']);
    assert.deepEqual(await listed('--at', 'HEAD^', 'food'), ['food/a.md', 'food/b.md']);
    assert.equal((await desk.ok('show', 'HEAD~1:food/b.md', '--json')).body, 'soup\n');
    await desk.ok('restore', '.', '--at', 'HEAD~1', '--to', '../old');
    assert.equal(desk.read('../old/food/b.md'), 'soup\n');
    await assert.rejects(desk.ok('restore', '.', '--to', '../old'));
    await desk.ok('restore', 'food');
    assert.equal(desk.read('food/a.md'), 'lemon cake\n');
    assert.deepEqual(await listed('--deleted'), []);
  });

  it('makes no folder for a time before the first file', async () => {
    for (const path of ['.', 'food']) {
      const { failure } = await desk.run('restore', path, '--at', '2001-01-01', '--to', 'early');
      assert.equal(failure?.code, 'not_found');
    }
    assert.deepEqual((await desk.ok('status')).changes, []);
  });

  it('restores a file whose folder was renamed since', async () => {
    await desk.ok('rm', 'food/b.md');
    await desk.ok('mv', 'food', 'meals');
    await desk.ok('restore', 'meals/b.md');
    assert.equal(desk.read('meals/b.md'), 'soup\n');
  });

  it('searches for plain words, and compares with today', async () => {
    assert.deepEqual(await listed('cake', 'lemon'), ['meals/a.md']);
    assert.deepEqual([await listed('due<today'), await listed('due=today')], [['c.md'], []]);
  });

  it('discards an edit without a commit, and keeps it for --saved', async () => {
    const { commit } = await desk.ok('show', 'HEAD');
    desk.write('meals/b.md', 'oops\n');
    await desk.ok('restore', '.', '--discard');
    await desk.ok('commit');
    assert.equal(desk.read('meals/b.md'), 'soup\n');
    assert.equal((await desk.ok('show', 'HEAD')).commit, commit);
    await desk.ok('restore', 'meals/b.md', '--saved');
    assert.equal(desk.read('meals/b.md'), 'oops\n');
  });

  it('reads and prints local times across the end of summer time', () => {
    const zone = process.env['TZ'];
    process.env['TZ'] = 'America/Los_Angeles';
    try {
      const nowMs = Date.parse('2025-11-04T03:00Z');
      assert.equal(localDay(nowMs), '2025-11-03');
      assert.equal(parseLocalTime('Tuesday noon', nowMs), Date.parse('2025-10-28T19:00Z'));
      assert.equal(parseLocalTime('yesterday 3pm', nowMs), Date.parse('2025-11-02T23:00Z'));
      assert.equal(parseLocalTime('9:30:15', nowMs), Date.parse('2025-11-03T17:30:15Z'));
      assert.equal(parseLocalTime('25:00', nowMs), null);
      assert.equal(parseDate(localTimeText(nowMs)), nowMs);
      const iso = '2025-11-04T03:00:07.000Z';
      const shown = (isTty: boolean) =>
        styleFor(memoryContext({ stdout: memorySink({ isTty }) })).exactTime(iso);
      assert.deepEqual([shown(true), shown(false)], ['2025-11-03 19:00:07-08:00', iso]);
      assert.equal(parseDate(shown(true)), Date.parse(iso));
    } finally {
      if (zone === undefined) delete process.env['TZ'];
      else process.env['TZ'] = zone;
    }
  });
});
