import assert from 'node:assert/strict';
import { BackgroundTask } from '../../src/core/backgroundTask.js';
import { SimClock } from '../sim/clock.js';

/** A task whose runs take `tookMs`. `starts` has their times, counted from now. */
function timedTask(tookMs: number, result: () => number | void = () => undefined) {
  const clock = new SimClock();
  const zeroMs = clock.monotonicMs();
  const starts: number[] = [];
  const errors: unknown[] = [];
  const work = async (): Promise<number | void> => {
    starts.push(clock.monotonicMs() - zeroMs);
    await clock.sleep(tookMs);
    return result();
  };
  const task = new BackgroundTask(clock, work, (error) => errors.push(error));
  return { clock, task, starts, errors };
}

describe('a background task', () => {
  it('runs once for several requests, at the earliest of their times', async () => {
    const { clock, task, starts } = timedTask(10);
    for (const delayMs of [300, 100, 200]) task.schedule(delayMs);
    await clock.advance(1_000);
    assert.deepEqual(starts, [100]);
  });

  it('runs again for requests during a run, but only after that run', async () => {
    const { clock, task, starts } = timedTask(50);
    task.schedule();
    await clock.advance(10);
    task.schedule();
    task.schedule();
    await clock.advance(1_000);
    assert.deepEqual(starts, [0, 50]);
  });

  it('repeats after the pause that its work returns, until it is stopped', async () => {
    const { clock, task, starts } = timedTask(10, () => 100);
    task.schedule();
    await clock.advance(225);
    let hasStopped = false;
    void task.stop().then(() => (hasStopped = true));
    await clock.advance(1);
    assert.equal(hasStopped, false, 'the third run is still going');
    task.schedule();
    await clock.advance(1_000);
    assert.deepEqual([starts, hasStopped], [[0, 110, 220], true]);
  });

  it('skips the delay for `drain`, and the run for `cancel`', async () => {
    const { clock, task, starts } = timedTask(10);
    task.schedule(500);
    await task.cancel();
    await task.drain();
    await clock.advance(1_000);
    task.schedule(500);
    void task.drain();
    await clock.advance(1_000);
    assert.deepEqual(starts, [1_000]);
  });

  it('reports an error, and can be scheduled again', async () => {
    const { clock, task, starts, errors } = timedTask(10, () => assert.fail('broken'));
    task.schedule();
    await clock.advance(100);
    task.schedule();
    await clock.advance(100);
    assert.deepEqual([starts, errors.length], [[0, 100], 2]);
  });
});
