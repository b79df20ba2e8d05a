/** How `BatchingDecider` combines the calls of concurrent callers. */
import assert from 'node:assert/strict';
import { BatchingDecider } from '../../src/app/group/batching.js';
import { refusingDecider, type SubmitOptions } from '../../src/consensus/driver/decider.js';
import type { SignedRequest } from '../../src/consensus/strong/types.js';
import { WnError, type ErrorCode } from '../../src/core/errors.js';
import { sleep } from '../../src/core/retry.js';
import { SimClock } from '../sim/clock.js';

const CALL_MS = 100;
const OPTIONS = { timeoutMs: 1_000, hops: 3 };

/** Requests are numbers here. A call takes `CALL_MS`, and fails if it has a request in `faults`. */
function batching(faults: Readonly<Record<number, ErrorCode>> = {}) {
  const clock = new SimClock();
  const calls: (readonly number[] | 'refresh')[] = [];
  const options: SubmitOptions[] = [];
  let running = 0;
  const call = async (what: (typeof calls)[number]): Promise<number> => {
    assert.equal(running++, 0, 'two calls at a time');
    calls.push(what);
    await sleep(clock, CALL_MS);
    running--;
    const code = what === 'refresh' ? undefined : what.map((leaf) => faults[leaf]).find(Boolean);
    if (code !== undefined) throw new WnError(code, code);
    return calls.length;
  };
  const decider = new BatchingDecider(clock, {
    ...refusingDecider(() => new WnError('internal', 'not expected')),
    refresh: () => call('refresh'),
    submit: (requests, given) => {
      options.push(given);
      return call(requests.map(({ leaf }) => leaf));
    },
  });
  const submit = (leaf: number, given: SubmitOptions = OPTIONS): Promise<number | string> =>
    decider.submit([{ leaf } as SignedRequest], given).catch(({ code }: WnError) => code);
  return { clock, decider, submit, calls, options };
}

describe('batching calls to the group', () => {
  it('makes one call at a time, and submits together what arrived meanwhile', async () => {
    const { clock, decider, submit, calls } = batching();
    const first = submit(1);
    await clock.advance(CALL_MS / 2);
    const results = Promise.all([first, decider.refresh(OPTIONS), submit(2), submit(3)]);
    await clock.advance(10 * CALL_MS);
    assert.deepEqual(calls, [[1], 'refresh', [2, 3]]);
    assert.deepEqual(await results, [1, 2, 3, 3]);
  });

  it('waits as long as the most patient caller, and updates the replica if one needs it', async () => {
    const { clock, submit, options } = batching();
    const ledgerOnly = { ...OPTIONS, ledgerOnly: true };
    for (const second of [ledgerOnly, { ...OPTIONS, timeoutMs: 9_000 }]) {
      void Promise.all([submit(1, ledgerOnly), submit(2, second)]);
      await clock.advance(2 * CALL_MS);
    }
    assert.deepEqual(options, [ledgerOnly, { timeoutMs: 9_000, hops: 3, ledgerOnly: false }]);
  });

  it('fails only the request that was refused', async () => {
    const { clock, submit, calls } = batching({ 2: 'denied' });
    const results = Promise.all([1, 2, 3].map((leaf) => submit(leaf)));
    await clock.advance(10 * CALL_MS);
    assert.deepEqual(calls, [[1, 2, 3], [1], [2], [3]]);
    assert.deepEqual(await results, [2, 'denied', 4]);
  });

  it('tells every caller if the outcome of a batch is unknown', async () => {
    const { clock, submit, calls } = batching({ 2: 'unknown_outcome' });
    const results = Promise.all([submit(1), submit(2)]);
    await clock.advance(10 * CALL_MS);
    assert.deepEqual(calls, [[1, 2]]);
    assert.deepEqual(await results, ['unknown_outcome', 'unknown_outcome']);
  });
});
