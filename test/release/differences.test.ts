import assert from 'node:assert/strict';
import { compareSteps } from '../system/soak/release/differences.js';

/** Compares two runs of `wn LINE` that each list one item, and print its `output`. */
function compare(line: string, old: object, fresh: object): string[] {
  const stepsOf = ({ output = '', ...item }) => {
    const json = [{ result: { items: [item] } }];
    const command = { argv: line.split(' '), exit: 0, json, output };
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

describe('the comparison of output for pipes', () => {
  const printing = (old, fresh) => compare('status -s', { output: old }, { output: fresh });

  it('finds a changed, a missing and a new line', () => {
    const old = ' M a\nUU b\n?? c\n';
    assert.deepEqual(printing(old, old), []);
    assert.deepEqual(printing(old, ' M a\nU  b\n?? c\n'), ['output: "UU b\\n" → "U  b\\n"']);
    assert.deepEqual(printing(old, ' M a\n?? c\n'), ['output: "UU b\\n" → ""']);
    assert.deepEqual(printing(old, `${old}?? d\n`), ['output: "" → "?? d\\n"']);
    assert.deepEqual(printing('7\n', '7'), ['output: "7\\n" → "7"']);
  });

  it('allows other words in a hint, and in a sentence that JSON has as one', () => {
    assert.deepEqual(printing('a\nto choose: wn conflicts\n', 'a\nrun wn conflicts now\n'), []);
    const withReason = (why) => ({ why, output: `a.md: ${why}\n` });
    assert.deepEqual(compare('status', withReason('too large'), withReason('over 1 MB')), []);
  });
});
