/** Processes inside and outside of a sandbox without a boot id share one workspace. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { openWorkspace } from '../../src/library/openWorkspace.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../support/device.js';
import { needs } from '../support/needs.js';

const SANDBOX = join(import.meta.dirname, '../support/sandbox.cjs');

describe('the sandbox of a coding agent', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  beforeEach(() => (folder = scratch()));
  afterEach(() => discard(folder));

  for (const first of ['inside', 'outside'] as const) {
    it(`shares index, log and claims with other processes, after wn init ${first}`, async function () {
      needs(this, 'Linux');
      const outside = new Device(join(folder, 'tasks'), 'ann');
      const inside = outside.with({ NODE_OPTIONS: `--require ${JSON.stringify(SANDBOX)}` });
      const stored = (path: string): string =>
        readFileSync(join(outside.root, '.wn', path), 'utf8');
      mkdirSync(outside.root);
      await { inside, outside }[first].json(['init']);
      const boot = stored('index/boot');
      const env = { ...process.env, WN_HOME: outside.home };
      const running = await openWorkspace(outside.root, { env });
      try {
        outside.write('task.md', '---\nstatus: todo\n---\n');
        await running.commit({ message: 'before' });
        const claims = await Promise.all(
          [inside, outside, inside].map((each) => each.run(['claim', '--next', 'ready'])),
        );
        assert.equal(claims.filter(({ status }) => status === 0).length, 1);
        const { status, stderr } = await inside.run(['new', 'inside.md', '--body', 'Hello']);
        assert.equal(status, 0, stderr);
        assert.deepEqual(await running.status(), []);
        outside.write('later.md', 'Later\n');
        await running.commit({ message: 'afterwards' });
      } finally {
        await running.close();
      }
      assert.match((await inside.run(['log'])).stdout, /afterwards[^]*before/);
      await outside.json(['fsck']);
      assert.equal(stored('index/boot'), boot);
    });
  }
});
