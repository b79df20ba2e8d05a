/** A learner that moves to a new address. `test/world/anchors/changes.test.ts` has voters that move. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { tryLock } from '../../../src/node/disk/lock.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { eventually, type AnchorProcess } from '../../support/anchor.js';
import { AnchorGroup } from '../support/anchorgroup.js';

describe('an anchor that has moved', function () {
  this.timeout(PRODUCT_TEST_MS);
  let group: AnchorGroup;
  beforeEach(async () => {
    group = await AnchorGroup.begin(0, 1);
  });
  afterEach(async () => {
    await group.clear();
  });

  /** Adds an anchor that becomes a learner and no voter, and stops it. */
  async function stoppedLearner(): Promise<AnchorProcess> {
    const host = await group.start();
    const add = (timeout: string) =>
      group.desk.run(['anchors', 'add', host.address, '--timeout', timeout]);
    await add('1ms'); // hosted there, and a learner at most
    // Its voter may run already. It can't start again while this test has its lock.
    await host.stop('SIGTERM');
    const [workspace = ''] = fs.readdirSync(host.root).filter((name) => name.length > 40);
    fs.mkdirSync(join(host.root, workspace, '.wn/strong'), { recursive: true });
    const release = await tryLock(join(host.root, workspace, '.wn/strong/lock'));
    assert.ok(release !== null);
    const locked = await group.restart(host);
    await eventually('a learner', async () => {
      await add('3s');
      return (await group.members()).some(({ role }) => role === 'learner');
    });
    await locked.stop('SIGTERM');
    release();
    return locked;
  }

  it('lets the founder go where it has not voted yet', async () => {
    const moved = await group.start((await stoppedLearner()).root);
    const { result } = await group.desk.json(['anchors', 'add', moved.address, '--timeout', '60s']);
    assert.deepEqual([result?.['voters'], result?.['founderLeft']], [1, true]);
  });
});
