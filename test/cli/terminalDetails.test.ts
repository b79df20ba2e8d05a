/** What a terminal shows of commits and syncs, and a pipe doesn't. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { NO_PROGRESS } from '../../src/core/progress.js';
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
    ] as const)
      assert.equal((await linesOf(desk, ...line.split(' ')))[1], `  ${row}`, line);
  });

  it('gets the lines about an invitation within its width', async () => {
    await desk.ok('member', 'init', '--yes');
    for (const words of [['carla'], ['builds', '--ci']]) {
      const lines = await linesOf(desk, 'member', 'add', ...words, '--out', `../${words[0]}.txt`);
      assert.match(lines.join(' '), /works/);
      assert.deepEqual(
        lines.filter((line) => line.length > 80),
        [],
      );
    }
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
    assert.deepEqual((await linesOf(lap, 'sync')).slice(-4), [
      'Not sent, because not committed: notes/b.md',
      'To send that, too:  wn sync -m MESSAGE',
      'Not sent, because a commit isn’t possible now: a.md',
      'To see why:  wn status',
    ]);
    assert.match(await lap.text('status'), /a\.md: .*--strong/);
    const lines = await linesOf(lap, 'sync', '-m', 'edited');
    assert.deepEqual(lines.slice(0, 2), [
      'ID 1 file changed, 1 line added, 2 lines removed',
      '  modified  notes/b.md  +1  -2',
    ]);
    assert.doesNotMatch(lines.join('\n'), /not committed/);
    assert.equal(desk.read('notes/b.md'), 'Edited.\n');
  });

  it('hears of decisions that arrive without a commit, if it asks for details', async () => {
    const lap = await cloned();
    await desk.ok('claim', 'notes/b.md');
    await desk.ok('set', 'a.md', 'status=done', '--strong');
    const lines = await linesOf(lap, 'sync', '--verbose');
    assert.doesNotMatch(lines[0]!, /0 received/);
    assert.match(lines[1]!, /^received 1 strong commit and \d decisions? on claims/);
    await desk.ok('release', 'notes/b.md');
    assert.deepEqual((await linesOf(lap, 'sync', '-v')).slice(0, 2), [
      'origin: 0 sent',
      'received 1 decision on claims, jobs or voters',
    ]);
    assert.deepEqual(await linesOf(lap, 'sync'), ['In sync with origin.']);
  });

  it('sees how much of an upload has gone', async () => {
    const lap = await cloned();
    lap.write('film.bin', createHash('shake128', { outputLength: 1_000_000 }).digest());
    await lap.ok('commit');
    const sent: number[] = [];
    const showBytes = (label: string, bytes: number): unknown =>
      label === 'sending:' && sent.push(bytes);
    const context = lap.context({ progress: { ...NO_PROGRESS, showBytes } });
    lap.context = () => context;
    const { remotes } = await lap.ok('push');
    assert.ok(sent.some((bytes) => bytes > 100_000 && bytes < sent.at(-1)!));
    assert.ok(sent.at(-1)! <= remotes[0].bytes);
  });

  it('names each combined file, even beyond the files that it lists', async () => {
    const names = Array.from({ length: 30 }, (_, n) => `${n + 10}.md`);
    for (const name of names) desk.write(name, 'One.\n\nTwo.\n');
    await desk.ok('commit');
    const lap = await cloned();
    for (const name of names) desk.write(name, 'One, desk.\n\nTwo.\n');
    await desk.ok('commit', '--allow-mass-change');
    lap.write('39.md', 'One.\n\nTwo, lap.\n');
    await lap.ok('commit');
    assert.deepEqual((await linesOf(lap, 'sync')).slice(20, 23), [
      '  M 29.md  +1 -1',
      '  M 39.md  combines changes of both sides',
      '  … and 9 more',
    ]);
  });
});
