import assert from 'node:assert/strict';
import { compareSteps } from '../system/soak/release/differences.js';

/** Compares two runs of `wn LINE` that each list one item. */
function compare(line: string, old: object, fresh: object): string[] {
  const stepsOf = (item: object) => {
    const command = { argv: line.split(' '), exit: 0, json: [{ result: { items: [item] } }] };
    return [{ line: `ann$ wn ${line}`, failure: null, commands: [command], files: {} }];
  };
  return compareSteps('a.txt', stepsOf(old), stepsOf(fresh)).map(({ what }) => what);
}

describe('the comparison with a release', () => {
  it('allows a missing count of operations only in the text of wn log', () => {
    assert.deepEqual(compare('log', { ops: 2 }, {}), []);
    for (const line of ['log --json', 'log --get items', 'log --get=items', 'audit'])
      assert.deepEqual(compare(line, { ops: 2 }, {}), ['json.result.items.0.ops: 2 → nothing']);
  });

  it('finds a changed count and other missing fields there', () => {
    assert.deepEqual(compare('log', { ops: 2, seq: 1 }, { ops: 3 }), [
      'json.result.items.0.ops: 2 → 3',
      'json.result.items.0.seq: 1 → nothing',
    ]);
  });
});
