import assert from 'node:assert/strict';
import { memorySink } from '../cli/memory.js';
import { isCutUnseen } from '../../src/cli/cutList.js';
import { workspaceOfOne } from './machine.js';

describe('a list that stops at its default limit', () => {
  it('warns on standard error, unless the user asked for a page or sees the end', async () => {
    const tasks = Array.from({ length: 60 }, (_, n) => [`${n}.md`, '---\nstatus: todo\n---\n']);
    const { desk, dispose } = await workspaceOfOne(Object.fromEntries(tasks));
    try {
      const warning = async (...argv: string[]): Promise<string> =>
        (await desk.run(...argv)).notices;
      assert.match(await warning('list'), /stops after 50 entries; for all, add --limit 0\n$/);
      assert.match(await warning('ready'), /stops after 20 entries; for all, add --limit 60\n$/);
      assert.equal((await desk.ok('list', '--limit', '0')).items.length, 60);
      for (const flag of ['-n5', '--limit=0', '--json'])
        assert.equal(await warning('list', flag), '');
      assert.ok(!isCutUnseen([], desk.context({ stdout: memorySink({ isTty: true }) })));
    } finally {
      dispose();
    }
  });
});
