/** Two people add sentences and paragraphs to the same prose, and split its paragraphs. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { PAIRING_WORD_LIST } from '../../../src/sync/pairing/words.js';
import { Seeded } from '../../sim/random.js';
import { mergeFile } from './inOrder.js';

type Paragraphs = readonly (readonly string[])[];

const textOf = (paragraphs: Paragraphs): string =>
  `# Title\n\n${paragraphs.map((each) => each.join(' ')).join('\n\n')}\n`;

function sentence(random: Seeded, author: string): string {
  const words = Array.from({ length: random.int(3, 9) }, () => random.pick(PAIRING_WORD_LIST));
  return `${author} ${words.join(' ')}.`;
}

function edited(random: Seeded, base: Paragraphs, author: string, splits: boolean): Paragraphs {
  const paragraphs = base.map((each) => [...each]);
  for (let left = random.int(1, 7); left > 0; left--) {
    const at = random.int(0, paragraphs.length - 1);
    const [paragraph, typed] = [paragraphs[at]!, sentence(random, author)];
    if (random.bool()) paragraph.push(typed);
    else if (!splits || paragraph.length === 1 || random.bool())
      paragraphs.splice(at + random.int(0, 1), 0, [typed]);
    else {
      const rest = paragraph.splice(random.int(1, paragraph.length - 1));
      paragraphs.splice(at + 1, 0, random.bool() ? [typed, ...rest] : rest);
    }
  }
  return paragraphs;
}

describe('concurrent typing in paragraphs', () => {
  for (const splits of [false, true]) {
    const promise = splits ? 'also if paragraphs are split' : 'in its paragraph';
    it(`keeps each sentence once and without a conflict, ${promise}`, () => {
      const random = new Seeded(1);
      const some = <T>(most: number, make: () => T): T[] =>
        Array.from({ length: random.int(1, most) }, make);
      for (let round = 0; round < 300; round++) {
        const base = some(4, () => some(3, () => sentence(random, 'Old')));
        const [ann, ben] = ['Ann', 'Ben'].map((name) => edited(random, base, name, splits));
        const { text, clashes } = mergeFile('a.md', textOf(base), textOf(ann!), textOf(ben!));
        const shown = [base, ann!, ben!].map(textOf).concat(text).join('---\n');
        assert.deepEqual(clashes, [], shown);
        for (const paragraph of [...ann!, ...ben!]) {
          for (const each of paragraph) assert.equal(text.split(each).length, 2, shown);
          const hasAll = (line: string): boolean => paragraph.every((each) => line.includes(each));
          assert.ok(splits || text.split('\n').some(hasAll), shown);
        }
      }
    });
  }

  it('keeps added lines together, because they may be code', () => {
    const code = (lines: string): string => `\`\`\`\nstart()\n${lines}\`\`\`\n`;
    const merged = mergeFile('a.md', code(''), code('a()\n\nb()\n'), code('c()\n\nd()\n'));
    assert.match(merged.text, /c\(\)\n\nd\(\)\n/);
  });

  const [base, ann, ben] = ['One.\n', 'One. Ann adds.\n', 'One. Ben adds.\n\nBen goes on.\n'];

  it('leaves a sentence on the line where it was typed', () => {
    const { text } = mergeFile('a.md', base, ann, ben);
    assert.equal(text, 'One. Ben adds. Ann adds.\n\nBen goes on.\n');
  });

  it('merges stored edits with the mark 2 as before', () => {
    const { text } = mergeFile('a.md', base, ann, ben, MERGE_RULES.structure);
    assert.equal(text, 'One. Ben adds.\n\nBen goes on.\nAnn adds.\n');
  });
});
