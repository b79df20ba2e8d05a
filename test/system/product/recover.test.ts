/** Two of three anchors are lost for good, and then come back. Real processes on loopback. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { AnchorGroup } from '../support/anchorgroup.js';
import { eventually, type AnchorProcess } from '../../support/anchor.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('a group whose majority is lost', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let group: AnchorGroup;
  before(async () => {
    group = await AnchorGroup.begin(3, 20);
  });
  after(() => group.clear());

  const claim = async (task: number): Promise<number> => {
    const line = ['claim', `tasks/${task}.md`, '--for', '1h', '--timeout', '60s'];
    return Number((await group.desk.json(line)).result?.['token']);
  };

  it('goes on, with the anchor that is left and a new one; the old ones are believed no more', async () => {
    const { desk } = group;
    const [first, second, left] = [...group.anchors] as [
      AnchorProcess,
      AnchorProcess,
      AnchorProcess,
    ];
    const lap = new InProcessDevice(join(group.folder, 'lap'), 'lap');
    const ticket = join(group.folder, 'ticket');
    const remotes = (await desk.json(['remote', 'list'])).result?.['items'] as { url: string }[];
    const { url = '' } = remotes.find((one) => one.url.startsWith(left.publicAddress)) ?? {};
    await desk.json(['invite', '--act', 'write,strong', '--via', url, '--out', ticket]);
    await desk.json(['sync']);
    await lap.in(group.folder).json(['join', ticket, lap.root]);
    const token = await claim(1);
    await desk.refuses(['anchors', 'recover', '--timeout', '20s'], 14, 'conflict');
    for (const anchor of [first, second]) await anchor.stop('SIGKILL');
    await desk.refuses(['claim', 'tasks/2.md', '--timeout', '10s'], 13, 'unknown_outcome');
    await desk.json(['anchors', 'recover', '--timeout', '3s']);
    await desk.json(['set', 'tasks/1.md', 'status=doing', '--token', String(token)]);
    // Requests to the old group are reported as void.
    assert.match(await desk.refuses(['commit', '--resume'], 14, 'conflict'), /recovered before/);

    await desk.json(['anchors', 'add', left.address, '--timeout', '60s']);
    await group.add();
    const members = await group.members();
    assert.deepEqual(
      members.map(({ role }) => role),
      ['voter', 'voter'],
    );
    assert.ok((await claim(2)) > token);

    // The laptop asks the first voter that answers, so the one that knows better must be silent.
    left.signal('SIGSTOP');
    for (const anchor of [first, second]) await group.restart(anchor);
    // Together they are a majority of the old group for a device that doesn't know of the recovery.
    await lap.json(['claim', 'tasks/10.md', '--timeout', '60s']);
    left.signal('SIGCONT');
    await desk.run(['sync']);
    for (const anchor of group.anchors.slice(0, 2)) {
      await eventually('it says why it votes no more', () =>
        anchor.log('votes_no_more').some(({ why }) => /recovered without/.test(String(why))),
      );
    }
    assert.ok((await claim(3)) > token);
    assert.equal((await group.members()).length, 2);
    await lap.run(['sync']);
    const { result: seen } = await lap.json(['anchors', 'status']);
    assert.equal((seen?.['lost'] as unknown[]).length, 1);
    assert.ok((await claim(10)) > token);
    const [back] = group.anchors;
    assert.match(
      String((await back?.logged('votes_no_more'))?.['next']),
      /vote again: wn anchors add/,
    );
    const { result: grown } = await desk.json([
      'anchors',
      'add',
      back!.address,
      '--timeout',
      '30s',
    ]);
    assert.equal(grown?.['voters'], 3);
  });
});
