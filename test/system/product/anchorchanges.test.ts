/** Changes of the voting anchors. If one is impossible, the error names a way that works. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorGroup } from '../support/anchorgroup.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';

const PATIENCE = ['--timeout', '60s'];

describe('changes of the anchors that vote', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let group: AnchorGroup;
  let task = 0;
  before(async () => {
    group = await AnchorGroup.begin(1, 4);
  });
  after(() => group.clear());

  const claim = (): Promise<unknown> =>
    group.desk.json(['claim', `tasks/${(task += 1)}.md`, ...PATIENCE]);

  it('the last one stays until another votes', async () => {
    const [first] = await group.running(1);
    const remove = ['anchors', 'remove', 'anchor', ...PATIENCE];
    const said = await group.desk.refuses(remove, 14, 'conflict');
    assert.match(said, /only voter\n.*wn anchors add/);
    await group.add();
    await group.desk.json(remove);
    await first?.stop('SIGTERM');
  });

  it('the only one that has moved votes at its new address', async () => {
    const [only] = await group.running(1);
    assert.ok(only !== undefined);
    await only.stop('SIGTERM');
    const moved = await group.start(only.root);
    const add = ['anchors', 'add', moved.address, ...PATIENCE];
    assert.equal((await group.desk.json(add)).result?.['voters'], 1);
    await claim();
  });

  it('one that runs from a copy of its data begins again', async () => {
    const [, , last] = await group.running(3);
    assert.ok(last !== undefined);
    await last.stop('SIGTERM');
    const copy = join(group.folder, 'copy');
    cpSync(last.root, copy, { recursive: true });
    const again = await group.start(copy, { listen: `127.0.0.1:${last.port}` });
    const told = await again.logged('cannot_vote');
    assert.match(String(told['next']), /wn anchors status/);
    const add = ['anchors', 'add', again.address, ...PATIENCE];
    const said = await group.desk.refuses(add, 14, 'conflict');
    const [, device = ''] = /wn anchors remove (did:key:\S+), then wn anchors add/.exec(said) ?? [];
    await group.desk.json(['anchors', 'remove', device, ...PATIENCE]);
    assert.equal((await group.desk.json(add)).result?.['voters'], 3);
    assert.equal(again.log('cannot_vote').length, 1);
  });

  it('one that has moved is called at its new address', async () => {
    const [, , last] = await group.running(3);
    assert.ok(last !== undefined);
    await last.stop('SIGTERM');
    const moved = await group.start(last.root);
    const { result } = await group.desk.json(['anchors', 'add', moved.address, ...PATIENCE]);
    assert.equal(result?.['voters'], 3);
    const addresses = (await group.members()).map(({ address }) => address);
    assert.ok(addresses.some((address) => address.startsWith(moved.address)));
    assert.ok(!addresses.some((address) => address.startsWith(last.address)));
    await claim();
  });

  it('one that has moved stays while the others could not decide without it', async () => {
    const [away, , last] = await group.running(3);
    assert.ok(away !== undefined && last !== undefined);
    await last.stop('SIGTERM');
    const moved = await group.start(last.root);
    await away.stop('SIGTERM');
    const add = ['anchors', 'add', moved.address, ...PATIENCE];
    assert.match(await group.desk.refuses(add, 13, 'no_quorum'), /too few.*\n.*run this again/);
    await claim();
    await group.restart(away);
    assert.equal((await group.desk.json(add)).result?.['voters'], 3);
  });

  it('one that followed, and did not hear that it was removed, can vote again', async () => {
    await group.running(3);
    const follower = (await group.members()).find(({ state }) => state === 'follower');
    assert.ok(follower !== undefined);
    await group.desk.json(['anchors', 'remove', follower.device, ...PATIENCE]);
    const again = await group.desk.json(['anchors', 'add', follower.address, ...PATIENCE]);
    assert.equal(again.result?.['voters'], 3);
  });
});
