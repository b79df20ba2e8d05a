/** Folders that know the group only through each other: one that is asked never asks back. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { openingNoneTwice } from '../support/openonce.js';
import { Machine, workspaceOfTwo } from './machine.js';

describe('a group that only folders could lead to', function () {
  it('is looked for in each of them once, and none is opened by who it asks', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': '# A\n' });
    const ticket = join(desk.root, 'second');
    await desk.ok('invite', '--act', 'write,strong', '--via', lap.folder, '--out', ticket);
    await lap.ok('pull');
    const tab = new Machine(desk.root, 'tab');
    await tab.ok('join', ticket, tab.folder);
    await lap.ok('remote', 'add', 'tab', tab.folder);
    desk.remove('.wn');
    try {
      await openingNoneTwice(async () => {
        const { failure } = await tab.run('claim', 'a.md', '--timeout', '2s');
        assert.equal(failure?.code, 'no_quorum');
      });
    } finally {
      dispose();
    }
  });
});
