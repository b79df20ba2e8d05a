/** One voter's wrong clock must not stop the group, whether that voter leads or follows. */
import assert from 'node:assert/strict';
import { A, B, CREATOR, set } from '../strong/fixtures.js';
import { Cluster } from './cluster.js';

const HOUR_MS = 3_600_000;

async function group(count: number): Promise<Cluster> {
  const cluster = await Cluster.begin(1, count);
  await cluster.clock.advance(1_000);
  return cluster;
}

/** Submits a request once, and checks that it is accepted soon, at the right time. */
async function assertDecides(cluster: Cluster, at: number): Promise<void> {
  const { outcome } = await cluster.ask(at, cluster.signed(CREATOR, [set(A, 'x')]), 3_000);
  assert.equal(outcome.outcome, 'accepted');
  const { timeMs } = cluster.member(at)['overlay'].last;
  assert.ok(Math.abs(timeMs - cluster.clock.wallMs()) < 5_000, 'the log has a wrong time');
}

describe('a group with a wrong clock', function () {
  for (const [way, offMs] of Object.entries({ ahead: HOUR_MS, behind: -HOUR_MS })) {
    it(`gets another leader if the leader’s clock is ${way}, and loses no request`, async () => {
      const cluster = await group(3);
      cluster.machine(1).clock.jump(offMs);
      await assertDecides(cluster, 2);
      assert.notEqual(cluster.member(2).leader, 1);
      cluster.machine(1).clock.jump(-offMs);
      await assertDecides(cluster, 1);
    });

    it(`keeps its leader if a follower’s clock is ${way}`, async () => {
      const cluster = await group(3);
      const { term } = cluster.member(1);
      cluster.machine(2).clock.jump(offMs);
      await cluster.clock.advance(5_000);
      for (const at of [1, 2, 3]) await assertDecides(cluster, at);
      assert.equal(cluster.member(1).term, term);
    });
  }

  it('goes on without its third voter while the leader’s clock is ahead', async () => {
    const cluster = await group(3);
    cluster.crash(3, false);
    cluster.machine(1).clock.jump(HOUR_MS);
    await assertDecides(cluster, 2);
  });

  it('settles on the voter in the middle if all clocks differ', async () => {
    const cluster = await group(3);
    cluster.machine(1).clock.jump(HOUR_MS);
    cluster.machine(2).clock.jump(-HOUR_MS);
    await cluster.clock.advance(3_000);
    const { term, isLeader } = cluster.member(3);
    await cluster.clock.advance(5_000);
    assert.deepEqual([isLeader, cluster.member(3).term], [true, term]);
    await assertDecides(cluster, 3);
  });

  it('drops a refused entry if the followers tell no time, like earlier versions', async () => {
    const cluster = await group(3);
    for (const id of [2, 3]) cluster.member(id)['leadership'].withTime = (message) => message;
    await cluster.clock.advance(1_000);
    cluster.machine(1).clock.jump(HOUR_MS);
    const refused = cluster.signed(CREATOR, [set(B, 'an hour ahead')]);
    await assert.rejects(cluster.ask(2, refused, 1_000), { code: 'unknown_outcome' });
    cluster.machine(1).clock.jump(-HOUR_MS);
    await cluster.clock.advance(6_000);
    await assertDecides(cluster, 1);
  });
});
