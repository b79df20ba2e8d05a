/** `wn audit`: the givers and receivers of rights, and grants without effect. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { repositoryLocationAt } from '../../src/app/workspace/location.js';
import { openRepositoryAt } from '../../src/app/workspace/repository.js';
import { ALL_RIGHTS } from '../../src/caps/acts.js';
import { encodeCap, signCap } from '../../src/caps/cap.js';
import type { GroupForm } from '../../src/core/model/commit.js';
import { signerFromSeed } from '../../src/core/model/crypto.js';
import { showDevice } from '../../src/core/model/ids.js';
import type { Op } from '../../src/core/model/op.js';
import { nodeClock } from '../../src/node/clock.js';
import { ingestRuns } from '../../src/repo/runs.js';
import type { Replica } from '../../src/repo/replica.js';
import { Member } from '../support/hostileMember.js';
import { memoryContext } from '../cli/memory.js';
import { Device } from '../support/device.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';

describe('wn audit', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' }));
    lap = new Machine(desk.root, 'lap');
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'read', '--out', ticket);
    await lap.ok('join', ticket, lap.folder);
    await lap.ok('device', 'rename', 'reader');
    await lap.ok('sync');
  });
  afterEach(() => dispose());

  /** Commits an op that a modified program of the reader's makes without the right. */
  async function forges(
    make: (replica: Replica, member: Member) => Op,
    form: GroupForm = 'plain',
  ): Promise<void> {
    const location = repositoryLocationAt(desk.folder);
    assert.ok(location !== null);
    const context = memoryContext({ clock: nodeClock, env: { WN_HOME: desk.home } });
    const { replica } = await openRepositoryAt(context, location);
    try {
      const member = await Member.of(new Device(lap.folder, 'lap'));
      await ingestRuns(replica, [member.log().run([{ ops: [make(replica, member)], form }])]);
    } finally {
      await replica.close();
    }
  }

  it('tells who let whom in, newest first', async () => {
    const { items, total, next } = await desk.ok('audit');
    assert.deepEqual([total, next], [3, null]);
    const told = items.map(({ what, byName, right }: Json) => [what, byName, right.deviceName]);
    assert.deepEqual(told, [
      ['given', 'desk', 'reader'],
      ['given', 'desk', null],
      ['given', 'desk', 'desk'],
    ]);
    const text = await desk.text('audit');
    assert.match(
      text,
      /desk +gave reader: read until .*\n.* gave ticket \w{10}: .*\n.* made the w/,
    );
    const page = await desk.ok('audit', '--limit', '1');
    assert.deepEqual((await desk.ok('audit', '--after', page.next)).items, items.slice(1));
  });

  it('tells who ended what', async () => {
    await lap.ok('sync');
    await desk.ok('device', 'revoke', 'reader');
    const { items } = await desk.ok('audit');
    const ended = items.filter(({ what }: Json) => what === 'ended');
    assert.deepEqual(ended.map(({ right }: Json) => right.kind).sort(), ['device', 'ticket']);
    assert.match(await desk.text('audit'), /desk +ended reader: read until .*revoked/);
  });

  it('names what counts for nothing, and why', async () => {
    await forges(({ root: parent }) => ({ op: 'create', parent, name: 'forged.md', type: 'file' }));
    const [dead] = (await desk.ok('audit')).items;
    assert.deepEqual([dead.what, dead.byName, dead.ops], ['dead', 'reader', 1]);
    assert.equal(dead.why, 'The capability lacks the right: create.');
    assert.equal((await desk.ok('show', dead.commit)).valid, false);
    assert.match(await desk.text('audit'), /reader +dead: 1 operation: The capability lacks/);
  });

  it('names what waits for a newer version', async () => {
    await forges(() => ({ op: 'unknown', kind: 99, raw: [99] }));
    const [held] = (await desk.ok('audit')).items;
    assert.deepEqual([held.what, /newer wn/.test(held.why)], ['held', true]);
  });

  it('ascribes what somebody made up to him, and lists no device for it', async () => {
    const nobody = signerFromSeed(new Uint8Array(32).fill(5));
    const given = (await desk.ok('cap', 'list')).items.length;
    await forges(({ authority, ws, root }, { signer }) => {
      const [creator] = authority.roots;
      assert.ok(creator !== undefined);
      // This capability rests on one that only the creator could pass on.
      const terms = { scope: [root], act: ALL_RIGHTS, nbf: null, exp: null, fields: null };
      const chosen = { ws, iss: signer.publicKey, aud: nobody.publicKey, prf: creator.id };
      const { cap, sig } = signCap({ ...terms, ...chosen, n: '00'.repeat(16) }, signer);
      return { op: 'grant', cap: encodeCap(cap), sig };
    }, 'control');
    const { items } = await desk.ok('audit');
    const invented = items.find(
      ({ right }: Json) => right?.device === showDevice(nobody.publicKey),
    );
    assert.deepEqual([invented.byName, invented.right.valid], ['reader', false]);
    assert.match(invented.right.why, /wasn’t issued by the holder/);
    assert.ok(items.some(({ what, byName }: Json) => what === 'dead' && byName === 'reader'));
    assert.equal((await desk.ok('cap', 'list')).items.length, given + 1);
    assert.equal((await desk.run('cap', 'verify', invented.right.cap)).exit, 1);
    assert.equal((await desk.ok('device', 'list')).total, 2);
  });
});
