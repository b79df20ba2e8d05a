/** Commands that take a path at a moment find a file that had another path then. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { needs } from '../support/needs.js';
import { workspaceOfOne, type Json, type Machine } from './machine.js';

const NOTE = '---\nstatus: todo\n---\nOne.\n';

describe('an old version of a renamed file', () => {
  let desk: Machine;
  let then: string;
  let dispose = (): void => undefined;
  const pathsOf = (items: Json[]): string[] => items.map(({ path }) => path);

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': NOTE, 'old/b': 'b\n', 'old/c': 'c\n' }));
    then = (await desk.ok('show', 'HEAD')).commit;
  });
  afterEach(() => dispose());

  it('is read by its present name, a name in between, and its last name', async () => {
    await desk.ok('mv', 'a.md', 'between.md');
    await desk.ok('mv', 'between.md', 'last.md');
    const check = async (name: string): Promise<void> => {
      const { path, body } = await desk.ok('show', name, '--at', then);
      assert.deepEqual([path, body], ['a.md', 'One.\n']);
      assert.equal((await desk.ok('show', `${then}:${name}`, '--json')).path, 'a.md');
      assert.deepEqual(pathsOf((await desk.ok('show', then, name, '--json')).files), ['a.md']);
      assert.equal((await desk.ok('blame', name, '--at', then)).path, 'a.md');
    };
    await check('last.md');
    await check('between.md');
    await desk.ok('rm', 'last.md');
    await check('last.md');
    assert.equal((await desk.run('show', 'never.md', '--at', then)).failure?.code, 'not_found');
  });

  it('comes back byte for byte under the present name, as the same file', async () => {
    await desk.ok('set', 'a.md', 'status=done');
    const edited = desk.read('a.md');
    const { id, commit } = {
      ...(await desk.ok('show', 'HEAD')),
      ...(await desk.ok('show', 'a.md')),
    };
    await desk.ok('mv', 'a.md', 'a.txt');
    desk.write('a.txt', 'Later.\n');
    await desk.ok('commit');
    await desk.ok('restore', 'a.txt', '--at', commit, '--to', '../out');
    assert.equal(desk.read('../out/a.txt'), edited);
    await desk.ok('restore', 'a.txt', '--source', then);
    assert.equal(desk.read('a.txt'), NOTE);
    await desk.ok('restore', 'a.txt', '--at', commit);
    assert.deepEqual([desk.read('a.txt'), desk.has('a.md')], [edited, false]);
    assert.equal((await desk.ok('show', 'a.txt')).id, id);
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('gives way to the file that had the path then', async () => {
    await desk.ok('rm', 'old/c');
    await desk.ok('mv', 'old/b', 'old/c');
    assert.equal((await desk.ok('show', 'old/c', '--at', then)).body, 'c\n');
  });

  it('is found in a renamed folder, and so is that folder', async () => {
    const { id } = await desk.ok('show', 'old/c');
    await desk.ok('mv', 'old', 'new');
    await desk.ok('rm', 'new/b', 'new/c');
    desk.write('new/b', 'made again\n');
    desk.write('new/later', 'later\n');
    await desk.ok('commit');
    assert.equal((await desk.ok('show', 'new/b', '--at', then)).body, 'b\n');
    assert.deepEqual(pathsOf((await desk.ok('list', 'new', '--at', then)).items), [
      'old/b',
      'old/c',
    ]);
    assert.equal((await desk.run('restore', 'new/later', '--at', then)).failure?.code, 'not_found');
    await desk.ok('restore', 'new', '--at', then);
    assert.deepEqual(desk.files(), ['a.md', 'new/b', 'new/c', 'new/later']);
    await desk.ok('restore', 'new', '--at', then, '--exact');
    assert.deepEqual(desk.files(), ['a.md', 'new/b', 'new/c']);
    assert.deepEqual([desk.read('new/b'), (await desk.ok('show', 'new/c')).id], ['b\n', id]);
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('comes back with a later folder into which it was moved', async () => {
    desk.write('docs/deep/later', 'later\n');
    desk.write('docs/empty/later', 'later, too\n');
    await desk.ok('commit');
    await desk.ok('mv', 'a.md', 'docs/deep/a.md');
    await desk.ok('mv', 'old', 'docs/old');
    for (const path of ['docs/deep/a.md', 'docs/old/b']) desk.write(path, 'edited\n');
    await desk.ok('commit');
    assert.equal(
      (await desk.run('restore', 'docs/empty', '--at', then)).failure?.code,
      'not_found',
    );
    await desk.ok('restore', 'docs', '--at', then, '--exact');
    assert.deepEqual(desk.files(), ['docs/deep/a.md', 'docs/old/b', 'docs/old/c']);
    assert.deepEqual([desk.read('docs/deep/a.md'), desk.read('docs/old/b')], [NOTE, 'b\n']);
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('goes into a private folder that is new, or was deleted', async function () {
    needs(this, 'file modes');
    const modeOf = (path: string): number => fs.statSync(join(desk.folder, path)).mode & 0o77;
    fs.mkdirSync(join(desk.folder, 'closed'), { mode: 0o700 });
    fs.chmodSync(join(desk.folder, 'old'), 0o700);
    desk.rename('a.md', 'closed/a.md');
    await desk.ok('commit');
    await desk.ok('mv', 'old', 'new');
    await desk.ok('rm', 'new');
    await desk.ok('restore', 'closed/a.md', 'new/b', '--at', then, '--to', '../out');
    assert.deepEqual([modeOf('../out/closed'), modeOf('../out/new')], [0, 0]);
  });
});
