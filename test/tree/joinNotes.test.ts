import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { joinedText } from '../../src/tree/conflicts/joinNotes.js';

const lines = (text: string): string => text.replaceAll('|', '\n');
const joined = (a: string, b: string): string => joinedText('day.md', lines(a), lines(b));

describe('tree/joinNotes', () => {
  for (const [what, first, second, expected] of [
    [
      'one list',
      '# Day||## Do||- a||## Log|',
      '# Day||## Do||- b||## Log|',
      '# Day||## Do||- a|- b||## Log|',
    ],
    ['paragraphs', '# Day||Ann came.|', '# Day||Ben left.|', '# Day||Ann came.||Ben left.|'],
    ['other sections', '## A||x||## B|', '## A||## B||y|', '## A||x||## B||y|'],
    ['a new first line', '## A|', 'Top||## A|', 'Top||## A|'],
    ['a line at two places', 'x|## A|y|z|', '## A|y|z|x|', 'x|## A|y|z|'],
    ['texts without a last line end', 'a|b', 'a|c', 'a|b|c|'],
    [
      'front matter',
      '---|at: 9|tags:|  - a|---|# Day|',
      '---|at: 10|tags:|- a|- b|mood: good|---|# Day|',
      '---|at: 9|# at: 10|tags:|  - a|  - b|mood: good|---|# Day|',
    ],
    ['front matter on one side', '# Day|', '---|at: 9|---|# Day|', '---|at: 9|---|# Day|'],
  ]) {
    it(`joins ${what}`, () => assert.equal(joined(first, second), lines(expected)));
  }

  it('has each line of both once, and the first text in its order', async () => {
    const text = fc
      .uniqueArray(fc.integer({ min: 0, max: 30 }))
      .map((numbers) => numbers.map((each) => (each % 4 === 0 ? '' : `- line ${each}`)));
    const property = fc.property(text, text, (a, b) => {
      const result = joined(a.join('|'), b.join('|')).split('\n').filter(Boolean);
      assert.deepEqual(result.toSorted(), [...new Set([...a, ...b])].filter(Boolean).sort());
      assert.deepEqual(
        result.filter((line) => a.includes(line)),
        a.filter(Boolean),
      );
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});
