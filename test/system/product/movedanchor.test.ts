/** An anchor that votes together with the founder, and moves to a new address. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { openCurrentRepository } from '../../../src/app/workspace/repository.js';
import { ConsensusClient } from '../../../src/app/group/client.js';
import { addAnchor, type AddAnchorResult } from '../../../src/app/anchors/addAndRemove.js';
import { nodeClock } from '../../../src/node/clock.js';
import { tryLock } from '../../../src/node/disk/lock.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { eventually, type AnchorProcess } from '../../support/anchor.js';
import { AnchorGroup } from '../support/anchorgroup.js';
import { memoryContext } from '../../cli/memory.js';

const TIMEOUT_MS = 60_000;

describe('an anchor that has moved, and votes beside the founder', function () {
  this.timeout(PRODUCT_TEST_MS);
  let group: AnchorGroup;
  beforeEach(async () => {
    group = await AnchorGroup.begin(0, 1);
  });
  afterEach(async () => {
    await group.clear();
  });

  /** Makes so many anchors vote, then moves the first of them to another address. */
  async function moveFirstOf(
    count: number,
    meanwhile?: () => Promise<unknown>,
  ): Promise<AddAnchorResult> {
    for (let at = 0; at < count; at++) {
      const { address } = await group.start();
      const patience = ['--timeout', `${TIMEOUT_MS}ms`];
      await group.desk.json(['anchors', 'add', address, '--keep-founder', ...patience]);
    }
    const [first] = group.anchors;
    assert.ok(first !== undefined);
    await first.stop('SIGTERM');
    const { address: url } = await group.start(first.root);
    await meanwhile?.();
    const { root: cwd, home } = group.desk;
    const patient = { clock: nodeClock, lockTimeoutMs: TIMEOUT_MS };
    const context = memoryContext({ ...patient, cwd, env: { WN_HOME: home } });
    const repository = await openCurrentRepository(context);
    const wish = { url, keepFounder: false, timeoutMs: TIMEOUT_MS };
    return addAnchor(context, new ConsensusClient(context, repository), wish).finally(() =>
      repository.close(),
    );
  }

  it('leaves the founder in the group that kept it', async () => {
    const { voters, founderLeft } = await moveFirstOf(2);
    assert.deepEqual({ voters, founderLeft }, { voters: 3, founderLeft: false });
  });

  it('is called at its new address while it leads', async () => {
    const { voters } = await moveFirstOf(2, () =>
      eventually('the moved one leads', async () => {
        const [first, second] = group.anchors;
        // The group knows it by its old address.
        if ((await group.leader()) === first) return true;
        await second!.stop('SIGTERM');
        return void (await group.restart(second!));
      }),
    );
    assert.equal(voters, 3);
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

  it('votes again beside the founder, though no other anchor does', async () => {
    const { voters, founderLeft } = await moveFirstOf(1);
    assert.deepEqual({ voters, founderLeft }, { voters: 2, founderLeft: false });
    await group.desk.json(['claim', 'tasks/1.md', '--timeout', `${TIMEOUT_MS}ms`]);
  });
});
