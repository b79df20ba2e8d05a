/** Agents hear of every task that they could take, even if their copy has missed changes. */
import assert from 'node:assert/strict';
import { renameSync, rmSync } from 'node:fs';
import { join, posix } from 'node:path';
import { eventually } from '../support/anchor.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';
import { sharedClock } from './clock.js';

const task = (status: string, blockedBy = ''): string =>
  `---\nstatus: ${status}\n${blockedBy && `blocked_by: [${blockedBy}]\n`}---\n`;

describe('a ready task', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  async function workspace(files: Readonly<Record<string, string>>): Promise<void> {
    ({ desk, dispose } = await workspaceOfOne(files));
  }
  afterEach(() => dispose());

  /** Runs `wn` in another copy of the same workspace. */
  async function copy() {
    await desk.ok('clone', '.', '../agent', '--as', 'agent', '--act', 'read,write,strong');
    return (...line: readonly string[]) => desk.run('-C', '../agent', ...line);
  }

  const paths = ({ items }: Json): readonly string[] => items.map(({ path }: Json) => path);
  const ready = async (): Promise<readonly string[]> => paths(await desk.ok('list', 'ready'));

  it('is listed again once its lease is over, in every copy', async () => {
    await workspace({ 'a.md': task('todo') });
    const agent = await copy();
    await sharedClock(desk).whileStopped(async () => {
      await desk.ok('claim', 'a.md', '--for', '1s');
      await agent('sync');
      const claimed = [await ready(), paths((await agent('list', 'ready')).result)];
      assert.deepEqual(claimed, [[], []]);
    });
    await eventually('the agent sees it', async () => {
      const { result } = await agent('list', 'ready');
      return paths(result).length === 1;
    });
    assert.deepEqual(await ready(), ['a.md']);
  });

  it('is listed again once its lease is over, though the machine was restarted', async () => {
    await workspace({ 'a.md': task('todo') });
    await sharedClock(desk).whileStopped(async () => {
      await desk.ok('claim', 'a.md', '--for', '1s');
      // A restart voids the index, and the lease runs anew.
      rmSync(join(desk.folder, '.wn/index'), { recursive: true });
      assert.deepEqual(await ready(), []);
    });
    await eventually('it is ready', async () => (await ready()).length === 1);
  });

  it('stays hidden while its lease is renewed', async () => {
    await workspace({ 'a.md': task('todo') });
    const agent = await copy();
    await sharedClock(desk).whileStopped(async () => {
      const { token } = await desk.ok('claim', 'a.md', '--for', '1s');
      await agent('sync');
      await desk.ok('renew', '--token', String(token), '--for', '1m');
    });
    await new Promise((resolve) => setTimeout(resolve, 1_100));
    assert.deepEqual([await ready(), paths((await agent('list', 'ready')).result)], [[], []]);
  });

  it('is freed by a task that was renamed and then done', async () => {
    await workspace({
      'tasks/design.md': task('todo'),
      'tasks/top.md': task('todo', 'tasks/design.md'),
      'tasks/beside.md': task('todo', 'design.md'),
      'tasks/moved.md': task('todo', 'design.md'),
    });
    await desk.ok('mv', 'tasks/design.md', 'tasks/api.md');
    await desk.ok('mv', 'tasks/moved.md', 'later.md');
    await desk.ok('mv', 'tasks', 'work');
    assert.deepEqual(await ready(), ['work/api.md']);
    await desk.ok('set', 'work/api.md', 'status=done');
    assert.deepEqual(await ready(), ['later.md', 'work/beside.md', 'work/top.md']);
    assert.deepEqual(paths(await desk.ok('list', 'blocked')), []);
  });

  it('stays blocked by a task that was deleted before it was done', async () => {
    await workspace({ 'a.md': task('todo'), 'b.md': task('todo', 'a.md') });
    await desk.ok('mv', 'a.md', 'c.md');
    await desk.ok('rm', 'c.md');
    assert.deepEqual(await ready(), []);
  });

  it('is found as people write statuses and links', async () => {
    const blocked = (by: string): string => `---\nstatus: Todo\nblocked_by: ${by}\n---\n`;
    await workspace({
      'work/api.md': task('Done'),
      'work/open.md': task('doing'),
      '1.md': blocked('"[[api]]"'),
      '2.md': blocked('["[[work/API#Plan|The API]]", ./work/api.md]'),
      '3.md': blocked('work/api, work/api.md'),
      '4.md': blocked('"[[open]]"'),
      '5.md': blocked('work/api.md, work/open.md'),
      '6.md': blocked('"[[nowhere]]"'),
    });
    assert.deepEqual(await ready(), ['1.md', '2.md', '3.md']);
    assert.deepEqual(paths(await desk.ok('list', 'blocked')), ['4.md', '5.md', '6.md']);
  });

  it('is freed by a task that is named as people type it', async () => {
    const spellings = (name: string): readonly string[] => [
      `[[${name}]]`,
      `\n  - [[${name}]]\n  - ""`,
      `/plan/${name}.md`,
      `../plan/${name}.md`,
      `plan\\${name}.md`,
      `"[The task](../plan/${name}.md)"`,
      `" plan/${name}.md "`,
    ];
    const tasks = (name: string) =>
      spellings(name).map((by, at) => [
        `${name}/${at}.md`,
        `---\nstatus: todo\nblocked_by: ${by}\n---\n`,
      ]);
    const [free, waiting] = [tasks('api'), tasks('open')];
    await workspace({
      'plan/api.md': task('done'),
      'plan/open.md': task('doing'),
      ...Object.fromEntries([...free, ...waiting]),
    });
    assert.deepEqual(
      await ready(),
      free.map(([path]) => path),
    );
  });

  it('is free once the tasks before it were done, also when they are deleted', async () => {
    await workspace({ 'a.md': task('todo'), 'b.md': task('todo', 'a.md') });
    await desk.ok('set', 'a.md', 'status=done');
    await desk.ok('rm', 'a.md');
    assert.deepEqual(await ready(), ['b.md']);
  });

  it('is fetched by a copy that has none', async () => {
    await workspace({});
    const agent = await copy();
    for (const [path, line] of [
      ['listed.md', ['list', 'ready']],
      ['claimed.md', ['claim', '--next', 'ready']],
      ['watched.md', ['watch', 'ready', '--once', '--timeout', '5s']],
    ] as const) {
      desk.write(path, task('todo'));
      await desk.ok('commit');
      const { exit, text, failure } = await agent(...line);
      assert.equal(exit, 0, `${path}: ${failure?.message}`);
      if (line[0] !== 'watch') assert.match(text, new RegExp(path));
      await desk.ok('set', path, 'status=done');
    }
  });

  it('is fetched with its folder by a copy that lacks both', async () => {
    await workspace({});
    const agent = await copy();
    const { exit, failure } = await agent('list', 'tasks/', 'ready');
    assert.deepEqual([exit, failure?.message], [2, 'there is no folder tasks/ in this copy']);
    assert.match(failure?.hint ?? '', /: wn -C \.\.\/agent list ready$/);
    assert.equal((await agent('list', 'ready')).exit, 0);
    for (const folder of ['tasks/', 'plain']) {
      const path = posix.join(folder, 'a.md');
      await desk.ok('new', path, '--set', 'status=todo');
      assert.deepEqual(paths((await agent('list', folder, 'ready')).result), [path]);
    }
    await desk.ok('new', 'watched/a.md', '--set', 'status=todo');
    assert.equal((await agent('watch', 'watched/', 'ready', '--once', '--timeout', '5s')).exit, 0);
  });

  it('may be missing if a remote is away, and wn says so', async () => {
    await workspace({});
    await desk.ok('clone', '.', '../stick');
    await desk.ok('remote', 'add', 'stick', join(desk.root, 'stick'));
    await desk.ok('-C', '../stick', 'new', 'a.md', '--set', 'status=todo');
    renameSync(join(desk.root, 'stick'), join(desk.root, 'away'));
    const { exit, result, notices } = await desk.run('list', 'ready');
    assert.deepEqual([exit, paths(result)], [0, []]);
    assert.match(notices, /fetching failed \(stick: no workspace at .*: wn pull\n$/);
    for (const line of ['claim --next ready', 'watch ready --once --timeout 1s']) {
      const answer = await desk.run(...line.split(' '));
      assert.deepEqual([answer.failure?.code, answer.notices], ['condition_not_met', notices]);
    }
    const inFolder = await desk.run('watch', 'tasks/', 'ready', '--once');
    assert.deepEqual([inFolder.failure?.code, inFolder.notices], ['usage', notices]);
    renameSync(join(desk.root, 'away'), join(desk.root, 'stick'));
    await desk.ok('pull');
    assert.deepEqual(await ready(), ['a.md']);
  });

  it('is sent to others before its claim is released, or wn says that they lack it', async () => {
    await workspace({ 'a.md': task('todo'), 'b.md': task('todo') });
    const lap = new Machine(desk.root, 'lap');
    await lap.ok('clone', desk.folder, lap.folder, '--as', 'lap', '--act', 'write,strong');
    const finish = async (machine: Machine, path: string): Promise<string> => {
      await machine.ok('claim', path);
      await machine.ok('set', path, 'status=done');
      return (await machine.run('release', path)).notices;
    };
    assert.equal(await finish(lap, 'a.md'), '');
    assert.deepEqual(await ready(), ['b.md']);
    await desk.ok('remote', 'add', 'stick', join(desk.root, 'unplugged'));
    const said = await finish(desk, 'b.md');
    assert.match(said, /no remote has your last changes to b\.md yet.*wn sync/);
  });

  it('is not one that was finished elsewhere, though this copy hasn’t heard of it', async () => {
    await workspace({ 'a.md': task('todo'), 'b.md': task('todo') });
    const agent = await copy();
    await desk.ok('set', 'a.md', 'status=done');
    assert.equal((await agent('claim', '--next', 'ready')).result.path, 'b.md');
  });

  it('is said to be done where somebody claims it by its path and an old copy', async () => {
    await workspace({ 'a.md': task('todo') });
    const agent = await copy();
    const { token } = await desk.ok('claim', 'a.md');
    await desk.ok('set', 'a.md', 'status=done', '--token', String(token));
    await desk.ok('release', 'a.md');
    assert.match((await agent('claim', 'a.md')).notices, /^a\.md is done already;/);
  });
});
