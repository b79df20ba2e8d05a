/** A member that has lost its write-ahead log must keep the promises that were in it. */
import assert from 'node:assert/strict';
import { A, B, set } from '../strong/fixtures.js';
import { Cluster } from './cluster.js';

async function loseVotes(cluster: Cluster, id: number): Promise<void> {
  cluster.crash(id, false);
  await cluster.until(cluster.machine(id).disk.open().remove('strong/raft'));
  await cluster.start(id);
}

const isolate = ({ network }: Cluster, id: number): void => {
  for (const other of [1, 2, 3].filter((each) => each !== id)) {
    network.cut(id, other);
    network.cut(other, id);
  }
};

describe('a member that has lost its votes', function () {
  /** Members 1 and 2 have committed an entry that is in no ledger yet, and that member 3 lacks. */
  async function withEntryOnTwoDisks() {
    const cluster = await Cluster.begin(1, 3);
    await cluster.clock.advance(1_000);
    isolate(cluster, 3);
    const { index, request } = await cluster.done(1, [set(A, 'promised')]);
    cluster.crash(1, false);
    await loseVotes(cluster, 2);
    cluster.network.heal();
    const assertKept = async (): Promise<void> => {
      await cluster.done(3, [set(B, 'later')]);
      await cluster.clock.advance(2_000);
      for (const id of [2, 3])
        assert.equal(cluster.machine(id).ledger?.settled(index).request, request);
    };
    return { cluster, assertKept };
  }

  it('makes no majority while a member is away that may know more', async () => {
    const { cluster, assertKept } = await withEntryOnTwoDisks();
    await cluster.clock.advance(20_000);
    assert.equal(cluster.member(3).isLeader, false);
    await cluster.start(1);
    await assertKept();
  });

  it('elects nobody who lacks what it had confirmed, even after a restart', async () => {
    const { cluster, assertKept } = await withEntryOnTwoDisks();
    cluster.network.cut(1, 3);
    await cluster.start(1);
    await cluster.clock.runUntil(() => cluster.machine(2).member !== null);
    cluster.crash(1, false);
    cluster.crash(2, true);
    await cluster.start(2);
    cluster.network.heal();
    await cluster.clock.advance(20_000);
    assert.deepEqual([cluster.member(2).isLeader, cluster.member(3).isLeader], [false, false]);
    await cluster.start(1);
    await assertKept();
  });

  for (const count of [1, 2, 5]) {
    it(`goes on in a group of ${count}`, async () => {
      const cluster = await Cluster.begin(2, count);
      await cluster.done(1, [set(A, 'before')]);
      await cluster.clock.advance(1_000);
      await loseVotes(cluster, count);
      await cluster.clock.advance(6_000);
      await cluster.done(count, [set(A, 'after')]);
    });
  }
});
