/** `owner: @bob` isn't YAML, but people type it. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { workspaceOfTwo, type Machine } from './machine.js';

const task = (owner: string, status = 'todo', body = 'Bake.'): string =>
  `---\nstatus: ${status}\nowner: ${owner}\n---\n${body}\n`;

describe('a typed @name', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  async function open(text: string): Promise<void> {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 't.md': text }));
    assert.equal(lap.read('t.md'), text);
  }
  async function commit(machine: Machine, text: string, ...flags: string[]): Promise<void> {
    machine.write('t.md', text);
    await machine.ok('commit', ...flags);
  }
  async function assertBothHave(text: string): Promise<void> {
    await lap.ok('sync');
    for (const machine of [desk, lap]) {
      assert.equal(machine.read('t.md'), text);
      assert.equal((await machine.ok('status')).clean, true);
      assert.deepEqual((await machine.ok('conflicts')).items, []);
    }
  }
  afterEach(() => dispose());

  for (const before of ['ann', "'@ann'", ''])
    it(`replaces "${before}", and merges with a colleague’s edit`, async () => {
      await open(task(before));
      await commit(desk, task('@bob'));
      assert.equal((await desk.ok('show', 't.md')).fields.owner, '@bob');
      await commit(lap, task(before, 'done', 'Baked.'));
      await assertBothHave(task("'@bob'", 'done', 'Baked.'));
      await desk.ok('set', 't.md', 'status=doing');
      await assertBothHave(task("'@bob'", 'doing', 'Baked.'));
    });

  it('stays bare in a file that came with one, until a further name is typed', async () => {
    await open(task('@ann'));
    await commit(desk, task('@bob'));
    await commit(lap, task('@ann', 'todo', 'Baked.'));
    await assertBothHave(task('@bob', 'todo', 'Baked.'));
    assert.equal((await desk.ok('show', 't.md')).fields.owner, '@bob');
    await commit(desk, task('@bob\nsize: 1\ncc: @cy'));
    await lap.ok('set', 't.md', 'status=done');
    await assertBothHave(task("'@bob'\nsize: 1\ncc: '@cy'", 'done'));
  });

  it('hides no field that a note gets meanwhile', async () => {
    await open('Bake.\n');
    await commit(desk, '---\nowner: @bob\n---\nBake.\n');
    await lap.ok('set', 't.md', 'status=done');
    await assertBothHave("---\nowner: '@bob'\nstatus: done\n---\nBake.\n");
  });

  it('stays if a change arrives before its commit', async () => {
    await open(task('ann'));
    lap.write('t.md', task('@bob'));
    await desk.ok('set', 't.md', 'status=done');
    await lap.ok('sync');
    await lap.ok('commit');
    await assertBothHave(task("'@bob'", 'done'));
  });

  it('conflicts with another name', async () => {
    await open(task('ann'));
    await commit(desk, task('@bob'));
    await commit(lap, task('@cy'));
    await lap.run('sync');
    assert.match((await lap.run('conflicts')).text, /@bob[^]*@cy|@cy[^]*@bob/);
  });

  it('follows an editor that saves again without loading the quotes, with CRLF and a BOM', async () => {
    const saved = (owner: string): string => `\ufeff${task(owner).trim().replaceAll('\n', '\r\n')}`;
    await open(saved('ann'));
    for (const owner of ['@b', '@bob', '@bob', '@b']) {
      await commit(desk, saved(owner));
      await assertBothHave(saved(`'${owner}'`));
    }
  });

  it('is taken by a strong commit', async () => {
    await open(task('ann'));
    for (const name of ['@bob', '@cy']) {
      await commit(desk, task(name), '--strong');
      await assertBothHave(task(`'${name}'`));
    }
  });

  it('stays as a dispute about its field if another strong commit wins', async () => {
    await open(task("'@ann'"));
    const ticket = join(desk.root, 'strong.ticket');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    await lap.ok('join', ticket);
    await commit(desk, task('@bob'), '--strong');
    lap.write('t.md', task('@cy'));
    assert.equal((await lap.run('commit', '--strong')).failure?.code, 'conflict');
    assert.equal((await lap.ok('conflicts')).items[0].field, 'owner');
    assert.match(lap.read('t.md'), /@cy/);
    assert.equal(desk.read('t.md'), task("'@bob'"));
  });

  it('gets quotes in lists, but not in strings, comments or the text', async () => {
    const text = (name: string): string =>
      task(
        `${name} # new\ncc: [${name}, "a, @b, c"] # [@d]\nnote: |\n  - @e\n  by: @f\nto:\n  - ${name}`,
        'todo',
        '- @g',
      );
    await open(task('ann'));
    await commit(desk, text('@bob'));
    await assertBothHave(text("'@bob'"));
  });
});
