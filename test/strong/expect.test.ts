import assert from 'node:assert/strict';
import { openWorkspace } from '../../src/library/openWorkspace.js';
import { workspaceOfOne } from '../commands/machine.js';

describe('an expectation in the library', () => {
  it('is checked with and without something to write', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': '---\nowner:\n---\n' });
    const workspace = await openWorkspace(desk.folder, { env: desk.context().env });
    const ownedBy = (name: string) => ({ strong: true, expect: [`a.md#owner=${name}`] });
    try {
      await assert.rejects(workspace.commit({ strong: true, expect: ['a.md#owner!='] }), {
        code: 'usage',
      });
      assert.equal((await workspace.commit(ownedBy('null'))).commit, null);
      await workspace.set('a.md', ['owner=ann'], ownedBy(''));
      await assert.rejects(workspace.commit(ownedBy('ben')), { code: 'conflict' });
      await assert.rejects(workspace.set('a.md', ['k=1'], ownedBy('ben')), { code: 'conflict' });
      await workspace.set('a.md', ['owner=ben'], ownedBy('ann'));
      await assert.rejects(workspace.commit(ownedBy('ann')), { code: 'conflict' });
      assert.equal((await workspace.commit(ownedBy('ben'))).commit, null);
      assert.equal(desk.read('a.md'), '---\nowner: ben\n---\n');
    } finally {
      await workspace.close();
      dispose();
    }
  });
});
