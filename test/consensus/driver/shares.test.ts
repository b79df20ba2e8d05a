import assert from 'node:assert/strict';
import { STRONG_OPEN_REQUESTS_PER_DEVICE_MAX } from '../../../src/consensus/limits.js';
import type { Decider } from '../../../src/consensus/driver/decider.js';
import { RequestQuotas } from '../../../src/consensus/driver/quotas.js';
import type { SignedRequest } from '../../../src/consensus/strong/types.js';

const [ONE, OTHER] = ['aa'.repeat(32), 'bb'.repeat(32)];
const TERMS = { timeoutMs: 1_000, hops: 0 };
const none = new Uint8Array();
const requests = (count: number): readonly SignedRequest[] =>
  new Array<SignedRequest>(count).fill({
    bytes: none,
    leaf: 0,
    leaves: 1,
    siblings: [],
    sig: none,
  });

const atOnce = (): Promise<void> => Promise.resolve();

/** Lets pending promises resolve, so that submitted requests reach the host. */
const submitted = (): Promise<void> => new Promise(setImmediate);

describe('the share of each device in what may be under way', () => {
  it('ends at its bound, leaves others theirs, and comes back', async () => {
    const answers: (() => void)[] = [];
    const unused = (): Promise<never> => Promise.reject(new Error('not asked'));
    const host: Decider = {
      ...{ refresh: unused, waitForEntry: unused, records: unused, status: unused, attest: unused },
      waitInQueue: unused,
      submit: () => new Promise((resolve) => answers.push(() => resolve(1))),
    };
    const shares = new RequestQuotas();
    const [one, other] = [shares.of(ONE, host, atOnce), shares.of(OTHER, host, atOnce)];
    const most = one.submit(requests(STRONG_OPEN_REQUESTS_PER_DEVICE_MAX), TERMS);
    await assert.rejects(shares.of(ONE, host, atOnce).submit(requests(1), TERMS), {
      code: 'busy',
      hint: /try again in a moment/,
    });
    const others = other.submit(requests(1), TERMS);
    await submitted();
    for (const answer of answers) answer();
    assert.deepEqual(await Promise.all([most, others]), [1, 1]);
    const again = one.submit(requests(1), TERMS);
    await submitted();
    answers.at(-1)?.();
    assert.equal(await again, 1);
  });
});
