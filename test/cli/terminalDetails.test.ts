/** What a terminal shows of commits and syncs, and a pipe doesn't. */
import assert from 'node:assert/strict';
import { Machine, workspaceOfOne } from '../commands/machine.js';

describe('a terminal', () => {
  let desk: Machine;
  let dispose: () => void;

  beforeEach(async () => {
    const files = { 'a.md': '---\nstatus: todo\n---\nOne.\n', 'notes/b.md': 'Two.\nThree.\n' };
    ({ desk, dispose } = await workspaceOfOne(files));
  });
  afterEach(() => dispose());

  async function linesOf(machine: Machine, ...argv: readonly string[]): Promise<string[]> {
    const text = await machine.onTerminal(...argv);
    return text
      .replace(/^[0-9a-z]{10} (?=\d|no |at )/m, 'ID ')
      .trimEnd()
      .split('\n');
  }

  async function cloned(): Promise<Machine> {
    const lap = new Machine(desk.root, 'lap');
    await desk.ok('clone', '.', lap.folder, '--as', 'lap', '--act', 'write,strong');
    await lap.ok('sync');
    return lap;
  }

  it('gets the files and lines of a commit, and a pipe its operations', async () => {
    desk.write('notes/b.md', 'Two.\nFour.\nFive.\n');
    desk.write('new/c.bin', Buffer.of(0, 255));
    assert.deepEqual(await linesOf(desk, 'commit'), [
      'ID 2 files changed, 2 lines added, 1 line removed',
      '  added     new/c.bin',
      '  modified  notes/b.md  +2  -1',
    ]);
    assert.match(await desk.text('set', 'a.md', 'status=done'), /^\w{10} 1 operation\n$/);
    assert.deepEqual(await linesOf(desk, 'commit'), ['nothing to commit']);
  });

  it('gets them from each command that commits', async () => {
    for (const [line, row] of [
      ['set a.md status=doing', 'modified  a.md  +1  -1  status'],
      ['undo', 'modified  a.md  +1  -1  status'],
      ['redo', 'modified  a.md  +1  -1  status'],
      ['mv notes texts', 'moved  notes/ -> texts/'],
      ['rm texts/b.md', 'deleted  texts/b.md  +0  -2'],
      ['restore texts/b.md --at @~1', 'added  texts/b.md  +2  -0'],
      ['new empty/', 'added  empty/'],
      ['set a.md status=done --strong', 'modified  a.md  +1  -1  status'],
      ['strong release a.md status', 'unchanged  a.md'],
    ] as const)
      assert.equal((await linesOf(desk, ...line.split(' ')))[1], `  ${row}`, line);
  });

  it('gets only the first files of a large commit, and the way to all', async () => {
    for (let n = 10; n < 40; n++) desk.write(`many/${n}.md`, `${n}\n`);
    const lines = await linesOf(desk, 'commit');
    assert.deepEqual([lines.length, lines[0]], [12, 'ID 30 files changed']);
    const [, hint = ''] = /^ {2}… and 20 more: wn (.*)$/.exec(lines[11]!) ?? [];
    assert.equal((await desk.text(...hint.split(' '))).match(/many\//g)?.length, 30);
  });

  it('hears of the edits that a sync left uncommitted', async () => {
    const lap = await cloned();
    await lap.ok('set', 'a.md', 'status=doing', '--strong');
    lap.write('a.md', lap.read('a.md').replace('doing', 'done'));
    lap.write('notes/b.md', 'Edited.\n');
    assert.doesNotMatch(await lap.text('sync'), /uncommitted/);
    assert.deepEqual((await linesOf(lap, 'sync')).slice(-2), [
      '! your uncommitted changes to notes/b.md weren’t sent; to send them: wn sync -m MESSAGE',
      '! your uncommitted changes to a.md weren’t sent; to see what holds them back: wn status',
    ]);
    assert.match(await lap.text('status'), /a\.md: .*--strong/);
    const lines = await linesOf(lap, 'sync', '-m', 'edited');
    assert.deepEqual(lines.slice(0, 2), [
      'ID 1 file changed, 1 line added, 2 lines removed',
      '  modified  notes/b.md  +1  -2',
    ]);
    assert.doesNotMatch(lines.join('\n'), /uncommitted/);
    assert.equal(desk.read('notes/b.md'), 'Edited.\n');
  });

  it('hears of decisions that arrive without a commit', async () => {
    const lap = await cloned();
    await desk.ok('claim', 'notes/b.md');
    await desk.ok('set', 'a.md', 'status=done', '--strong');
    const lines = await linesOf(lap, 'sync');
    assert.doesNotMatch(lines[0]!, /0 received/);
    assert.match(lines[1]!, /^received 1 strong commit and \d decisions? on claims/);
    await desk.ok('release', 'notes/b.md');
    assert.deepEqual((await linesOf(lap, 'sync')).slice(0, 2), [
      'origin: 0 sent',
      'received 1 decision on claims, jobs or voters',
    ]);
    assert.equal((await linesOf(lap, 'sync'))[0], 'origin: 0 sent, 0 received');
  });
});
