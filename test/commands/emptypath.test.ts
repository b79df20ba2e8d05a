/** An empty path, which mostly comes from an unset variable of a script. */
import assert from 'node:assert/strict';
import { workspaceOfOne, type Machine } from './machine.js';

describe('an empty path', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n', 'b.md': 'one\n' }));
    desk.write('a.md', 'two\n');
    await desk.ok('commit');
    desk.write('b.md', 'two\n');
  });
  after(() => dispose());

  for (const argv of [
    ['restore', '', '--at', '@~1'],
    ['commit', ''],
    ['commit', 'a.md', ''],
    ['claim', ''],
    ['claim', '--next', ''],
    ['rm', ''],
    ['invite', '--path', ''],
    ['status', ''],
  ]) {
    it(`is refused by wn ${argv.map((word) => word || "''").join(' ')}`, async () => {
      const { exit, failure } = await desk.run(...argv);
      assert.equal(exit, 2);
      assert.notEqual(failure?.hint ?? '', '');
      assert.equal(desk.read('a.md') + desk.read('b.md'), 'two\ntwo\n');
      assert.equal((await desk.ok('status', '.')).changes.length, 1);
    });
  }

  it('is a query that finds all', async () => {
    assert.equal((await desk.ok('list', '')).total, 2);
  });
});
