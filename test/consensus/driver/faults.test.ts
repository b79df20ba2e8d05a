/** Tests single faults and the group's expected reaction. */
import assert from 'node:assert/strict';
import { WnError } from '../../../src/core/errors.js';
import { STRONG_FRAME_BYTES_MAX } from '../../../src/consensus/limits.js';
import { newMessage } from '../../../src/consensus/raft/messages.js';
import { encodeFrames } from '../../../src/consensus/driver/wire.js';
import { A, add, ALICE, B, CREATOR, memberOf, set } from '../strong/fixtures.js';
import { Cluster } from './cluster.js';

describe('a group with a fault', function () {
  it('whose leader has a disk that hangs gets another; the old one follows when it is back', async () => {
    const cluster = await Cluster.begin(1, 3);
    await cluster.clock.advance(1_000);
    cluster.machine(1).disk.latencyMs = 1_000_000;
    const stuck = cluster.signed(CREATOR, [set(A, 'stuck')]);
    for (const answer of cluster.member(1).submit([stuck], 1_000)) answer.catch(() => undefined);
    await cluster.clock.advance(5_000);
    const settled = await cluster.done(2, [set(B, 'goes on')]);
    assert.equal(settled.outcome.outcome, 'accepted');
    assert.notEqual(cluster.member(2).leader, 1);
  });

  it('whose leader is gone answers those who read as soon as there is another', async () => {
    const cluster = await Cluster.begin(9, 3);
    await cluster.clock.advance(1_000);
    const leader = await cluster.leader();
    const [asked] = [1, 2, 3].map((id) => cluster.member(id)).filter((one) => one !== leader);
    cluster.crash(leader['options'].id, true);
    const startMs = cluster.clock.wallMs();
    await cluster.until(asked?.read(60_000) ?? Promise.reject(new Error('nobody is left')));
    assert.ok(cluster.clock.wallMs() - startMs < 5_000, 'it waited for longer than an election');
  });

  it('whose disks are full waits, and goes on by itself once there is room', async () => {
    const cluster = await Cluster.begin(2, 3);
    await cluster.clock.advance(1_000);
    for (const { disk } of cluster.machines.values()) disk.capacityBytes = 0;
    const signed = cluster.signed(CREATOR, [set(A, 'no room')]);
    await assert.rejects(cluster.ask(1, signed, 3_000), { code: 'unknown_outcome' });
    for (const machine of cluster.machines.values()) machine.mend();
    await cluster.clock.advance(5_000);
    assert.equal((await cluster.ask(1, signed)).outcome.outcome, 'accepted');
  });

  it('whose member has missed far more than one message may hold catches up', async () => {
    const cluster = await Cluster.begin(6, 3);
    await cluster.clock.advance(1_000);
    cluster.crash(3, false);
    const long = 'x'.repeat(200_000);
    for (let bytes = 0; bytes <= 2 * STRONG_FRAME_BYTES_MAX; bytes += long.length) {
      await cluster.done(1, [set(A, long)]);
    }
    await cluster.start(3);
    await cluster.clock.advance(5_000);
    const heads = [1, 3].map((id) => cluster.machine(id).ledger?.head().index);
    assert.equal(heads[1], heads[0]);
  });

  it('whose answers take long ends a claim with one entry', async () => {
    const cluster = await Cluster.begin(7, 3);
    await cluster.done(1, [{ action: 'claim', nodes: [A], leaseMs: 1_000 }]);
    cluster.network.delayMsMax = 400;
    await cluster.clock.advance(10_000);
    const settled = [...cluster.watcher.settledEntries.values()];
    const accepted = settled.flatMap(({ outcome }) =>
      outcome.outcome === 'accepted' ? [outcome.effects] : [],
    );
    assert.equal(accepted.length, settled.length);
    assert.equal(accepted.flat().filter(({ effect }) => effect === 'ended').length, 1);
  });

  it('of which one voter evaluates otherwise: that one stops, with exit 16', async () => {
    const cluster = await Cluster.begin(3, 3);
    await cluster.clock.advance(1_000);
    const { overlay } = { overlay: cluster.member(3)['overlay'] };
    cluster.machine(3).excuses.add('damage');
    overlay['head'] = { ...overlay['head'], timeMs: overlay['head'].timeMs + 3_600_000 };
    await cluster.done(1, [set(A, 'seen otherwise')]);
    await cluster.clock.advance(2_000);
    const { error, member } = cluster.machine(3);
    assert.equal(member, null);
    assert(error instanceof WnError);
    assert.deepEqual([error.code, error.exit], ['damage', 16]);
    await cluster.done(2, [set(A, 'the others go on')]);
  });

  it('of which one voter is sent what no member proposes: it stops, and starts again', async () => {
    const cluster = await Cluster.begin(8, 3);
    await cluster.done(1, [set(A, 'before')]);
    const member = cluster.member(3);
    const { term, log } = member['raft'].raft;
    const { index, term: logTerm } = log.lastId();
    const entries = [
      { term, index: index + 1, type: 'confChange', data: Uint8Array.of(1) },
    ] as const;
    const message = newMessage('MsgApp', { from: 1, to: 3, term, index, logTerm, entries });
    cluster.machine(3).excuses.add('invalid');
    for (const frame of encodeFrames([{ frame: 'raft', message }])) {
      member.receive(frame, memberOf(1));
    }
    await cluster.clock.advance(1_000);
    assert.equal(cluster.machine(3).member, null);
    await cluster.start(3);
    const { index: last } = await cluster.done(1, [set(A, 'after')]);
    await cluster.clock.advance(3_000);
    assert.equal(cluster.machine(3).ledger?.head().index, last);
  });

  it('answers a request whose reply was lost with the same entry, whoever leads by then', async () => {
    const cluster = await Cluster.begin(4, 3);
    const signed = cluster.signed(ALICE, [set(A, 'once')]);
    const first = await cluster.ask(1, signed);
    for (const dead of [1, 2, 3]) {
      cluster.crash(dead, true);
      await cluster.clock.advance(5_000);
      const again = await cluster.ask((dead % 3) + 1, signed);
      assert.equal(again.index, first.index, `after member ${dead} was gone`);
      await cluster.start(dead);
      await cluster.clock.advance(3_000);
    }
  });

  it('takes in one of two who join as the same member, and the other as the next', async () => {
    const cluster = await Cluster.begin(5, 1);
    for (const id of [2, 3]) await cluster.start(id);
    const [two, three] = [2, 3].map((id) =>
      cluster.signed(CREATOR, [{ action: 'configure', changes: [add(id)] }]),
    );
    assert(two !== undefined && three !== undefined);
    const answers = await cluster.until(Promise.all(cluster.member(1).submit([two, three], 9_000)));
    assert.deepEqual(
      answers.map(({ outcome }) => outcome.outcome),
      ['accepted', 'accepted'],
    );
    const learners = cluster.member(1).configuration.learners.map(({ id }) => id);
    assert.deepEqual(learners, [2, 3]);
  });
});
