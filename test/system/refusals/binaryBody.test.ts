/** `wn new --body -` takes text. Other bytes must not turn into a damaged file. */
import assert from 'node:assert/strict';
import { workspaceOfOne } from '../../commands/machine.js';
import { wn } from '../../support/program.js';

describe('wn new with bytes that are no UTF-8', () => {
  it('refuses them, in a copy and in a job without one', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    try {
      const input = Uint8Array.of(0x1f, 0x8b, 0x08);
      const options = { input, cwd: desk.folder, env: { WN_HOME: desk.home } };
      const job = await wn(['new', 'a.gz', '--body', '-', '--ticket', 'env:WN_TICKET'], options);
      assert.equal(job.status, 2);
      assert.match(job.stderr, /line 1 of standard input is not UTF-8 text[^]*make a copy/);
      const copy = await wn(['new', 'a.gz', '--body', '-'], options);
      assert.equal(copy.status, 2);
      assert.match(copy.stderr, /not UTF-8 text[^]*save the file yourself/);
    } finally {
      dispose();
    }
  });
});
