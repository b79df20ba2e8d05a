import assert from 'node:assert/strict';
import { compareWithDecisions } from '../../src/tree/text/decidedLines.js';

describe('a save, compared with decided lines', () => {
  // Each letter is a line. The versions are the opened, the decided and the saved one.
  for (const [what, versions, expected] of [
    ['keeps a decision', 'abc Abc AbC', {}],
    ['edits a decided line', 'abc Abc xbC', {}],
    ['has most lines as before', 'abcd ABCd abcx', { dropped: 'ABC', revived: 'abc' }],
    ['has one of two lines as before', 'abc ABc Abx', { dropped: 'B', revived: 'b' }],
    ['lacks an added line beside its edit', 'ab abn ax', { dropped: 'n' }],
    ['lacks a line that the file has twice', 'abc abca axc', { dropped: 'a' }],
    ['has a deleted line', 'abc ac abx', { revived: 'b', undeleted: 'b' }],
    ['adds at the same place', 'ab abn abnx', { adjacent: 'n' }],
    ['adds at another place', 'ab abn xabn', {}],
    ['adds in the place of an addition', 'ab abn abx', { replaced: 'n' }],
    ['only reverts', 'abc AbC abC', { dropped: 'A', revived: 'a', isRevert: true }],
  ] as const) {
    it(what, () => {
      const [opened, current, saved] = versions.split(' ').map((each) => each.split('').join('\n'));
      const { hasOtherChange, ...lines } = compareWithDecisions(opened!, current!, saved!);
      const found = Object.entries(lines).map(([kind, each]) => [kind, each.join('')]);
      const facts = [...found, ['isRevert', !hasOtherChange]].filter(([, value]) => value);
      assert.deepEqual(Object.fromEntries(facts), expected);
    });
  }
});
