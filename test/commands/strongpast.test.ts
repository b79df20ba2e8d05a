/** Changes by strong commits, as history shows them and as they can be restored. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { EntryWait } from '../../src/repo/entryWait.js';
import { workspaceOfOne, type Json, type Machine } from './machine.js';

const NOTE = '---\ns: none\n---\nOne.\n';

describe('the past of strong commits', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({
      'a.md': 'one\ntwo\n',
      'n.md': NOTE,
      'docs/deep/b.md': NOTE,
    }));
  });
  afterEach(() => dispose());

  const newest = async (): Promise<Json> => (await desk.ok('log', '--limit', '1')).items[0];
  const s = async (...at: string[]): Promise<unknown> =>
    (await desk.ok('show', 'n.md', ...at)).fields.s;

  it('a file that was deleted strongly comes back as a new one', async () => {
    const { commit } = await newest();
    const { id } = await desk.ok('show', 'a.md');
    await desk.ok('rm', 'a.md', '--strong');
    assert.equal((await desk.ok('show', 'a.md', '--at', commit)).body, 'one\ntwo\n');
    assert.equal((await desk.run('show', 'a.md')).exit, 1);
    const [file] = (await desk.ok('diff', '--from', commit)).files;
    assert.deepEqual([file.path, file.change], ['a.md', 'deleted']);
    const { level, refused } = await desk.ok('restore', 'a.md', '--at', commit);
    assert.deepEqual([level, refused, desk.read('a.md')], ['local', [], 'one\ntwo\n']);
    assert.notEqual((await desk.ok('show', 'a.md')).id, id);
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('so does a folder with all that was in it', async () => {
    const { commit } = await newest();
    await desk.ok('rm', 'docs', '--strong');
    assert.ok(!desk.has('docs'));
    await desk.ok('restore', 'docs', '--at', commit);
    assert.equal(desk.read('docs/deep/b.md'), NOTE);
    assert.equal((await desk.ok('show', 'docs/deep/b.md')).fields.s, 'none');
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('what was deleted by an ordinary commit comes back as itself, by a strong one', async () => {
    const { commit } = await newest();
    const { id } = await desk.ok('show', 'docs/deep/b.md');
    desk.write('docs/deep/b.md', 'later\n');
    await desk.ok('commit');
    await desk.ok('rm', 'docs');
    const { level, refused } = await desk.ok('restore', 'docs', '--at', commit, '--strong');
    assert.deepEqual([level, refused, desk.read('docs/deep/b.md')], ['strong', [], NOTE]);
    assert.equal((await desk.ok('show', 'docs/deep/b.md')).id, id);
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('blame ends although a commit names an entry that came after it', async () => {
    await desk.ok('set', 'n.md', 's=one', '--strong');
    const forged = mock.method(EntryWait.prototype, 'markFor', () => ({
      index: 99,
      recoveries: 0,
    }));
    desk.write('n.md', `${desk.read('n.md')}Two.\n`);
    await desk.ok('commit', '-m', 'forged').finally(() => forged.mock.restore());
    await desk.ok('set', 'n.md', 's=two', '--strong');
    const { lines } = await desk.ok('blame', 'n.md');
    assert.deepEqual([lines.length, lines.at(-1).subject], [5, 'forged']);
  });

  it('fields show as they were, at a time, a stamp, or a strong commit', async () => {
    const { commit: before } = await newest();
    const one = await desk.ok('set', 'n.md', 's=one', '--strong');
    const between = new Date(parseInt(one.hlc, 10)).toISOString();
    const two = await desk.ok('set', 'n.md', 's=two', '--strong');
    assert.equal(await s('--at', before), 'none');
    for (const at of [between, one.hlc, one.commit]) assert.equal(await s('--at', at), 'one', at);
    for (const at of [two.hlc, two.commit, '@']) assert.equal(await s('--at', at), 'two', at);
    for (const flags of [[], ['--to', '@']]) {
      const [file] = (await desk.ok('diff', '--from', one.commit, ...flags)).files;
      assert.deepEqual(file.fields, [{ field: 's', from: 'one', to: 'two' }]);
    }
  });

  it('what the group owns is written out, and committed by it alone', async () => {
    const { commit } = await desk.ok('set', 'n.md', 's=one', '--strong');
    await desk.ok('set', 'n.md', 's=two', '--strong');
    const left = await desk.run('restore', 'n.md', '--at', commit);
    assert.equal(left.exit, 3);
    assert.match(
      left.result.refused[0].why,
      /only strong commits can change .*; commit that with: wn commit --strong/,
    );
    assert.equal(desk.read('n.md'), NOTE.replace('none', 'one'));
    await desk.ok('commit', '--strong');
    assert.equal(await s(), 'one');
    await desk.ok('set', 'n.md', 's=two', '--strong');
    assert.equal((await desk.ok('restore', 'n.md', '--at', commit, '--strong')).level, 'strong');
    assert.equal(await s(), 'one');
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('undo passes no strong commit over, and names the command that takes it back', async () => {
    const { commit: prio } = await desk.ok('set', 'n.md', 'prio=2');
    const { commit } = await desk.ok('set', 'n.md', 's=it’s doing', '--strong');
    for (const named of [[], [commit]]) {
      const { exit, failure } = await desk.run('undo', ...named);
      assert.deepEqual([exit, failure?.code], [1, 'invalid']);
      assert.match(failure?.hint ?? '', /: wn set n\.md s=none --strong/);
      assert.equal(failure?.hint?.includes(`wn undo ${prio.slice(0, 10)}`), named.length === 0);
    }
    assert.equal((await desk.ok('show', 'n.md')).fields.prio, 2);
    assert.equal((await desk.ok('undo', prio)).undone, prio);
    await desk.ok('set', 'n.md', 'prio=3');
    await desk.ok('undo');
    assert.equal(await s(), 'it’s doing');
    const { token } = await desk.ok('claim', 'n.md');
    await desk.ok('set', 'n.md', 't=1', '--token', String(token));
    const free = (await desk.run('undo')).failure?.hint ?? '';
    assert.match(free, /: wn set n\.md t=;/, 'what was given back needs no group');
  });

  it('the commands that undo names do it', async () => {
    const steps: readonly (readonly string[])[] = [
      ['set', 'n.md', 's=one', 't=1', '--strong'],
      ['rm', 'a.md', '--strong'],
      ['new', 'new.md', '--body', 'x', '--strong'],
    ];
    const view = async (): Promise<unknown> =>
      (await desk.ok('list', '--fields', 'body,s,t')).items.map(({ path, fields }: Json) => [
        path,
        fields,
      ]);
    for (const step of steps) {
      const before = await view();
      await desk.ok(...step);
      assert.notDeepEqual(await view(), before);
      const hint = (await desk.run('undo')).failure?.hint ?? '';
      const [, command = ''] = /to take it back: wn ([^;]*)/.exec(hint) ?? [];
      await desk.ok(...command.split(' '));
      assert.deepEqual(await view(), before, hint);
    }
    desk.write('n.md', NOTE.replace('One', 'Two'));
    await desk.ok('commit', '--strong');
    const [, command = ''] =
      /to take it back: wn ([^;]*)/.exec((await desk.run('undo')).failure?.hint ?? '') ?? [];
    await desk.ok(...command.split(' '));
    assert.equal(desk.read('n.md'), NOTE);
  });
});
