import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  AnsweredRequests,
  mayBeEvicted,
  rememberAnswer,
  type DedupState,
} from '../../../src/consensus/strong/answered.js';
import type { AnsweredRequest } from '../../../src/consensus/strong/state.js';
import { CLOCK_AHEAD_MAX_MS } from '../../../src/core/limits.js';
import { STRONG_STAMP_AGE_MAX_MS } from '../../../src/consensus/limits.js';
import { Trie } from '../../../src/consensus/strong/trie.js';
import { alice, bob } from './fixtures.js';

const NO_MEMORY: DedupState = { answered: AnsweredRequests.none, floors: Trie.empty() };

const key = (at: number): string => at.toString(16).padStart(4, '0').split('').reverse().join('');

function item(
  index: number,
  timeMs: number,
  change: Partial<AnsweredRequest> = {},
): AnsweredRequest {
  return { key: key(index), index, timeMs, author: alice.publicKey, hlcMs: timeMs, ...change };
}

describe('answers remembered', () => {
  it('are the latest, in their order, as a list would keep them', async () => {
    let dropped = 0;
    await fc.assert(
      fc.property(
        fc.array(fc.nat(30_000_000), { maxLength: 60 }),
        fc.integer({ min: 1, max: 40 }),
        (steps, most) => {
          let memory: DedupState = NO_MEMORY;
          let model: AnsweredRequest[] = [];
          let timeMs = 0;
          steps.forEach((step, index) => {
            timeMs += step;
            memory = rememberAnswer(memory, item(index, timeMs), most);
            const since = timeMs - STRONG_STAMP_AGE_MAX_MS - CLOCK_AHEAD_MAX_MS;
            model = [...model, item(index, timeMs)]
              .filter((one) => one.timeMs >= since)
              .slice(-most);
            dropped += index + 1 - model.length;
            const kept = [];
            for (let rest = memory.answered; rest.oldest !== undefined; rest = rest.withoutOldest())
              kept.push(rest.oldest);
            assert.deepEqual(kept, model);
            assert.equal(memory.answered.size, model.length);
            for (const one of model) assert.equal(memory.answered.get(one.key)?.index, one.index);
          });
        },
      ),
      { numRuns: 200 },
    );
    assert.ok(dropped > 100, `only ${dropped} dropped`);
  });

  it('that go for want of room raise the floor of their author alone', () => {
    let memory = rememberAnswer(NO_MEMORY, item(1, 100, { hlcMs: 150 }), 2);
    memory = rememberAnswer(memory, item(2, 101, { author: bob.publicKey }), 2);
    assert.ok(!mayBeEvicted(memory, alice.publicKey, 0));
    memory = rememberAnswer(memory, item(3, 102), 2);
    assert.ok(mayBeEvicted(memory, alice.publicKey, 150));
    assert.ok(!mayBeEvicted(memory, alice.publicKey, 151));
    assert.ok(!mayBeEvicted(memory, bob.publicKey, 1));
  });
});
