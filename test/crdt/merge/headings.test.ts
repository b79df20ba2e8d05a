/** One person adds or removes a heading, while another one edits the text below it. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { PAIRING_WORD_LIST } from '../../../src/sync/pairing/words.js';
import { Seeded } from '../../sim/random.js';
import { mergeFile } from './inOrder.js';

/** How many words a line has, and how it begins and ends. Long lines form one block. */
const STYLES = {
  'short lines': [4, '', '.\n'],
  paragraphs: [8, '', '.\n\n'],
  'a wrapped paragraph': [14, 'The ', '.\n'],
  'a list': [4, '- ', '\n'],
} as const;

/** Ann adds or removes headings and edits lines. Ben edits other lines, and adds some. */
function noteWithChanges(random: Seeded, style: keyof typeof STYLES) {
  const [words, begin, end] = STYLES[style];
  const line = (): string =>
    begin + Array.from({ length: words }, () => random.pick(PAIRING_WORD_LIST)).join(' ') + end;
  const top = random.pick(['', 'Intro.\n\n', '# Title\n\n', '# Title\n\nIntro.\n\n']);
  const bottom = random.pick(['', '\n## Last\n\nEnd.\n']);
  const lines = Array.from({ length: random.int(3, 6) }, line);
  // A heading within a wrapped paragraph would split it.
  const isWrapped = style === 'a wrapped paragraph';
  const headed = isWrapped ? [0] : random.shuffle([...lines.keys()]).slice(0, random.int(1, 2));
  const editors = lines.map((_, at) =>
    isWrapped && at > 1 ? '' : random.pick(['', 'ann', 'ben']),
  );
  const extended = random.pick([...lines.keys()].filter((at) => !headed.includes(at + 1)));
  const [added, adds] = [line(), random.bool()];
  return (...authors: string[]): string => {
    const parts = lines.flatMap((text, at) => [
      headed.includes(at) && authors.includes('ann') === adds ? `\n## Part ${at}\n\n` : '',
      authors.includes(editors[at]!) ? text.replace(/\b \b/, ' really ') : text,
      at === extended && authors.includes('ben') ? added : '',
    ]);
    return `${(top + parts.join('')).replaceAll(/\n{3,}/g, '\n\n').trim()}\n${bottom}`;
  };
}

describe('a heading that comes or goes', () => {
  for (const style of Object.keys(STYLES) as (keyof typeof STYLES)[]) {
    it(`leaves the other side’s edits and additions in their place in ${style}`, () => {
      const random = new Seeded(1);
      for (let round = 0; round < 60; round++) {
        const note = noteWithChanges(random, style);
        const [one, other] = random.shuffle([note('ann'), note('ben')]);
        const { text, clashes } = mergeFile('a.md', note(), one!, other!);
        assert.deepEqual([text, clashes], [note('ann', 'ben'), []]);
      }
    });
  }

  it('lists an addition to a section that was deleted with its heading', () => {
    const sections = ['# Shop\n\n- tea\n', '\n# Home\n\n- rent\n'];
    const base = sections.join('');
    const { text, clashes } = mergeFile('a.md', base, sections[0]!, `${base}- tax\n`);
    assert.deepEqual([text, clashes.length], ['# Shop\n\n- tea\n\n# Home\n\n- tax\n', 1]);
  });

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
