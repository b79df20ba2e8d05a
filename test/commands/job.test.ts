/** Jobs are shown whatever text somebody has written into their files. */
import assert from 'node:assert/strict';
import { workspaceOfOne, type Machine } from './machine.js';

describe('wn job show', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({}));
  });
  afterEach(() => dispose());

  it('looks for no more attempts than there can have been', async () => {
    await desk.ok('job', 'submit', '--name', 'a', '--', 'true');
    await desk.ok('set', 'jobs/a.md', `attempt=${Number.MAX_SAFE_INTEGER}`);
    assert.deepEqual((await desk.ok('job', 'show', 'a')).outputs, []);
  });
});

describe('wn job submit', function () {
  it('says that other machines lack the job until the next sync', async () => {
    const { desk, dispose } = await workspaceOfOne({});
    try {
      const submit = ['job', 'submit', '--name'];
      assert.equal((await desk.run(...submit, 'here', '--', 'true')).notices, '');
      const rights = ['--as', 'lap', '--act', 'write,strong,execute'];
      await desk.ok('clone', '.', '../lap', ...rights);
      const { notices } = await desk.run('-C', '../lap', ...submit, 'there', '--', 'true');
      assert.match(notices, /with the next wn -C \.\.\/lap sync/);
    } finally {
      dispose();
    }
  });
});
