/** Requests with many writes keep the guarantees, or are refused. */
import assert from 'node:assert/strict';
import { Machine, workspaceOfOne } from './machine.js';

const fields = (count: number): string[] => Array.from({ length: count }, (_, n) => `k${n}=1`);

describe('a request with many writes', function () {
  it('is seen by the next writer, or refused if its marks have no room', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'A.\n', 'b.md': 'B.\n' });
    try {
      const lap = new Machine(desk.root, 'lap');
      await lap.ok('clone', desk.folder, lap.folder, '--as', 'lap', '--act', 'write,strong');
      const theirs = ['--token', String((await lap.ok('claim', 'b.md')).token)];
      const mine = ['--token', String((await desk.ok('claim', 'a.md')).token)];
      const { failure } = await desk.run('set', 'a.md', ...fields(400), ...mine);
      assert.deepEqual([failure?.code, desk.read('a.md')], ['too_large', 'A.\n']);
      assert.match(failure?.hint ?? '', /at most 255 fields or files/);
      await desk.ok('set', 'a.md', ...fields(255), ...mine);
      assert.equal((await lap.run('set', 'a.md', 'k7=2', ...theirs)).exit, 14);
    } finally {
      dispose();
    }
  });
});
