import assert from 'node:assert/strict';
import { AnchorFolder } from '../../src/app/servers/anchorFolder.js';
import { alice, mallory } from '../caps/fixtures.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';

describe('an anchor whose settings name no owners', () => {
  it('belongs to the first device that sends its secret, and to no other', async () => {
    const root = tempFolder();
    const folder = new AnchorFolder(root);
    const secret = await folder.loadSecret({ bytes: (length) => new Uint8Array(length).fill(7) });
    const owns = [];
    for (const [{ publicKey }, sent] of [
      [mallory, null],
      [mallory, ''],
      [alice, secret],
      [mallory, secret],
      [alice, null],
    ] as const)
      owns.push(await folder.claimOwnership(publicKey, sent));
    removeFolder(root);
    assert.deepEqual(owns, [false, false, true, false, true]);
  });
});
