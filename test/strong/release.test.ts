import assert from 'node:assert/strict';
import { workspaceOfOne, type Json } from '../commands/machine.js';

describe('wn strong release and wn strong list', () => {
  it('take paths, but read a word as a field if the first file has it', async () => {
    const schema =
      'types:\n  task:\n    match: "t.md"\n    fields:\n      owner: { type: string, strong: true }\n';
    const { desk, dispose } = await workspaceOfOne({ 'wn.yaml': schema, 't.md': 'Task\n' });
    const listed = async (...paths: string[]): Promise<string[]> =>
      (await desk.ok('strong', 'list', ...paths)).items.map(({ path, fields }: Json) =>
        [path, ...fields].join(' '),
      );
    const release = async (...words: string[]): Promise<number> =>
      (await desk.run('strong', 'release', ...words)).exit;
    try {
      const files = ['b.txt', 'notes/1.md', 'notes/deep/2.md', 'notes2/3.md'];
      for (const path of files) desk.write(path, `${path}\n`);
      desk.write('a.md', '---\nnotes: 1\n---\nText\n');
      await desk.ok('commit', '--strong', '-m', 'all');
      assert.equal(await release('a.md', 'b.txt', 'notes'), 2);
      assert.equal(await release('a.md', 'b.txt', 'typo.md'), 1);
      assert.equal(await release('a.md', 'notes'), 0);
      assert.equal(await release('a.md', 'notes'), 14);
      assert.deepEqual(await listed(), [
        ...['a.md', ...files].map((path) => `${path} body`),
        't.md',
      ]);
      assert.equal(await release('a.md', './notes', 'notes/1.md', 't.md'), 0);
      assert.deepEqual(await listed('notes', 'a.md', 'notes2'), ['notes2/3.md body']);
      assert.equal(await release('notes'), 1);
      assert.equal(await release('.'), 0);
      assert.deepEqual((await desk.ok('strong', 'list')).items, [
        { path: 't.md', fields: [], declared: ['owner'] },
      ]);
      for (const path of files) desk.write(path, `${path}\nmore\n`);
      await desk.ok('commit', '-m', 'more');
    } finally {
      dispose();
    }
  });

  it('release more files than one request holds', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    try {
      for (let n = 1; n <= 400; n++) {
        desk.write(`notes/${n}.txt`, `${n}\n`);
        if (n % 100 === 0) await desk.ok('commit', '--strong', '-m', 'notes');
      }
      assert.equal((await desk.ok('strong', 'list')).items.length, 400);
      await desk.ok('strong', 'release', 'notes');
      assert.deepEqual((await desk.ok('strong', 'list')).items, []);
    } finally {
      dispose();
    }
  });
});
