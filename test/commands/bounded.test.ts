/** A device whose rights end at a folder, and its changes beyond that folder. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne } from './machine.js';

const FILES = {
  'tasks/1.md': 'one\n',
  'tasks/2.md': 'two\n',
  'hr/made.md': 'Made in another folder.\n',
  'hr/pay.md': 'Pay.\n',
  'hr/gone.md': 'Gone.\n',
};

describe('changes beyond the rights of a device', function () {
  let desk: Machine;
  let one: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne(FILES));
    await desk.ok('mv', 'hr/made.md', 'tasks/made.md');
    one = new Machine(desk.root, 'one');
    const rights = ['--as', 'one', '--act', 'read,write,strong', '--path', 'tasks'];
    await desk.ok('clone', '.', one.folder, ...rights);
  });
  afterEach(() => dispose());

  it('begin at a folder as it is called in the workspace, wherever its owner stands', async () => {
    for (const path of ['tasks/', 'desk/tasks/']) {
      const two = new Machine(desk.root, `two-${path.length}`);
      const rights = ['--as', two.name, '--path', path];
      await desk.ok('-C', desk.root, 'clone', desk.folder, two.folder, ...rights);
      await two.ok('set', 'tasks/1.md', 'k=1');
      assert.equal((await two.run('set', 'hr/pay.md', 'k=1')).exit, 12);
    }
  });

  it('are named and left out; the rest is committed and sent', async () => {
    const mine = ['tasks/1.md', 'tasks/new/a.md'];
    const beyond = ['hr/gone.md', 'hr/new.md', 'hr/pay.md', 'tasks/made.md'];
    for (const path of [...mine, ...beyond]) one.write(path, 'edited\n');
    one.remove('hr/gone.md');
    for (const line of [['commit'], ['sync', '-m', 'again']]) {
      const { exit, result } = await one.run(...line);
      const refused = (result.refused as { path: string }[]).map(({ path }) => path).sort();
      assert.deepEqual([exit, refused], [3, beyond], line.join(' '));
    }
    for (const path of mine) assert.equal(desk.read(path), 'edited\n');
    assert.equal(desk.read('hr/pay.md'), 'Pay.\n');
    assert.equal(one.read('hr/pay.md'), 'edited\n');
  });

  it('are dropped by the command that is named, and can be had back', async () => {
    one.write('hr/pay.md', 'edited\n');
    one.remove('hr/gone.md');
    for (const { why } of (await one.run('commit')).result.refused as { why: string }[]) {
      await one.ok(...(/wn (restore .*)$/.exec(why)?.[1]?.split(' ') ?? []));
    }
    assert.deepEqual([one.read('hr/pay.md'), one.read('hr/gone.md')], ['Pay.\n', 'Gone.\n']);
    assert.equal((await one.ok('status')).clean, true);
    await one.ok('commit');
    assert.equal((await one.run('restore', 'hr/pay.md', '--saved')).exit, 3);
    assert.equal(one.read('hr/pay.md'), 'edited\n');
  });

  it('are dropped for what has come since, also where nothing merges', async () => {
    one.write('hr/pay.md', 'a\0mine');
    desk.write('hr/pay.md', 'a\0theirs');
    await desk.ok('commit');
    assert.equal((await one.run('sync', '--commit')).exit, 3);
    assert.equal(one.read('hr/pay.md'), 'a\0mine');
    await one.ok('restore', 'hr/pay.md', '--at', '@');
    assert.equal(one.read('hr/pay.md'), 'a\0theirs');
    await one.ok('commit');
    assert.equal((await one.ok('status')).clean, true);
  });

  it('may be a deletion, which is told once', async () => {
    one.remove('hr/gone.md');
    for (let times = 0; times < 3; times++) {
      const { refused } = (await one.run('commit')).result as { refused: { path: string }[] };
      assert.deepEqual(
        refused.map(({ path }) => path),
        ['hr/gone.md'],
      );
      assert.deepEqual((await one.ok('status')).refused, []);
    }
  });

  it('may be moves, in either direction, of files and of folders', async () => {
    const move = (from: string, to: string): void =>
      renameSync(join(one.folder, from), join(one.folder, to));
    move('tasks/1.md', 'hr/1.md');
    move('hr/pay.md', 'tasks/pay.md');
    one.write('tasks/2.md', 'edited\n');
    const { exit, result } = await one.run('sync', '--commit');
    const refused = (result.refused as { path: string }[]).map(({ path }) => path).sort();
    assert.deepEqual([exit, refused], [3, ['hr/1.md', 'tasks/pay.md']]);
    assert.equal(desk.read('tasks/2.md'), 'edited\n');
    move('hr/1.md', 'tasks/1.md');
    move('tasks/pay.md', 'hr/pay.md');
    move('tasks', 'done');
    assert.equal((await one.run('commit')).exit, 3);
    move('done', 'tasks');
    assert.equal((await one.ok('status')).clean, true);
    assert.equal((await one.ok('fsck')).viewHash, (await desk.ok('fsck')).viewHash);
  });
});
