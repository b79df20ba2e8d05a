/** When a voter's entries reach its replica. */
import assert from 'node:assert/strict';
import { LedgerApplier } from '../../../src/app/group/ledgerApplier.js';
import { loneVoterConfiguration } from '../../../src/consensus/strong/configuration.js';
import { SimClock } from '../../sim/clock.js';

/** A replica that takes 5 ms for each batch, and notes the last entry of each. */
function setUp() {
  const clock = new SimClock();
  const batches: number[] = [];
  const voter = { id: 1, device: '1'.repeat(64), seat: '2'.repeat(16), address: '' };
  const state = { index: 0, successions: [], configuration: loneVoterConfiguration(0, voter) };
  const voters = { answer: Promise.resolve(true) };
  const replica = {
    ports: { clock },
    strong: { index: 0 },
    async takeStrong(read: () => Promise<{ index: number }>) {
      await clock.sleep(5);
      batches.push((replica.strong.index = (await read()).index));
    },
  };
  const options = {
    replica,
    write: (work: () => unknown) => work(),
    commits: { fetch: () => voters.answer },
  };
  const applier = new LedgerApplier(
    options as never,
    { state, effects: () => [] } as never,
    (error) => assert.ifError(error),
  );
  const decide = () => {
    state.index += 1;
    applier.schedule();
  };
  return { clock, batches, voters, applier, decide };
}

describe('applying a voter’s entries', () => {
  it('begins at once, and gathers the entries that follow into few batches', async () => {
    const { clock, batches, decide } = setUp();
    for (let n = 0; n < 100; n++) {
      decide();
      await clock.advance(10);
      if (n === 0) assert.deepEqual(batches, [1]);
    }
    await clock.advance(400);
    assert.equal(batches.at(-1), 100);
    assert.ok(batches.length <= 10, `${batches.length} batches`);
  });

  for (const call of ['hurry', 'finish'] as const) {
    it(`doesn’t wait for the end of a pause in ${call}`, async () => {
      const { clock, batches, applier, decide } = setUp();
      decide();
      await clock.advance(10);
      decide();
      let seen: number[] = [];
      void applier[call]().then(() => (seen = [...batches]));
      await clock.advance(10);
      assert.deepEqual(seen, [1, 2]);
    });
  }

  it('doesn’t hold up a sync while another voter is silent', async () => {
    const { clock, batches, voters, applier, decide } = setUp();
    decide();
    await clock.advance(10);
    voters.answer = new Promise(() => undefined);
    decide();
    let isOver = false;
    void applier.hurry().then(() => (isOver = true));
    await clock.advance(500);
    assert.deepEqual([isOver, batches], [true, [1]]);
  });
});
