import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { EXCHANGE_RETRY_POLICY } from '../../src/app/remotes/exchangeOne.js';
import { EXIT_BY_ERROR_CODE, WnError, type ErrorCode } from '../../src/core/errors.js';
import {
  backOffMs,
  isDeviceRefused,
  isRetryable,
  isTransient,
  isUnanswered,
  isWriteBlocked,
  retry,
  sleep,
  waitAtMost,
} from '../../src/core/retry.js';
import {
  connectionLostError,
  refusalError,
  refusedByPeerError,
} from '../../src/sync/session/refusal.js';
import { SimClock } from '../sim/clock.js';
import { SimRng } from '../sim/random.js';

const away = new WnError('unreachable', 'refused', { details: { reason: 'no_connection' } });
const fault = (code: ErrorCode, reason?: string): WnError =>
  new WnError(code, 'a fault', { details: { reason } });

interface Tried {
  readonly error: WnError | null;
  /** When each attempt began, milliseconds after the first. */
  readonly atMs: readonly number[];
}

/** Runs attempts that end with `errors` in order, repeating the last. */
async function tried(
  errors: readonly (WnError | null)[],
  forMs: number,
  { seed = 1, signal = new AbortController().signal } = {},
): Promise<Tried> {
  const clock = new SimClock();
  const atMs: number[] = [];
  const attempt = (): Promise<void> => {
    const error = errors[Math.min(atMs.length, errors.length - 1)] ?? null;
    atMs.push(clock.monotonicMs());
    return error === null ? Promise.resolve() : Promise.reject(error);
  };
  let ended: { readonly error: WnError | null } | null = null;
  retry(
    { clock, rng: new SimRng(seed) },
    { ...EXCHANGE_RETRY_POLICY, signal, forMs },
    attempt,
  ).then(
    () => (ended = { error: null }),
    (error: WnError) => (ended = { error }),
  );
  await clock.runUntil(() => ended !== null, Number.MAX_SAFE_INTEGER);
  return { error: (ended as unknown as Tried).error, atMs };
}

const gaps = ({ atMs }: Tried): readonly number[] =>
  atMs.slice(1).map((at, i) => at - (atMs[i] ?? 0));

describe('trying again', () => {
  it('is not done unless there is time for it', async () => {
    assert.deepEqual(await tried([away, null], 0), { error: away, atMs: [0] });
  });

  it('ends when it goes well', async () => {
    const { error, atMs } = await tried([away, away, null], 3_600_000);
    assert.deepEqual([error, atMs.length], [null, 3]);
  });

  it('is not done for what somebody has to repair', async () => {
    for (const error of [fault('denied'), fault('damage'), fault('unreachable', 'disk_full')]) {
      assert.deepEqual(await tried([error, null], 3_600_000), { error, atMs: [0] });
    }
  });

  it('waits between half and all of a time that doubles up to a bound', async () => {
    await fc.assert(
      fc.property(fc.integer(), async (seed) => {
        const waits = gaps(await tried([away], 3_600_000, { seed }));
        waits.forEach((waitMs, i) => {
          const fullMs = Math.min(30_000, 500 * 2 ** i);
          assert.ok(waitMs >= fullMs / 2 && waitMs <= fullMs, `wait ${i}: ${waitMs}`);
        });
        assert.ok(Math.max(...waits) > 15_000, 'it never waits long');
      }),
      { numRuns: 20, seed: 1 },
    );
  });

  it('is different on two devices', async () => {
    const [one, other] = [
      await tried([away], 60_000, { seed: 1 }),
      await tried([away], 60_000, { seed: 2 }),
    ];
    assert.notDeepEqual(gaps(one), gaps(other));
  });

  it('ends within the time that was given for it', async () => {
    for (const forMs of [1_000, 60_000, 600_000]) {
      const { error, atMs } = await tried([away], forMs);
      assert.equal(error, away);
      assert.ok((atMs.at(-1) ?? 0) < forMs, `${forMs}`);
    }
  });

  it('ends after so many times however long there would be', async () => {
    assert.equal((await tried([away], Number.MAX_SAFE_INTEGER)).atMs.length, 1 + 64);
  });

  it('ends when it is interrupted, also in the midst of a wait', async () => {
    const gone = new AbortController();
    gone.abort();
    assert.equal((await tried([away], 60_000, { signal: gone.signal })).atMs.length, 1);
    const clock = new SimClock();
    const going = new AbortController();
    let attempts = 0;
    const policy = { ...EXCHANGE_RETRY_POLICY, signal: going.signal };
    const ended = retry(
      { clock, rng: new SimRng(1) },
      policy,
      () => ((attempts += 1), Promise.reject(away)),
    );
    await new Promise((resolve) => setImmediate(resolve));
    going.abort();
    await assert.rejects(ended, away);
    assert.equal(attempts, 1);
  });
});

describe('what may go well a moment later', () => {
  it('is a lock, a connection that broke, silence, and a relay that has no room or nobody there', () => {
    const passing = [
      fault('busy'),
      connectionLostError(null),
      refusalError('timeout', 'silence'),
      refusedByPeerError('timeout', 'silence'),
      ...['no_connection', 'no_answer', 'unavailable', 'too_much'].map((reason) =>
        fault('unreachable', reason),
      ),
    ];
    for (const error of passing) assert.ok(isTransient(error), JSON.stringify(error.details));
  });

  it('is neither a refusal, nor a disk that is full, nor a host that is not who it was', () => {
    const lasting = [
      fault('unreachable'),
      fault('unreachable', 'disk_full'),
      fault('unreachable', 'host_key'),
      refusedByPeerError('denied', 'no'),
      refusedByPeerError('failed', 'its disk is full'),
      refusalError('interrupted', 'interrupted'),
      fault('failed', 'no_connection'),
    ];
    for (const error of lasting) assert.ok(!isTransient(error), JSON.stringify(error.details));
  });
});

describe('the classes of errors', () => {
  const codesWhere = (test: (error: unknown) => boolean): string =>
    (Object.keys(EXIT_BY_ERROR_CODE) as ErrorCode[]).filter((code) => test(fault(code))).join(' ');

  it('hold these codes, and no bug of ours', () => {
    assert.equal(codesWhere(isUnanswered), 'no_quorum unknown_outcome unreachable');
    assert.equal(codesWhere(isRetryable), 'busy no_quorum unknown_outcome unreachable');
    assert.equal(codesWhere(isWriteBlocked), 'busy disk_full');
    assert.equal(codesWhere(isDeviceRefused), 'denied clock');
    assert.ok(!isRetryable(Object.assign(new Error('a bug'), { code: 'busy' })));
  });
});

describe('back-off without jitter', () => {
  it('grows by its factor and stays at its limit', () => {
    const backOff = { firstMs: 10, maxMs: 100, factor: 3 };
    const delays = [1, 2, 3, 4, 5_000].map((failures) => backOffMs(backOff, failures, null));
    assert.deepEqual(delays, [10, 30, 90, 100, 100]);
  });
});

describe('sleeping', () => {
  it('lasts its time, unless the signal is aborted before or meanwhile', async () => {
    const clock = new SimClock();
    const stop = new AbortController();
    const wokeAtMs: number[] = [];
    const note = (): number => wokeAtMs.push(clock.monotonicMs());
    for (const signal of [undefined, stop.signal, AbortSignal.abort()]) {
      void sleep(clock, 1_000, signal).then(note);
    }
    clock.after(300, () => stop.abort());
    await clock.runUntil(() => wokeAtMs.length === 3, 2_000);
    assert.deepEqual(wokeAtMs, [0, 300, 1_000]);
  });
});

describe('waiting at most a time', () => {
  it('ends with the work or with the time, and cancels its timer', async () => {
    let expire = (): void => undefined;
    let timers = 0;
    const clock = {
      after(_ms: number, run: () => void): () => void {
        expire = run;
        timers += 1;
        return () => void (timers -= 1);
      },
    };
    await waitAtMost(clock, 1_000, Promise.resolve());
    await assert.rejects(waitAtMost(clock, 1_000, Promise.reject(away)), away);
    const endless = waitAtMost(clock, 1_000, new Promise(() => undefined));
    assert.equal(timers, 1);
    expire();
    await endless;
    assert.equal(timers, 0);
  });
});
