/** Which workspace a command uses if there are several. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../support/device.js';

describe('of several workspaces', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  before(async () => {
    folder = scratch();
    desk = new Device(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    await desk.json(['init']);
    await desk.json(['new', 'a.md']);
  });
  after(() => discard(folder));

  it('wn init tells of the new one, whichever a batch or WN_DIR is about', async () => {
    const { stdout } = await desk.run(['batch'], 'new b.md\ninit ../first\nlist\n');
    const [, first, list] = stdout.split('\n');
    assert.match(first ?? '', /"name":"first"/);
    assert.match(list ?? '', /"total":2/);
    const there = desk.with({ WN_DIR: join(desk.root, '.wn') });
    const { result } = await there.json(['init', '../second']);
    assert.deepEqual([result?.['name'], result?.['tracked']], ['second', { files: 0, bytes: 0 }]);
  });

  it('WN_DIR names one by its folder, or by its .wn', async () => {
    for (const named of [desk.root, join(desk.root, '.wn')]) {
      const { result } = await desk.in(folder).with({ WN_DIR: named }).json(['stats']);
      assert.equal(result?.['workspace'], (await desk.json(['stats'])).result?.['workspace']);
    }
  });

  it('what WN_DIR names and is none is called so', async () => {
    for (const named of [folder, join(folder, 'nothing')]) {
      const said = await desk.with({ WN_DIR: named }).refuses(['status'], 10, 'no_repository');
      assert.match(said, /WN_DIR names .*, which is no workspace\n/);
    }
  });
});
