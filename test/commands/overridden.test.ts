/** A delete or rename that didn't stand is reported once, with a command that does it after all. */
import assert from 'node:assert/strict';
import { splitWords } from '../../src/core/text/shellWords.js';
import { workspaceOfTwo, type Answer, type Json, type Machine } from './machine.js';

const FILES = { 'a.txt': 'a\n', 'my notes/b.txt': 'b\n', 'my notes/c.txt': 'c\n' };

describe('a delete or a rename that did not stand', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo(FILES));
  });
  afterEach(() => dispose());

  /** Only this answer reports it, and nobody else is told. Then the hint does what was wanted. */
  async function toldOnce(answer: Answer, by: Machine, other: Machine): Promise<Json> {
    assert.equal(answer.result.overridden?.length, 1, answer.text);
    const [told] = answer.result.overridden;
    assert.ok(answer.text.includes(told.hint), answer.text);
    assert.equal(told.byName, other.name);
    for (const machine of [by, other, by]) {
      for (const line of [['commit'], ...(machine === lap ? [['sync']] : [])])
        assert.equal((await machine.ok(...line)).overridden, undefined);
    }
    assert.deepEqual((await by.ok('status')).overridden, [told]);
    assert.deepEqual((await other.ok('status')).overridden, []);
    assert.equal((await by.ok('conflicts')).total, 1);
    for (const command of told.hint.replace('NEW-NAME', 'mine.txt').split(' && ')) {
      const [program, ...argv] = splitWords(command);
      assert.equal(program, 'wn');
      await by.ok(...argv);
    }
    assert.equal((await by.ok('conflicts')).total, 0);
    return told;
  }

  it('is told by the sync that brings the edit', async () => {
    await lap.ok('rm', 'a.txt');
    desk.write('a.txt', 'a, edited\n');
    await desk.ok('commit');
    const told = await toldOnce(await lap.run('sync'), lap, desk);
    assert.deepEqual([told.path, told.kind, told.wanted], ['a.txt', 'delete', 'a.txt']);
    assert.equal(lap.has('a.txt'), false);
  });

  it('has a hint that works if two folders were moved into each other', async () => {
    desk.write('other/d.txt', 'd\n');
    await desk.ok('commit');
    await lap.ok('sync');
    await desk.ok('mv', 'other', 'my notes/');
    await lap.ok('mv', 'my notes', 'other/');
    await toldOnce(await lap.run('sync'), lap, desk);
    assert.ok(lap.has('other/my notes/b.txt') && lap.has('other/d.txt'));
  });

  it('is told by the commit, where the edit arrived before it', async () => {
    desk.remove('a.txt');
    lap.write('a.txt', 'a, edited\n');
    await lap.ok('sync', '-m', 'edit');
    await toldOnce(await desk.run('commit'), desk, lap);
    assert.equal(desk.has('a.txt'), false);
  });

  it('is told when the other commits an edit that he had begun before the delete came', async () => {
    lap.write('a.txt', 'a, edited\n');
    await desk.ok('rm', 'a.txt');
    const { crossings, overridden } = await lap.partly('sync');
    assert.deepEqual(crossings, [
      { path: 'a.txt', to: 'a.txt', here: 'changed', elsewhere: 'deleted' },
    ]);
    assert.equal(overridden, undefined);
    await lap.ok('sync', '--commit');
    await toldOnce(await desk.run('commit'), desk, lap);
  });

  it('is told once for a folder that was renamed, however many files are in it', async () => {
    await lap.ok('rm', 'my notes');
    await desk.ok('mv', 'my notes', 'our notes');
    const told = await toldOnce(await lap.run('sync'), lap, desk);
    assert.deepEqual([told.path, told.wanted], ['our notes', 'my notes']);
    assert.equal(lap.has('our notes'), false);
  });

  it('is told of a folder into which another has put something', async () => {
    await lap.ok('rm', 'my notes');
    desk.write('my notes/new.txt', 'new\n');
    await desk.ok('commit');
    await toldOnce(await lap.run('sync'), lap, desk);
    assert.equal(lap.has('my notes'), false);
  });

  it('is told of two names for one file, and of one name for two', async () => {
    await lap.ok('mv', 'a.txt', 'laps.txt');
    await desk.ok('mv', 'a.txt', 'desks.txt');
    const told = await toldOnce(await lap.run('sync'), lap, desk);
    assert.deepEqual([told.path, told.kind, told.wanted], ['desks.txt', 'move', 'laps.txt']);
    assert.ok(lap.has('laps.txt'));
    await desk.ok('new', 'two.txt', '--body', 'of desk');
    await lap.ok('new', 'two.txt', '--body', 'of lap');
    await toldOnce(await lap.run('sync'), lap, desk);
    assert.equal(lap.read('mine.txt'), 'of lap\n');
  });

  it('is not told where both delete, or where one renames what the other edits', async () => {
    await desk.ok('rm', 'a.txt');
    await lap.ok('rm', 'a.txt');
    await desk.ok('mv', 'my notes/b.txt', 'b.txt');
    lap.write('my notes/b.txt', 'b, edited\n');
    const { overridden, conflicts } = await lap.ok('sync', '--commit');
    assert.deepEqual([overridden, conflicts], [undefined, 0]);
    assert.equal(desk.read('b.txt'), 'b, edited\n');
    assert.equal((await desk.ok('commit')).overridden, undefined);
  });
});
