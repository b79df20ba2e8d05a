/** The id of `HEAD` names the merged files. */
import assert from 'node:assert/strict';
import { workspaceOfTwo, type Machine, type Workspace } from './machine.js';

describe('the id of HEAD', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose: Workspace['dispose'];

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({
      'a.md': 'a\n',
      'b.md': 'b\n',
      'c.md': 'c\n',
    }));
  });
  afterEach(() => dispose());

  const idAt = async (machine: Machine, ...words: string[]): Promise<string> =>
    (await machine.ok('rev-parse', ...words, 'HEAD')).value;
  const edit = async (machine: Machine, path: string, ...flags: string[]): Promise<string> => {
    machine.write(path, `${machine.read(path)}${machine.name}\n`);
    return (await machine.ok('commit', '-m', path, ...flags)).commit;
  };
  const diff = (machine: Machine, ...ids: string[]) => machine.text('diff', '--name-only', ...ids);

  it('is the newest commit’s while its author had all changes', async () => {
    const commit = await edit(desk, 'a.md');
    assert.equal(await idAt(desk), commit);
    await lap.ok('sync');
    await desk.ok('tag', 'live');
    await desk.ok('invite', '--act', 'read', '--out', `${desk.root}/other`);
    await lap.ok('sync');
    assert.deepEqual([await idAt(desk), await idAt(lap)], [commit, commit]);
  });

  for (const flags of [[], ['--strong']]) {
    it(`changes with an older commit, and works on other devices later ${flags.join(' ')}`, async () => {
      await edit(lap, 'b.md');
      const newest = await edit(desk, 'a.md', ...flags);
      const before = await idAt(desk);
      await lap.ok('sync');
      const [merged, short] = [await idAt(desk), await idAt(desk, '--short')];
      assert.match(merged, /^\w+(-\w+)+$/);
      assert.equal(await idAt(lap), merged);
      await desk.ok('tag', 'live');
      assert.equal(await idAt(desk), merged);

      await edit(desk, 'c.md');
      await lap.ok('sync');
      assert.doesNotMatch(await idAt(lap), /-/);
      for (const id of [merged, short]) {
        assert.equal(await diff(lap, before, id), 'b.md\n');
        assert.equal(await diff(lap, id, 'HEAD'), 'c.md\n');
      }
      assert.equal((await lap.ok('rev-parse', merged)).value, merged);
      assert.equal(await diff(lap, `${merged}~1`, merged), 'a.md\n');
      if (flags.length > 0) return;
      assert.equal((await lap.ok('log', '-1', merged)).items[0].commit, newest);
      await desk.ok('undo', merged, '--yes');
      assert.deepEqual([desk.read('a.md'), desk.read('b.md')], ['a\n', 'b\nlap\n']);
    });
  }

  it('is refused by a copy that lacks one of its commits', async () => {
    const [ours, theirs] = [await edit(lap, 'b.md'), await edit(desk, 'a.md')];
    for (const id of [`${ours}-${theirs}-0`, `${ours}-99`])
      assert.equal((await lap.run('diff', id, 'HEAD')).failure?.code, 'not_found');
  });
});
