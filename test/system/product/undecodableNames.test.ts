/** Only Linux lets a name be bytes that aren't UTF-8. */
import assert from 'node:assert/strict';
import { existsSync, renameSync } from 'node:fs';
import { discard, PRODUCT_TEST_MS, scratch, twoDevices } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('a rename to a name that isn’t UTF-8', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  before(() => void (folder = scratch()));
  after(() => discard(folder));

  it('deletes neither a file nor a folder on other devices', async () => {
    const [ann, ben] = await twoDevices(folder, InProcessDevice);
    ann.write('cafe/menu.md', 'Tea.\n');
    await ann.json(['commit']);
    await ben.json(['sync']);
    for (const path of [`${ben.root}/cafe`, `${ben.root}/a.md`])
      renameSync(path, Buffer.concat([Buffer.from(path), Buffer.of(0xe9)]));
    await ben.json(['sync', '-m', 'renamed'], 3);
    for (const path of ['cafe/menu.md', 'a.md']) assert.ok(existsSync(`${ann.root}/${path}`), path);
  });
});
