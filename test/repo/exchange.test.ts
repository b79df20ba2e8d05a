/** Forwarding commits of other devices' logs. */
import assert from 'node:assert/strict';
import { hlcFromMs } from '../../src/core/model/hlc.js';
import { logId } from '../../src/core/model/ids.js';
import { ingestRuns } from '../../src/repo/runs.js';
import { Hostile } from '../simulation/hostile.js';
import { World } from '../simulation/world.js';

const HOUR_MS = 3_600_000;

describe('repo/exchange', () => {
  it('passes on what stands before a commit that waits for its time', async () => {
    const world = await World.begin(1, 3);
    const { first: middle } = world;
    const log = (await Hostile.in(world)).log();
    const { dev, epoch } = log.at;
    const hlc = hlcFromMs(middle.clock.wallMs() + HOUR_MS);
    // Only the last signature of a run is kept, which belongs to the pending commit.
    const taken = await ingestRuns(middle.replica, [log.run([{}, {}, { header: { hlc } }, {}])]);
    assert.deepEqual([taken.added, taken.pending], [2, 2]);

    const last = world.device(2);
    await world.sync(last, middle);
    const held = last.replica.history.log(logId(dev, epoch));
    assert.deepEqual([held?.folded, held?.stored.seq], [1, 3]);
    assert.equal(last.replica.view.waiting().pending, 2);
  });
});
