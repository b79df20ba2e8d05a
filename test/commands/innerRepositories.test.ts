import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { workspaceOfTwo, type Json, type Machine } from './machine.js';

const FILES = { 'top.md': 'Top.\n', 'a/trip/one.md': 'One.\n', 'a/trip/sub/two.md': 'Two.\n' };

const CHANGES = [
  ['set', 'a/trip/one.md', 'done=true'],
  ['new', 'a/trip/new.md'],
  ['mv', 'a/trip/sub/two.md', 'two.md'],
  ['mv', 'top.md', 'a/trip/top.md'],
  ['rm', 'a/trip/one.md'],
];

describe('a subfolder that holds a repository', function () {
  let desk: Machine;
  let lap: Machine;
  let before: unknown;
  let dispose = (): void => undefined;

  function contents(folder = 'a/trip'): unknown {
    return fs
      .readdirSync(join(lap.folder, folder), { withFileTypes: true })
      .map((each) => [
        each.name,
        each.isDirectory()
          ? contents(`${folder}/${each.name}`)
          : lap.read(`${folder}/${each.name}`),
      ]);
  }

  async function assertWaits(folder = 'a/trip'): Promise<void> {
    const { unwritten } = await lap.partly('sync');
    assert.deepEqual(
      unwritten.map(({ path }: Json) => path),
      [folder],
    );
    const status = await lap.text('status');
    assert.match(status, new RegExp(`${folder}: .*holds a repository of its own`));
    assert.doesNotMatch(status, /not in the file yet/);
    assert.deepEqual(contents(folder), before);
  }

  async function assertIgnoringHelps(folder = 'a/trip'): Promise<void> {
    lap.write('.wnignore', `${folder}/\n`);
    await lap.ok('sync', '-m', 'ignore');
    assert.deepEqual((await lap.ok('status')).waiting, []);
    assert.deepEqual(contents(folder), before);
  }

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo(FILES));
    lap.write('a/trip/.git', 'gitdir: elsewhere\n');
    lap.write('a/trip/sub/two.md', 'Two.\nSecret.\n');
    before = contents();
  });
  afterEach(() => dispose());

  for (const argv of [
    ...CHANGES,
    ['rm', 'a'],
    ['purge', 'a/trip/one.md', '--yes'],
    ['purge', 'a/trip', '--yes'],
  ]) {
    it(`stays as it is when another device runs wn ${argv.join(' ')}`, async () => {
      await desk.ok(...argv);
      await desk.ok('new', 'other.md');
      await assertWaits();
      assert.ok(lap.has('other.md'));
      await assertIgnoringHelps();
      if (argv[2] === 'two.md') assert.equal(lap.read('two.md'), 'Two.\n');
    });
  }

  it('stays as it is when this device changes it, and each command says so', async () => {
    for (const argv of CHANGES) await lap.partly(...argv);
    assert.match((await lap.run('undo')).text, /holds a repository/);
    assert.notEqual((await lap.run('restore', 'a/trip/sub/two.md', '--at', 'HEAD~6')).exit, 0);
    await lap.ok('new', 'other.md');
    assert.deepEqual(contents(), before);
  });

  it('leaves no file at its old path that has moved in while the folder is ignored', async () => {
    await desk.ok('mv', 'top.md', 'a/trip/top.md');
    await assertWaits();
    await assertIgnoringHelps();
    assert.equal(lap.has('top.md'), false);
    for (const path of ['a/trip/.git', '.wnignore']) lap.remove(path);
    await lap.ok('sync', '-m', 'again');
    assert.equal(lap.read('a/trip/top.md'), 'Top.\n');
  });

  it('gets no deleted file back from wn restore', async () => {
    lap.remove('a/trip/one.md');
    assert.notEqual((await lap.run('restore', 'a/trip/one.md')).exit, 0);
    assert.equal(lap.has('a/trip/one.md'), false);
  });

  it('gets the changes once the repository is gone', async () => {
    for (const argv of CHANGES) await desk.ok(...argv);
    await assertWaits();
    lap.remove('a/trip/.git');
    await lap.ok('sync');
    assert.deepEqual(lap.files(), desk.files());
  });

  it('is named if it never synced, and another device fills a folder of its name', async () => {
    await lap.ok('init', join(lap.folder, 'pay'), '--no-recovery-key');
    before = contents('pay');
    desk.write('pay/list.md', 'List.\n');
    await desk.ok('commit');
    await assertWaits('pay');
    lap.remove('a/trip/.git');
    await assertIgnoringHelps('pay');
  });

  for (const [from, to, now] of [
    ['a', 'b', 'b/trip'],
    ['a/trip', 'tour', 'tour'],
  ] as const) {
    it(`moves in one piece with ${from}`, async () => {
      await desk.ok('mv', from, to);
      await lap.ok('sync');
      assert.deepEqual([contents(now), lap.has(from)], [before, false]);
      await desk.ok('mv', to, from);
      await desk.ok('new', 'a/trip/new.md');
      await desk.ok('rm', 'a/trip/one.md');
      await assertWaits();
      assert.equal(lap.has(to), false);
    });
  }

  it('finishes a move that was made, but not recorded', async () => {
    await desk.ok('mv', 'a/trip', 'tour');
    lap.rename('a/trip', 'tour');
    await lap.ok('sync');
    assert.equal((await lap.ok('status')).clean, true);
    assert.deepEqual(contents('tour'), before);
  });

  it('keeps all files behind a followed tag, and puts nothing aside', async () => {
    lap.rename('a/trip/.git', '../git');
    await lap.ok('sync', '-m', 'edit');
    await desk.ok('tag', 'live');
    await lap.ok('sync');
    await lap.ok('config', 'receive.tag', 'live');
    await lap.ok('config', 'receive.localEdits', 'aside');
    lap.rename('../git', 'a/trip/.git');
    lap.write('a/trip/one.md', 'Mine.\n');
    before = contents();
    for (const path of ['top.md', 'a/trip/one.md']) desk.write(path, 'New.\n');
    await desk.ok('commit');
    await desk.ok('tag', '--force', 'live');
    assert.match((await lap.run('sync')).text, /move that folder out of the workspace/);
    assert.deepEqual([contents(), lap.read('top.md')], [before, 'Top.\n']);
    lap.rename('a/trip', '../trip');
    await lap.ok('sync');
    assert.deepEqual([lap.read('top.md'), lap.read('a/trip/one.md')], ['New.\n', 'New.\n']);
  });
});
