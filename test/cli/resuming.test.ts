/** `wn commit --resume` with several requests. Some are answered before time runs out. */
import assert from 'node:assert/strict';
import type { ConsensusClient } from '../../src/app/group/client.js';
import { pendingRequests, storeAndSettleRequest } from '../../src/app/group/pendingRequests.js';
import { resumePendingRequests } from '../../src/app/strong/resume.js';
import { encodeCanonical } from '../../src/core/encoding/canonical.js';
import { WnError } from '../../src/core/errors.js';
import {
  encodeRequest,
  encodeSignedRequest,
  requestId,
  signRequests,
} from '../../src/consensus/strong/request.js';
import type { SettledEntry } from '../../src/consensus/ledger/ledgerIndex.js';
import { A, ALICE, GROUP, request, set } from '../consensus/strong/fixtures.js';
import { SimClock } from '../sim/clock.js';

/**
 * A group with `kept` stored requests. The group answers each with the error of `settle`, and its
 * ledger gives the result of `answered`.
 */
function groupWith(
  kept: number,
  settle: (timeoutMs: number) => Promise<never>,
  answered: () => Promise<SettledEntry | null> = () => Promise.resolve(null),
): ConsensusClient {
  const files = new Map<string, Uint8Array>();
  for (let at = 0; at < kept; at++) {
    const [signed] = signRequests([encodeRequest(request(ALICE, [set(A, at)]))], ALICE.key);
    assert.ok(signed !== undefined);
    files.set(
      `strong/pending/${requestId(signed.bytes)}`,
      encodeCanonical(['commit', encodeSignedRequest(signed), null]),
    );
  }
  const storage = {
    list: () => Promise.resolve([...files.keys()]),
    read: (path: string) => Promise.resolve(files.get(path) ?? null),
    readSync: (path: string) => files.get(path) ?? null,
    create: () => Promise.resolve(false),
    remove: (path: string) => Promise.resolve(void files.delete(path)),
  };
  return {
    repository: { replica: { ports: { storage, clock } } },
    ledger: () => Promise.resolve({ state: { group: GROUP } }),
    settle: (_: unknown, timeoutMs: number) => settle(timeoutMs),
    answered,
  } as unknown as ConsensusClient;
}

let clock: SimClock;

describe('settling what has no answer yet', () => {
  beforeEach(() => {
    clock = new SimClock();
  });

  const lost = new WnError('conflict', 'somebody was first');
  const away = new WnError('no_quorum', 'nobody is there');

  it('takes no longer than it was given, for all together', async () => {
    const given: number[] = [];
    const group = groupWith(4, async (timeoutMs) => {
      given.push(timeoutMs);
      await clock.advance(10_000);
      throw lost;
    });
    await assert.rejects(resumePendingRequests(group, 25_000), /3 failed and the outcome of 1 is/);
    assert.deepEqual(given, [25_000, 15_000, 5_000]);
  });

  it('never calls failed what may still count, and says that it is kept', async () => {
    const group = groupWith(3, () => Promise.reject(away));
    await assert.rejects(resumePendingRequests(group, 5_000), (error: WnError) => {
      assert.equal(error.code, 'unknown_outcome');
      assert.equal(error.message, 'of 3 requests the outcome of 3 is unknown');
      assert.match(error.hint ?? '', /may still accept it; run wn commit --resume again/);
      return true;
    });
  });

  it('believes a refusal only once the ledger shows no answer from before', async () => {
    const answer = { index: 7 } as SettledEntry;
    const cases = [
      [() => Promise.resolve(answer), 7, 0],
      [() => Promise.reject(away), 'unknown_outcome', 1],
      [() => Promise.resolve(null), 'clock', 0],
    ] as const;
    for (const [answered, outcome, left] of cases) {
      const stale = (): Promise<never> => Promise.reject(new WnError('clock', 'too old by now'));
      const group = groupWith(1, stale, answered);
      const { storage } = group.repository.replica.ports;
      const [kept] = await pendingRequests(storage);
      assert.ok(kept !== undefined);
      const came = storeAndSettleRequest(group, kept, 5_000).then(
        ({ index }) => index,
        ({ code }: WnError) => code,
      );
      assert.equal(await came, outcome);
      assert.equal((await pendingRequests(storage)).length, left);
    }
  });
});
