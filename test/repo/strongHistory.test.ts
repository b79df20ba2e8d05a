import assert from 'node:assert/strict';
import type { StrongChange } from '../../src/core/model/strong.js';
import { showId } from '../../src/core/model/ids.js';
import { applyStrongChanges } from '../../src/repo/fold/strong.js';
import { Tables } from '../../src/repo/index/tables.js';
import { StrongHistory } from '../../src/repo/strong/strongHistory.js';
import { SimKeyValue } from '../sim/keyvalue.js';

const [NODE, OTHER] = ['a'.repeat(32), 'b'.repeat(32)];

/** An entry that was requested at time `hlc` and sets a field to its own index. */
function entry(index: number, hlc: bigint, node = NODE): StrongChange {
  const effects = [{ effect: 'set', node, path: ['s'], type: 0, value: index }] as const;
  return { index, request: 'e'.repeat(64), author: 'c'.repeat(64), hlc, timeMs: 0, effects };
}

function historyOf(...changes: StrongChange[]): StrongHistory {
  const history = new StrongHistory(new Tables(new SimKeyValue()));
  for (const change of changes) history.add(change);
  return history;
}

describe('repo/strongHistory', () => {
  it('ends a moment before the first entry that was requested later', () => {
    const history = historyOf(entry(1, 10n), entry(2, 30n), entry(3, 20n), entry(4, 40n));
    const indexes = [9n, 10n, 20n, 30n, 39n, 40n].map((time) => history.indexAtTime(time));
    assert.deepEqual(indexes, [0, 1, 1, 3, 3, Infinity]);
    assert.deepEqual(
      [...history.commits()].map(({ index }) => index),
      [4, 2, 3, 1],
    );
  });

  it('gives the earlier state of a worknode, and tells whether it has changed since', () => {
    const history = historyOf(entry(1, 1n), entry(2, 2n, OTHER), entry(3, 3n));
    assert.deepEqual([history.touches(NODE, 2), history.touches(OTHER, 2)], [true, false]);
    assert.deepEqual(
      [...history.nodeAt(NODE, 2)!.fields.values()].map(({ value }) => value),
      [1],
    );
    assert.equal(history.nodeAt(NODE, 0), null);
  });

  it('gives each state of a long history, and finds the last commit among other entries', () => {
    const changes = Array.from({ length: 50 }, (_, at): StrongChange => {
      const terms = { node: NODE, token: at + 1, owner: 'c'.repeat(64), leaseMs: 1, renewal: 0 };
      const change = entry(at + 1, BigInt(at + 1));
      return at % 10 < 7 ? change : { ...change, effects: [{ effect: 'claimed', ...terms }] };
    });
    const history = historyOf(...changes);
    for (const { index } of changes) {
      const expected = applyStrongChanges(changes.slice(0, index), () => null).get(NODE);
      assert.deepEqual(history.nodeAt(NODE, index), expected, `entry ${index}`);
    }
    assert.deepEqual(
      [0, 7, 10, 11, 99].map((upTo) => history.lastCommitIndex(upTo)),
      [0, 7, 7, 11, 47],
    );
  });

  it('finds a commit by the beginning of its id, or asks for more of it', () => {
    const [one, alike, other] = ['ab'.repeat(32), `${'ab'.repeat(31)}cd`, 'cd'.repeat(32)];
    const history = historyOf(
      ...[one, alike, other].map((request, at) => ({ ...entry(at + 1, 1n), request })),
    );
    assert.equal(history.commitByPrefix(showId(other).slice(0, 6))?.index, 3);
    assert.equal(history.commitByPrefix(showId(alike))?.index, 2);
    assert.equal(history.commitByPrefix(showId('ef'.repeat(32))), null);
    assert.throws(() => history.commitByPrefix(showId(one).slice(0, 6)), {
      code: 'invalid',
      message: /beginning of several strong commits/,
    });
  });
});
