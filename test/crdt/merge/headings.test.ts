/** One person adds or removes a heading, while another one edits the text below it. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { PAIRING_WORD_LIST } from '../../../src/sync/pairing/words.js';
import { Seeded } from '../../sim/random.js';
import { mergeFile } from './inOrder.js';

const HEADING = '## Plans\n\n';

/** How many words a line has, and how it begins and ends. Long lines form one block. */
const STYLES = {
  'short lines': [4, '', '.\n'],
  paragraphs: [8, '', '.\n\n'],
  'a wrapped paragraph': [14, '', '\n'],
  'a list': [4, '- ', '\n'],
} as const;

describe('a heading that comes or goes', () => {
  for (const [name, [words, begin, end]] of Object.entries(STYLES)) {
    it(`leaves the other side’s edits and additions in their place in ${name}`, () => {
      const random = new Seeded(1);
      const line = (): string =>
        begin + Array.from({ length: words }, () => random.pick(PAIRING_WORD_LIST)).join(' ') + end;
      const edited = (text: string): string => text.replace(/\b \b/, ' really ');
      for (let round = 0; round < 40; round++) {
        const [top, lines] = [
          random.pick(['', '# Title\n\nIntro.\n\n']),
          [0, 1, 2, 3, 4].map(line),
        ];
        const [before, after] = random.shuffle([HEADING, '']);
        const [at, added] = [random.int(3, 5), line()];
        const byAnn = (all: string[]) => all.with(0, edited(all[0]!));
        const byBen = (all: string[]) => all.with(1, edited(all[1]!)).toSpliced(at, 0, added);
        const note = (heading: string, all: string[]) =>
          `${top}${heading}${all.join('').trimEnd()}\n`;
        const sides = random.shuffle([note(after!, byAnn(lines)), note(before!, byBen(lines))]);
        const { text, clashes } = mergeFile('a.md', note(before!, lines), sides[0]!, sides[1]!);
        assert.deepEqual([text, clashes], [note(after!, byAnn(byBen(lines))), []]);
      }
    });
  }

  it('keeps a new task in its section if its neighbours were moved to another', () => {
    const { text } = mergeFile(
      'a.md',
      '# Todo\n\n- tea\n- milk\n- rent\n\n# Done\n\n- tax\n',
      '# Todo\n\n- tea\n\n# Done\n\n- milk\n- rent\n- tax\n',
      '# Todo\n\n- tea\n- milk\n- eggs\n- rent\n\n# Done\n\n- tax\n',
    );
    assert.equal(text, '# Todo\n\n- tea\n- eggs\n\n# Done\n\n- milk\n- rent\n- tax\n');
  });

  it('merges stored edits with the mark 7 as before', () => {
    const [base, ann, ben] = [
      'Call Cem.\nBuy tea.\nWater the plants.\nPay.\n',
      '# Plans\n\nCall Cem now.\nBuy tea.\nWater the plants.\nPay.\n',
      'Call Cem.\nBuy green tea.\nWater the plants.\nRest.\nPay.\n',
    ];
    const { text } = mergeFile('a.md', base, ann, ben, MERGE_RULES.fewest);
    assert.equal(
      text,
      'Rest.\n\n# Plans\n\nCall Cem now.\nBuy green tea.\nWater the plants.\nPay.\n',
    );
  });
});
