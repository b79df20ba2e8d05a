/** One person rewraps a paragraph, and another changes a word. No choice may garble the text. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { textIfLost } from '../../../src/crdt/merge/common/merged.js';
import { mergeFile } from './inOrder.js';

const TEXT =
  'The meeting is on Monday at ten in the large room. Everybody should bring a laptop and a charger. ' +
  'Lunch is provided by the company. Guests must not park in the yard behind the office.';
/** Lines of up to 50 characters merge as units of their own. */
const WIDTHS = [30, 40, 50, 60, 999];
const WORDS = ['Monday', 'laptop', 'provided', 'Guests', 'must', 'office'];

function note(width: number): string {
  const lines = TEXT.match(new RegExp(`\\S.{0,${width - 1}}(?= |$)`, 'g'))!;
  return `# Meeting\n\nThis stays.\n\n${lines.join('\n')}\n`;
}

const wordsIn = (text: string): string => text.split(/\s+/).join(' ');

function garbledMerges(rules?: number): string[] {
  const garbled: string[] = [];
  for (const from of WIDTHS)
    for (const to of WIDTHS.filter((width) => width !== from))
      for (const word of WORDS) {
        const [base, edited] = [note(from), note(from).replace(word, 'Changed')];
        for (const [earlier, later] of [
          [note(to), edited],
          [edited, note(to)],
        ] as const) {
          const merged = mergeFile('a.md', base, earlier, later, rules);
          const right = merged.clashes.length > 0 ? [later, earlier] : [edited, edited];
          const answers = [merged.text, textIfLost(merged)];
          if (answers.some((answer, at) => wordsIn(answer) !== wordsIn(right[at]!)))
            garbled.push(`${word}, from ${from} to ${to}: ${merged.text}`);
        }
      }
  return garbled;
}

describe('a rewrapped paragraph beside a changed word', () => {
  it('merges, or gives each side its own words back', () => assert.deepEqual(garbledMerges(), []));

  it('could be garbled under the mark 9', () =>
    assert.ok(garbledMerges(MERGE_RULES.placed).length > 0));
});
