import assert from 'node:assert/strict';
import { RequestRounds } from '../../src/jobs/dispatch/requestRounds.js';
import { SimClock } from '../sim/clock.js';

/** The times at which requests that arrive at `arrivalsMs` go to the voter. */
async function passedAt(workers: number, arrivalsMs: readonly number[]): Promise<number[]> {
  const clock = new SimClock();
  const rounds = new RequestRounds(clock, () => workers);
  const passed: number[] = [];
  for (const ms of arrivalsMs)
    clock.after(ms, () => void rounds.next().then(() => passed.push(clock.monotonicMs())));
  await clock.advance(1_000);
  return passed;
}

describe('the rounds of a fleet’s requests', () => {
  it('delay nothing for a few workers', async () => {
    assert.deepEqual(await passedAt(9, [0, 0, 1, 2]), [0, 0, 1, 2]);
  });

  it('hold requests until the next round, but not the first after a pause', async () => {
    assert.deepEqual(await passedAt(200, [0, 1, 19, 21, 30, 70]), [0, 20, 20, 40, 40, 70]);
  });

  it('are at most 100 ms apart', async () => {
    assert.deepEqual(await passedAt(50_000, [0, 1]), [0, 100]);
  });
});
