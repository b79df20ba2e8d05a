/** Agents of a workspace whose strong commits are decided by anchors that come and go. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { AnchorGroup } from '../support/anchorgroup.js';
import { PRODUCT_TEST_MS, type Device } from '../../support/device.js';

const PATIENCE = ['--timeout', '60s'];

describe('agents of a workspace with anchors', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let group: AnchorGroup;
  beforeEach(async () => {
    group = await AnchorGroup.begin(0, 4);
  });
  afterEach(async () => {
    await group.clear();
  });

  /** A clone on the same machine, by the same user. */
  async function agent(name: string, ...terms: readonly string[]): Promise<Device> {
    const folder = join(group.folder, name);
    const acts = ['--act', 'read,write,strong'];
    await group.desk.json(['clone', '.', folder, '--as', name, ...acts, ...terms]);
    return group.desk.in(folder);
  }

  it('claim though they have heard of no anchor yet, or only of one that was replaced', async () => {
    const [first, second] = [await agent('first'), await agent('second')];
    const old = await group.add();
    const { result } = await first.json(['claim', 'tasks/1.md', ...PATIENCE]);
    assert.equal(result?.['ownerName'], 'first');
    await group.add();
    const [{ address = '' } = {}] = await group.members();
    assert.ok(address.startsWith(old.address));
    await group.desk.json(['anchors', 'remove', address, ...PATIENCE]);
    for (const [one, path] of [
      [first, 'tasks/2.md'],
      [second, 'tasks/3.md'],
    ] as const) {
      await one.json(['claim', path, ...PATIENCE]);
    }
    await second.refuses(['claim', 'tasks/1.md', ...PATIENCE], 14, 'conflict');
  });
});
