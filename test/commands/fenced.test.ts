/** Commits under a claim: they work while it holds, and fail once it is over. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Machine, workspaceOfOne } from './machine.js';
import { copyFolder } from '../conform/tempdir.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';

describe('a claim that is over', function () {
  it('refuses every command that commits, and what they would have committed stays here', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': TASK, 'b.md': TASK });
    try {
      const late = new Machine(desk.root, 'late');
      await late.ok('clone', desk.folder, late.folder, '--as', 'late', '--act', 'write,strong');
      for (const line of [['set', 'b.md', 'k=1'], ['set', 'b.md', 'k=2'], ['undo']]) {
        await late.ok(...line);
      }
      const claim = await late.ok('claim', 'a.md');
      const token = ['--token', String(claim.token)];
      await late.ok('undo', ...token);
      await late.ok('redo', ...token);
      await desk.ok('release', ...token);
      const edited = TASK.replace('todo', 'done').replace('Body', 'Late');
      late.write('a.md', edited);
      const { items } = await late.ok('log');
      for (const line of [
        ['commit'],
        ['sync', '-m', 'late'],
        ['push', '--commit'],
        ['pull', '--commit'],
        ['undo'],
        ['redo'],
        ['restore', 'a.md', '--at', '@~1'],
        ['rm', 'a.md', '--force'],
        ['set', 'b.md', 'k=3'],
        ['new', 'c.md'],
        ['mv', 'b.md', 'c.md'],
      ]) {
        const { exit, failure } = await late.run(...line, ...token);
        assert.deepEqual([exit, failure?.code], [14, 'fenced'], line.join(' '));
      }
      assert.deepEqual((await late.ok('log')).items, items);
      assert.deepEqual([late.read('a.md'), desk.read('a.md')], [edited, TASK]);
    } finally {
      dispose();
    }
  });
});

describe('a claim that holds', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  let token: readonly string[];
  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': TASK, 'b.md': TASK }));
    token = ['--token', String((await desk.ok('claim', 'a.md')).token)];
  });
  after(() => dispose());

  it('commits nothing of its own file where another was named', async () => {
    for (const path of ['a.md', 'b.md']) desk.write(path, TASK.replace('todo', 'doing'));
    await desk.ok('commit', 'b.md', ...token);
    const { changes } = await desk.ok('status');
    assert.deepEqual(changes, [{ path: 'a.md', change: 'modified' }]);
  });

  it('keeps what was said of a commit in which only fields change, and counts them', async () => {
    const newest = async (): Promise<unknown> => (await desk.ok('log')).items[0].msg;
    await desk.ok('set', 'a.md', 'k=1', '-m', 'set it', ...token);
    assert.equal(await newest(), 'set it');
    desk.write('a.md', TASK.replace('todo', 'done'));
    const { ops } = await desk.ok('commit', 'a.md', '-m', 'wrote it', ...token);
    assert.deepEqual([await newest(), ops > 0], ['wrote it', true]);
  });
});

describe('the token of a claim', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': TASK, 'b.md': TASK }));
  });
  afterEach(() => dispose());

  const claim = async (path: string): Promise<number> =>
    Number((await desk.ok('claim', path)).token);

  it('is never given again, also after a backup was copied over the only voter', async () => {
    const [data, saved] = [join(desk.folder, '.wn'), join(desk.root, 'saved')];
    await claim('a.md');
    copyFolder(data, saved, { preserveTimestamps: true });
    const lost = await claim('b.md');
    // Into the same files, so that their inodes stay.
    copyFolder(saved, data, { preserveTimestamps: true });
    assert.ok((await claim('b.md')) > lost);
    const { failure } = await desk.run('set', 'b.md', 'by=late', '--token', String(lost));
    assert.equal(failure?.code, 'fenced');
  });

  it('can still be the number that earlier versions gave it', async () => {
    await claim('b.md');
    const { failure } = await desk.run('claim', 'b.md');
    const earlier = ['--token', String(failure?.details['index'])];
    await desk.ok('set', 'b.md', 'k=2', ...earlier);
    assert.match(desk.read('b.md'), /^k: 2$/m);
    await desk.ok('release', ...earlier);
  });
});
