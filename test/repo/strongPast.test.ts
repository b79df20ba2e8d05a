import assert from 'node:assert/strict';
import type { StrongChange } from '../../src/core/model/strong.js';
import { lastStrongIndexAtTime, strongStateAtIndex } from '../../src/repo/strongPast.js';

const [NODE, OTHER] = ['a'.repeat(32), 'b'.repeat(32)];

/** An entry that was requested at time `hlc` and sets a field to its own index. */
function entry(index: number, hlc: bigint, node = NODE): StrongChange {
  const effects = [{ effect: 'set', node, path: ['s'], type: 0, value: index }] as const;
  return { index, request: 'e'.repeat(64), author: 'c'.repeat(64), hlc, timeMs: 0, effects };
}

describe('repo/strongpast', () => {
  it('entries stand in history in their order, by the times at which they were asked for', () => {
    const entries = [entry(2, 10n), entry(3, 30n), entry(5, 20n), entry(6, 40n)];
    const indexes = [9n, 10n, 20n, 30n, 39n, 40n, 99n].map((time) =>
      lastStrongIndexAtTime(entries, time),
    );
    assert.deepEqual(indexes, [0, 2, 2, 5, 5, 6, 6]);
    assert.equal(lastStrongIndexAtTime([], 99n), 0);
  });

  it('tells what was of those worknodes alone that have changed since', () => {
    const entries = [entry(1, 1n), entry(2, 2n, OTHER), entry(3, 3n)];
    const then = strongStateAtIndex(entries, 2);
    assert.deepEqual([...then.keys()], [NODE]);
    assert.deepEqual(
      [...(then.get(NODE)?.fields.values() ?? [])].map(({ value }) => value),
      [1],
    );
    assert.deepEqual(
      [...strongStateAtIndex(entries, 0)],
      [
        [NODE, null],
        [OTHER, null],
      ],
    );
    assert.equal(strongStateAtIndex(entries, 3).size, 0);
  });
});
