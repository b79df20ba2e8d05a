/** An editor that was opened before a pull, keeps a swap file beside the note, and saves after the pull. */
import assert from 'node:assert/strict';
import { statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { openCopy, passCommits } from '../../bench/longHistory.js';
import { AUTOSAVE_MESSAGE } from '../../src/repo/history/autosave.js';
import { workspaceOfTwo, type Machine } from './machine.js';
import { sharedClock } from './clock.js';

const NOTE = 'First.\n\nSecond.\n\nThird.\n';
const ARRIVED = 'A paragraph of the other device.\n';

const open = ({ folder, home }: Machine) => openCopy({ root: folder, home });

const autosave = (machine: Machine) => machine.ok('schedule', 'run', '--commit');

describe('the automatic commit of a note that is saved after a pull', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'note.md': NOTE }));
    desk.write('note.md', `${NOTE}\n${ARRIVED}`);
    await desk.ok('commit');
    lap.write('.note.md.swp', '');
    await lap.ok('pull');
    assert.equal(lap.read('note.md'), `${NOTE}\n${ARRIVED}`);
  });
  afterEach(() => dispose());

  it('keeps what had arrived, where the editor had been opened before', async () => {
    lap.write('note.md', NOTE.replace('First.', 'First, edited.'));
    const { late } = await autosave(lap);
    assert.deepEqual(late, ['note.md']);
    const both = `${NOTE.replace('First.', 'First, edited.')}\n${ARRIVED}`;
    assert.deepEqual([lap.read('note.md'), desk.read('note.md')], [both, both]);
    assert.equal((await lap.ok('status')).clean, true);
  });

  it('stays a finding, whose command takes it back and keeps later edits', async () => {
    const saved = NOTE.replace('First.', 'First, edited.');
    lap.write('note.md', saved);
    const hint = 'wn conflicts note.md --stale-save keep';
    assert.ok((await lap.text('schedule', 'run', '--commit')).includes(hint));
    lap.write('note.md', `# Title\n\n${lap.read('note.md')}`);
    await autosave(lap);
    assert.ok((await lap.text('status')).includes(hint));
    assert.deepEqual((await lap.ok('conflicts')).staleSaves, [
      { path: 'note.md', kind: 'restored', added: [ARRIVED.trim()], removed: [] },
    ]);
    await lap.ok(...hint.split(' ').slice(1));
    await lap.ok('sync');
    for (const each of [lap, desk]) assert.equal(each.read('note.md'), `# Title\n\n${saved}`);
    assert.equal((await lap.ok('status')).staleSaves, undefined);
    assert.equal((await lap.run(...hint.split(' ').slice(1))).failure?.code, 'not_found');
  });

  it('leaves the list when it is dismissed, and the file stays', async () => {
    lap.write('note.md', NOTE.replace('First.', 'First, edited.'));
    await autosave(lap);
    await lap.ok('conflicts', '.', '--stale-save', 'dismiss');
    assert.match(lap.read('note.md'), /edited[^]*other device/);
    assert.equal((await lap.ok('status')).staleSaves, undefined);
  });

  it('keeps what had arrived, however much the editor adds or deletes', async () => {
    const saved =
      'First.\n\nOne more. And another. Then a third. And the last of four.\n\nThird.\n';
    lap.write('note.md', saved);
    await autosave(lap);
    assert.equal(desk.read('note.md'), `${saved}\n${ARRIVED}`);
  });

  it('is as it was saved once an earlier save has held what arrived', async () => {
    lap.write('note.md', lap.read('note.md').replace('Second.\n\n', ''));
    await autosave(lap);
    const saved = NOTE.replace('First.', 'First, edited.');
    lap.write('note.md', saved);
    await autosave(lap);
    assert.equal(lap.read('note.md'), saved);
  });

  it('restores it at each save with a further edit, and a quiet scheduled run says so', async () => {
    const quietRun = async () => (await lap.run('schedule', 'run', '--commit', '--quiet')).text;
    let saved = NOTE;
    for (const word of ['First', 'Second', 'Third']) {
      lap.write('note.md', (saved = saved.replace(`${word}.`, `${word}, edited.`)));
      assert.match(await quietRun(), /note\.md was saved without changes/);
      assert.equal(desk.read('note.md'), `${saved}\n${ARRIVED}`);
    }
    lap.write('note.md', saved);
    assert.match(await quietRun(), /dropped +A paragraph of the other device/);
    assert.deepEqual([lap.read('note.md'), desk.read('note.md')], [saved, saved]);
    assert.equal(await quietRun(), '');
    await lap.ok('conflicts', 'note.md', '--stale-save', 'restore');
    assert.equal(lap.read('note.md'), `${saved}\n${ARRIVED}`);
  });

  it('also two days later, after more arrivals than a file keeps otherwise', async () => {
    let text = `${NOTE}\n${ARRIVED}`;
    for (let count = 0; count < 14; count++) {
      desk.write('note.md', (text += `Line ${count}.\n`));
      await desk.ok('commit');
      await lap.ok('pull');
    }
    sharedClock(lap).aheadMs += 2 * 24 * 3_600_000;
    lap.write('note.md', NOTE.replace('First.', 'First, edited.'));
    await autosave(lap);
    assert.equal(desk.read('note.md'), text.replace('First.', 'First, edited.'));
  });

  it('also if the editor has closed after its save', async () => {
    lap.write('note.md', NOTE.replace('First.', 'First, edited.'));
    lap.remove('.note.md.swp');
    await lap.ok('pull');
    assert.deepEqual((await autosave(lap)).late, ['note.md']);
  });

  it('is as it was saved once a run has found the editor closed, and the note unchanged', async () => {
    lap.remove('.note.md.swp');
    await autosave(lap);
    lap.write('.note.md.swp', '');
    const saved = NOTE.replace('First.', 'First, edited.');
    lap.write('note.md', saved);
    await autosave(lap);
    assert.equal(desk.read('note.md'), saved);
  });

  it('restores it after a save without an edit, but only once', async () => {
    for (const expected of [`${NOTE}\n${ARRIVED}`, NOTE]) {
      lap.write('note.md', NOTE);
      await autosave(lap);
      assert.equal(desk.read('note.md'), expected);
    }
  });

  it('lists the restored line once, however often the old buffer is saved', async () => {
    for (const word of ['One', 'Two', 'Three']) {
      lap.write('note.md', NOTE.replace('First.', `First, ${word}.`));
      await autosave(lap);
    }
    assert.equal((await lap.ok('conflicts')).staleSaves.length, 1);
    assert.notEqual((await lap.ok('conflicts', 'note.md', '--stale-save', 'keep')).commit, null);
    assert.equal(lap.read('note.md'), NOTE.replace('First.', 'First, Three.'));
  });

  for (const [what, lock, savedAfterMs, isRestored] of [
    ['Vim has read the note again', 'b0VIM 9.1', 1, false],
    ['Vim has opened the note again after the save', 'b0VIM 9.1', -1, true],
    ['nano has renewed its lock', 'b0nano 8.4', 1, true],
  ] as const) {
    it(`${isRestored ? 'restores it' : 'is as it was saved'} if ${what}`, async () => {
      const note = join(lap.folder, 'note.md');
      const swap = join(lap.folder, '.note.md.swp');
      // File times are coarse, and the new lock must be told from the old one.
      const { birthtimeMs } = statSync(note);
      assert.ok(birthtimeMs > 0, 'the disk keeps no birth times');
      while (statSync(swap).birthtimeMs < birthtimeMs + 50) {
        lap.remove('.note.md.swp');
        lap.write('.note.md.swp', lock);
      }
      const saved = NOTE.replace('First.', 'First, edited.');
      lap.write('note.md', saved);
      const savedAt = new Date(statSync(swap).birthtimeMs + savedAfterMs);
      utimesSync(note, savedAt, savedAt);
      await autosave(lap);
      assert.equal(desk.read('note.md'), isRestored ? `${saved}\n${ARRIVED}` : saved);
    });
  }

  for (const [what, arrived, typed] of [
    ['a line that both have changed', 'Third. Sorted on 8 January.', 'Third. Sorted on 9 January.'],
    ['a line that may be the other one, corrected', 'Third.\nMilk: 2', 'Third.\nMilk: 3'],
  ] as const) {
    it(`is held if the lines would go back into ${what}`, async () => {
      const opened = lap.read('note.md');
      desk.write('note.md', opened.replace('Third.', arrived));
      await desk.ok('commit');
      await lap.ok('pull');
      lap.write('note.md', opened.replace('Third.', typed));
      const { exit, result } = await lap.run('schedule', 'run', '--commit');
      assert.deepEqual([exit, result.refused[0].reason], [3, 'stale_save']);
      assert.equal(lap.read('note.md'), opened.replace('Third.', typed));
      await lap.ok('conflicts', 'note.md', '--stale-save', 'keep');
      await lap.ok('sync');
      assert.equal(desk.read('note.md'), opened.replace('Third.', typed));
    });
  }

  it('also after several pulls', async () => {
    desk.write('note.md', `${NOTE}\n${ARRIVED}\nAnd one more paragraph.\n`);
    await desk.ok('commit');
    await lap.ok('pull');
    lap.write('note.md', NOTE.replace('First.', 'First, edited.'));
    await autosave(lap);
    assert.match(lap.read('note.md'), /^First, edited[^]*other device[^]*one more/);
  });

  it('also after more pulls than a file keeps versions for a day', async () => {
    let text = `${NOTE}\n${ARRIVED}`;
    let opened = '';
    for (let count = 0; count < 14; count++) {
      if (count === 2) opened = text;
      desk.write('note.md', (text += `Line ${count}.\n`));
      await desk.ok('commit');
      await lap.ok('pull');
    }
    lap.write('note.md', opened.replace('First.', 'First, edited.'));
    await autosave(lap);
    assert.equal(lap.read('note.md'), text.replace('First.', 'First, edited.'));
  });

  it('also if another pull comes before the commit', async () => {
    lap.write('note.md', NOTE.replace('First.', 'First, edited.'));
    desk.write('note.md', `${NOTE.replace('Second.', 'Second, too.')}\n${ARRIVED}`);
    await desk.ok('commit');
    await lap.run('pull');
    await autosave(lap);
    assert.match(lap.read('note.md'), /^First, edited[^]*Second, too[^]*other device/);
  });

  for (const [what, arrived, typed] of [
    ['in the same paragraph', '\nAnn brings cake.', '\nBen has lamps.'],
    ['that shares letters with what arrived', '\nSee the tent.', '\nSome other tea is on its way.'],
  ] as const) {
    it(`keeps both where the editor added a sentence ${what}`, async () => {
      const opened = lap.read('note.md');
      desk.write('note.md', opened.replace('Third.', `Third.${arrived}`));
      await desk.ok('commit');
      await lap.ok('pull');
      lap.write('note.md', opened.replace('Third.', `Third.${typed}`));
      await autosave(lap);
      for (const text of [arrived, typed])
        assert.ok(lap.read('note.md').includes(text.trim()), text);
    });
  }

  it('restores what arrived between an autosave and its commit', async () => {
    let buffer = `${NOTE}\n${ARRIVED}`.replace('First.', 'First. Typed.');
    lap.write('note.md', buffer);
    desk.write('note.md', `${NOTE}\n${ARRIVED}\nThe latest arrival.\n`);
    await desk.ok('commit');
    const [from, to] = [await open(desk), await open(lap)];
    to.own.commitsEachSave = true;
    await passCommits(from, to);
    await Promise.all([from.close(), to.close()]);
    await autosave(lap);
    lap.write('note.md', (buffer = buffer.replace('Typed.', 'Typed. And more.')));
    await autosave(lap);
    assert.equal(lap.read('note.md'), `${buffer}\nThe latest arrival.\n`);
  });

  it('keeps an arrival that resembles what an editor saves a moment later', async () => {
    const opened = lap.read('note.md');
    desk.write('note.md', `${opened}- Buy fresh milk\n`);
    await desk.ok('commit');
    await lap.ok('pull');
    lap.write('note.md', `${opened}- Buy fresh bread\n`);
    const live = await open(lap);
    live.own.commitsEachSave = true;
    await live.own.commit({ message: AUTOSAVE_MESSAGE, save: 'automatic' });
    const both = lap.read('note.md');
    assert.ok(both.includes('- Buy fresh milk\n') && both.includes('- Buy fresh bread\n'), both);
    // Typing on in a sentence that has just arrived repeats nothing.
    lap.write('note.md', both.replace('milk', 'milk and tea'));
    await live.own.commit({ message: AUTOSAVE_MESSAGE, save: 'automatic' });
    await live.close();
    assert.equal(lap.read('note.md'), both.replace('milk', 'milk and tea'));
  });

  for (const [what, saved] of [
    ['what arrived has got more words', `${NOTE}\n${ARRIVED.replace('other', 'other new')}`],
    ['a part of it was deleted', `First.\n\n${ARRIVED}`],
  ] as const) {
    it(`is as it was saved where ${what}`, async () => {
      lap.write('note.md', saved);
      assert.equal((await autosave(lap)).late, undefined);
      assert.equal(lap.read('note.md'), saved);
    });
  }

  it('is as it was saved with --force', async () => {
    const saved = NOTE.replace('First.', 'First, edited.');
    lap.write('note.md', saved);
    await lap.ok('commit', '--force');
    assert.equal(lap.read('note.md'), saved);
  });
});
