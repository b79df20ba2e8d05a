/** Counting, or adding to a single value, in a field without a declared type. */
import assert from 'node:assert/strict';
import { workspaceOfOne, workspaceOfTwo, type Machine } from './machine.js';

const FILES = {
  'plain.md': '---\nvotes: 10\nzero: 0\nlabels: ci\n---\n',
};

async function openFields(machine: Machine): Promise<readonly string[]> {
  const { items } = await machine.ok('conflicts');
  return (items as readonly { field: string }[]).map(({ field }) => field);
}

describe('wn set, of a value that was there before it was counted', function () {
  let dispose = (): void => undefined;
  afterEach(() => dispose());

  it('makes no conflict on one device alone, whatever the field becomes', async () => {
    const made = await workspaceOfOne(FILES);
    dispose = made.dispose;
    for (const change of ['votes++', 'zero++', 'labels+=ops', 'zero=none', 'labels={a: 1}']) {
      await made.desk.ok('set', 'plain.md', change);
      assert.deepEqual(await openFields(made.desk), [], change);
    }
    assert.equal(made.desk.read('plain.md'), '---\nvotes: 11\nzero: none\nlabels: {a: 1}\n---\n');
  });

  it('never adds the old number twice: two sums are a conflict, even equal ones', async () => {
    const { desk, lap, dispose: end } = await workspaceOfTwo(FILES);
    dispose = end;
    for (const machine of [desk, lap]) await machine.ok('set', 'plain.md', 'votes++', 'zero++');
    await desk.ok('set', 'plain.md', 'labels+=ops');
    await lap.ok('set', 'plain.md', 'labels+=qa');
    await lap.run('sync');
    assert.equal(lap.read('plain.md'), '---\nvotes: 11\nzero: 2\nlabels: [ci, ops, qa]\n---\n');
    assert.deepEqual(await openFields(lap), ['votes']);
    await lap.ok('conflicts', 'plain.md', '--resolve', '12');
    assert.deepEqual(await openFields(lap), []);
    assert.match(lap.read('plain.md'), /^votes: 12$/m);
  });

  it('is 0 again after a counter was taken away', async () => {
    const { desk, dispose: end } = await workspaceOfOne(FILES);
    dispose = end;
    const type = 'types: {t: {match: "*.md", fields: {declared: {type: counter}}}}\n';
    desk.write('wn.yaml', type);
    for (const change of ['declared=3', 'declared=', 'declared=0']) {
      await desk.ok('set', 'plain.md', change);
    }
    assert.match(desk.read('plain.md'), /^declared: 0$/m);
  });

  it('is undone as a whole', async () => {
    const { desk, dispose: end } = await workspaceOfOne(FILES);
    dispose = end;
    for (const change of ['votes++', 'zero++', 'labels+=ops']) {
      await desk.ok('set', 'plain.md', change);
      assert.deepEqual((await desk.ok('undo')).notUndone, [], change);
      assert.equal(desk.read('plain.md'), FILES['plain.md'], change);
    }
  });
});
