/** Text that people write in a file of the strong log: nothing of it is lost. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { packBase, unpackBase } from '../../src/tree/snapshot/entry.js';
import type { WorkCopy } from '../../src/tree/commit/workCopy.js';
import { doingAfter } from './doingafter.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';

/** Makes entries as they were before texts of the strong log had versions of their own. */
function forgetVersions(work: WorkCopy): Promise<void> {
  return work.transact(async (state) => {
    const put = [...state.entries.values()].flatMap((entry) => {
      if (entry.base === null) return [];
      return [{ ...entry, base: packBase({ ...unpackBase(entry.base), heads: [] }) }];
    });
    await work.replica.flush(null, [state.record({ put, removed: [] }, null)]);
  });
}

describe('text in files that the group decides over', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'one\ntwo\n' }));
    lap = new Machine(desk.root, 'lap');
    await lap.ok('clone', desk.folder, lap.folder, '--as', 'lap', '--act', 'write,strong');
    // This commit registers the device, so that later commits hold nothing else.
    await lap.ok('commit');
  });
  afterEach(() => dispose());

  it('edits that are not committed merge with what a strong commit made of the file', async () => {
    lap.write('a.md', 'one\ntwo\nlocal\n');
    desk.write('a.md', 'one\ntwo\nfour\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    assert.equal(lap.read('a.md'), 'one\ntwo\nlocal\nfour\n');
    // Once more, from one strong text to the next.
    desk.write('a.md', 'zero\none\ntwo\nfour\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    assert.equal(lap.read('a.md'), 'zero\none\ntwo\nlocal\nfour\n');
    await lap.ok('commit', '--strong');
    await lap.ok('sync');
    assert.equal(desk.read('a.md'), 'zero\none\ntwo\nlocal\nfour\n');
  });

  it('so do edits of what was released and has been edited since', async () => {
    desk.write('a.md', 'one\ntwo\nfour\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    lap.write('a.md', 'one\ntwo\nfour\nlocal\n');
    await desk.ok('strong', 'release', 'a.md', 'body');
    desk.write('a.md', 'zero\none\ntwo\nfour\n');
    await desk.ok('commit');
    await lap.ok('sync');
    assert.equal(lap.read('a.md'), 'zero\none\ntwo\nfour\nlocal\n');
    desk.write('a.md', 'zero\none\n');
    await desk.ok('commit');
    await lap.ok('sync');
    assert.equal(lap.read('a.md'), 'zero\none\nlocal\n');
    await lap.ok('commit');
    await lap.ok('sync');
    assert.equal(desk.read('a.md'), 'zero\none\nlocal\n');
  });

  it('what is saved while the group decides is in the file once', async () => {
    desk.write('a.md', 'one\ntwo\nThe quick\n');
    const save = (): void => desk.write('a.md', 'one\n2\nThe quick brown\nfox\n');
    await doingAfter('plan', save, () => desk.ok('commit', '--strong'));
    assert.equal(desk.read('a.md'), 'one\n2\nThe quick brown\nfox\n');
    // The same holds if more was decided before this copy hears of it.
    desk.write('a.md', 'one\n2\nThe quick brown\nfox jumps\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    lap.write('a.md', 'one\n2\nThe quick brown\nfox jumps\nover\n');
    const later = (): void => lap.write('a.md', '1\n2\nThe quick brown\nfox jumps\nover it\n');
    await doingAfter('plan', later, () => lap.ok('commit', '--strong'));
    assert.equal(lap.read('a.md'), '1\n2\nThe quick brown\nfox jumps\nover it\n');
    await lap.ok('commit', '--strong');
    await lap.ok('sync');
    assert.equal(desk.read('a.md'), lap.read('a.md'));
  });

  it('so it is where another commit of it was tried meanwhile, and nobody could be asked', async () => {
    lap.write('a.md', 'one\ntwo\nfour\n');
    const away = `${desk.folder}-away`;
    let tried: string | undefined;
    const tryAgain = async (): Promise<void> => {
      if (tried !== undefined) return;
      tried = '';
      lap.write('a.md', 'one\ntwo\nfour\nfive\n');
      renameSync(desk.folder, away);
      tried = (await lap.run('commit', '--strong', '--timeout', '1s')).failure?.code;
      renameSync(away, desk.folder);
    };
    await doingAfter('plan', tryAgain, () => lap.ok('commit', '--strong'));
    assert.equal(tried, 'no_quorum');
    assert.equal(lap.read('a.md'), 'one\ntwo\nfour\nfive\n');
  });

  it('so is what is saved in a new file, which the next strong commit takes', async () => {
    desk.write('new.md', 'one\n');
    const save = (): void => desk.write('new.md', 'one\ntwo\n');
    await doingAfter('plan', save, () => desk.ok('commit', '--strong'));
    assert.equal(desk.read('new.md'), 'one\ntwo\n');
    await desk.ok('commit', '--strong');
    assert.equal((await desk.ok('status')).clean, true);
    await lap.ok('sync');
    assert.equal(lap.read('new.md'), 'one\ntwo\n');
  });

  it('what the group refused stays an edit, also where it is a text of before', async () => {
    desk.write('a.md', 'one\nTWO\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    lap.write('a.md', 'one\ntwo\n');
    desk.write('a.md', 'zero\n\none\nTWO\n');
    await desk.ok('commit', '--strong');
    assert.equal((await lap.run('commit', '--strong')).exit, 14);
    await lap.ok('sync');
    assert.equal(lap.read('a.md'), 'zero\n\none\ntwo\n');
  });

  it('what is saved while a released text is committed is in the file once', async () => {
    desk.write('a.md', 'one\ntwo\nfour\n');
    await desk.ok('commit', '--strong');
    await desk.ok('strong', 'release', 'a.md', 'body');
    desk.write('a.md', 'one\ntwo\nfour\nfive\n');
    const save = (): void => desk.write('a.md', 'one\ntwo\nfour\nfive\nsix\n');
    await doingAfter('record', save, () => desk.ok('commit'));
    assert.equal(desk.read('a.md'), 'one\ntwo\nfour\nfive\nsix\n');
  });

  it('edits merge where an older program noted what was on disk', async () => {
    desk.write('new.md', 'one\ntwo\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    await doingAfter('commit', forgetVersions, () => lap.ok('commit'));
    lap.write('new.md', 'one\ntwo\nlocal\n');
    desk.write('new.md', 'zero\none\ntwo\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    assert.equal(lap.read('new.md'), 'zero\none\ntwo\nlocal\n');
  });

  it('what was edited while the group deleted it stays, as a new file', async () => {
    desk.write('notes/b.md', 'b\n');
    await desk.ok('commit');
    await lap.ok('sync');
    lap.write('a.md', 'one\ntwo\nlocal\n');
    lap.write('notes/b.md', 'b\nlocal\n');
    await desk.ok('rm', 'a.md', '--strong');
    await desk.ok('rm', 'notes', '--strong');
    assert.deepEqual((await lap.partly('sync')).waiting.sort(), ['a.md', 'notes/b.md']);
    await lap.ok('commit');
    await lap.ok('sync');
    for (const machine of [lap, desk]) {
      assert.equal(machine.read('a.md'), 'one\ntwo\nlocal\n');
      assert.equal(machine.read('notes/b.md'), 'b\nlocal\n');
    }
    assert.equal((await lap.ok('status')).clean, true);
  });

  it('a strong commit of such an edit has lost, and makes the new file only with --force', async () => {
    lap.write('a.md', 'one\ntwo\nlocal\n');
    await desk.ok('rm', 'a.md', '--strong');
    assert.deepEqual((await lap.partly('sync')).waiting, ['a.md']);
    assert.equal((await lap.run('commit', '--strong')).exit, 14);
    await lap.ok('commit', '--strong', '--force', 'a.md');
    assert.deepEqual((await lap.ok('sync')).waiting, []);
    assert.equal((await lap.ok('status')).clean, true);
    assert.equal(desk.read('a.md'), 'one\ntwo\nlocal\n');
  });

  it('what the author of a strong commit had not seen is listed, until he or another has', async () => {
    desk.write('b.md', '---\nstatus: todo\n---\nb\n');
    await desk.ok('commit');
    await lap.ok('sync');
    lap.write('a.md', 'one\ntwo\nw\n');
    lap.write('b.md', '---\nstatus: doing\n---\nb\n');
    await lap.ok('commit');
    desk.write('a.md', 'one\ntwo\ns\n');
    await desk.ok('commit', '--strong');
    await desk.ok('set', 'b.md', 'status=done', '--strong');
    assert.equal((await desk.ok('conflicts')).total, 0);
    await lap.ok('sync');
    for (const machine of [desk, lap]) {
      const { items } = await machine.ok('conflicts');
      const told = items.map(({ path, field, kept, lost }: Json) => [
        path,
        field,
        kept,
        lost.length,
      ]);
      // Each copy shows only the added line.
      assert.deepEqual(told, [
        ['a.md', null, '', 1],
        ['b.md', 'status', 'done', 1],
      ]);
      assert.deepEqual([items[0].lost[0].value, items[0].lost[0].byName], ['w\n', 'lap']);
      assert.deepEqual([items[1].lost[0].value, items[1].lost[0].byName], ['doing', 'lap']);
    }
    const { exit, failure } = await desk.run('conflicts', 'a.md', '--resolve', 'lost');
    assert.deepEqual([exit, failure?.code], [14, 'conflict']);
    await desk.ok('conflicts', 'a.md', '--resolve', 'lost', '--strong');
    await desk.ok('conflicts', 'b.md', '--resolve', 'mine', '--strong');
    await lap.ok('sync');
    for (const machine of [desk, lap]) {
      assert.equal((await machine.ok('conflicts')).total, 0);
      assert.equal(machine.read('a.md'), 'one\ntwo\nw\ns\n');
      assert.match(machine.read('b.md'), /^status: done$/m);
    }
  });

  it('what he had seen is not', async () => {
    lap.write('a.md', 'one\ntwo\nw\n');
    await lap.ok('commit');
    await lap.ok('sync');
    desk.write('a.md', 'one\n');
    await desk.ok('commit', '--strong');
    await lap.ok('sync');
    for (const machine of [desk, lap]) assert.equal((await machine.ok('conflicts')).total, 0);
  });
});
