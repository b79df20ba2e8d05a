import assert from 'node:assert/strict';
import { LinkHold } from '../../src/app/servers/linkHold.js';
import { SimClock } from '../sim/clock.js';

describe('the workspace of a link', () => {
  let clock: SimClock;
  let count: { opened: number; open: number };

  function open() {
    count.opened += 1;
    count.open += 1;
    return { release: () => void (count.open -= 1) };
  }
  const holdFor = (idleMs: number | null) =>
    new LinkHold(clock, idleMs, open(), async () => open());

  beforeEach(() => void ([clock, count] = [new SimClock(), { opened: 0, open: 0 }]));

  it('stays open during sessions and shortly after, and opens again for the next', async () => {
    const hold = holdFor(5_000);
    const sessions = [1_000, 20_000].map((ms) => hold.during(() => clock.sleep(ms)));
    await clock.advance(24_999);
    await Promise.all(sessions);
    assert.deepEqual(count, { opened: 1, open: 1 });
    await clock.advance(2);
    assert.deepEqual(count, { opened: 1, open: 0 });
    await hold.during((held) => held);
    assert.deepEqual(count, { opened: 2, open: 1 });
    await hold.release();
    await clock.advance(10_000);
    assert.deepEqual(count, { opened: 2, open: 0 });
  });

  it('is open only for the moment of a check', async () => {
    const hold = holdFor(5_000);
    await clock.advance(60_000);
    await hold.briefly(async (held) => assert.ok(await held));
    assert.deepEqual(count, { opened: 2, open: 0 });
  });

  it('stays open for the whole link if the host sets no time', async () => {
    const hold = holdFor(null);
    await hold.briefly(async () => undefined);
    await clock.advance(3_600_000);
    assert.deepEqual(count, { opened: 1, open: 1 });
    await hold.release();
    assert.equal(count.open, 0);
  });
});
