/** Examples of merges that put something into a wrong place under the mark 8. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { isMisplaced, PLACES_CHARS_MAX } from '../../../src/crdt/merge/check/checkPlaces.js';
import { LineComparison } from '../../../src/crdt/merge/outline/comparison.js';
import { withPlacesChecked } from '../../../src/crdt/merge/reviewPlaces.js';
import { mergeFile } from './inOrder.js';

/** A `¶` stands for a line end. */
const lines = (text: string): string => `${text}¶`.replaceAll('¶', '\n');

/** The results with each side as the later one. Null for a conflict. */
function results(path: string, texts: readonly string[], rules?: number): (string | null)[] {
  const [base, one, other] = texts.map(lines) as [string, string, string];
  return [mergeFile(path, base, one, other, rules), mergeFile(path, base, other, one, rules)].map(
    ({ text, clashes }) => (clashes.length > 0 ? null : text),
  );
}

const step = (name: string): string => `- name: ${name}¶  command: run`;
const steps = (...all: string[]): string => [step('Fetch'), ...all, step('Start')].join('¶');
const [STOP, MIGRATE] = [step('Stop'), step('Migrate')];
const [STOP_APP, MIGRATE_ALL] = [step('Stop the app'), step('Migrate all')];
const LONG = 'The boiler is in the cellar, behind the old shelves, by the meter.';

describe('a merge keeps', () => {
  // prettier-ignore
  const examples = [
    ['a renamed step before the next, new one', 'a.yml',
      steps(STOP), steps(STOP_APP), steps(STOP, MIGRATE), steps(STOP_APP, MIGRATE)],
    ['two renamed steps in their order', 'a.yml',
      steps(STOP, MIGRATE), steps(STOP_APP, MIGRATE), steps(STOP, MIGRATE_ALL), steps(STOP_APP, MIGRATE_ALL)],
    ['the end of a paragraph whose last sentence goes, if the one before is reworded', 'a.md',
      'Go on Monday. Joe drives.¶¶Pack.', 'Go on Friday. Joe drives.¶¶Pack.', 'Go on Monday.¶¶Pack.',
      'Go on Friday.¶¶Pack.'],
    ['that end, if the one before is new', 'a.md',
      'Go on Monday. Joe drives.¶¶Pack.', 'Go on Monday. Be early. Joe drives.¶¶Pack.', 'Go on Monday.¶¶Pack.',
      'Go on Monday.¶Be early.¶¶Pack.'],
    ['that end, if the paragraph is rewrapped', 'a.md',
      `${LONG}¶Mind the step.¶¶Pack.`, `${LONG} Mind the step.¶¶Pack.`, `${LONG}¶¶Pack.`,
      `${LONG}¶¶Pack.`],
    ['an addition at the end, if a list gets headings', 'a.md',
      '# Shop¶¶- milk¶- bread¶- nails¶- cheese¶- glue', '# Shop¶¶- milk¶- bread¶- nails¶- cheese¶- glue¶- screws',
      '# Shop¶¶## Food¶¶- milk¶- bread¶- cheese¶¶## Tools¶¶- nails¶- glue',
      null],
  ] as const;
  for (const [name, path, base, one, other, right] of examples) {
    it(right === null ? `${name}, or lists a conflict` : name, () => {
      const wanted = lines(right ?? `${other}¶- screws`);
      for (const text of results(path, [base, one, other]))
        assert.equal(right === null ? (text ?? wanted) : text, wanted);
      const before = results(path, [base, one, other], MERGE_RULES.frontMatter);
      assert.ok(
        before.some((text) => text !== null && text !== wanted),
        'the mark 8 is right, too',
      );
    });
  }

  const records = (...ids: number[]): string =>
    JSON.stringify([1, ...ids, 9].map((id) => ({ id, text: `record ${id}` })));

  it('an element in the place of one that the other side has deleted', () => {
    const merged = results('a.json', [records(2), records(3), records()]);
    assert.deepEqual(merged, Array(2).fill(lines(records(3))));
  });

  it('an element once, if one side adds it and the other puts it in the place of an old one', () => {
    const merged = results('a.json', [records(2), records(3), records(2, 3)]);
    assert.deepEqual(merged, Array(2).fill(lines(records(3))));
  });

  it('one copy of untouched lines below a conflict', () => {
    const [list, body] = [
      '  - item¶  - another¶---',
      ['🙂', '🙃', '😉'].map((face) => face.repeat(30)).join('¶'),
    ];
    const merged = mergeFile(
      'a.md',
      lines(`---¶due:¶${list}¶${body}`),
      lines(`---¶${list}¶${body} x`),
      lines(`---¶status: doing¶owner: 3¶title: 日本¶---¶\ufeff---¶due:¶${list}¶${body}`),
    );
    assert.equal(merged.text.split('🙃'.repeat(30)).length - 1, 1, merged.text);
  });
});

describe('the check of places', () => {
  const misplaced = (texts: readonly string[], result: string, around = ''): boolean => {
    const [base, earlier, later, text] = [...texts, result].map(
      (each) => around + lines(each) + around.toUpperCase(),
    ) as [string, string, string, string];
    return isMisplaced(new LineComparison('a.md', { base, earlier, later }), text);
  };
  const filler = (chars: number): string =>
    Array.from({ length: chars / 16 }, (_, at) => `\nfiller ${at + 1e6}\n`).join('') + '\n';

  // prettier-ignore
  const examples = [
    ['a move that is lost',
      ['ant¶bee¶cow¶dog', 'bee¶ant¶cow¶dog', 'ant¶bee¶cow¶dog¶eel'],
      'bee¶ant¶cow¶dog¶eel', 'ant¶bee¶cow¶dog¶eel'],
    ['an addition away from both neighbours',
      ['ant¶bee¶cow¶dog', 'ant¶bee¶cow¶fox¶dog', 'eel¶ant¶bee¶cow¶dog'],
      'eel¶ant¶bee¶cow¶fox¶dog', 'eel¶ant¶fox¶bee¶cow¶dog'],
    ['two paragraphs that become one',
      ['ant¶¶bee¶cow', 'ant¶¶bee¶cow¶dog', 'eel¶ant¶¶bee¶cow'],
      'eel¶ant¶¶bee¶cow¶dog', 'eel¶ant¶bee¶cow¶dog'],
    ['a new sentence that its moved paragraph leaves behind',
      ['Ant.¶¶Bee.¶¶Cow.', 'Ant.¶¶New. Bee.¶¶Cow.', 'Ant.¶¶Cow.¶¶Bee.'],
      'Ant.¶¶Cow.¶¶New. Bee.', 'Ant.¶¶New.¶¶Cow.¶¶Bee.'],
    ['a new word that its moved sentence leaves behind',
      ['Ants dig. Bees fly. Cows eat.', 'Ants dig. Bees fly far. Cows eat.', 'Bees fly. Ants dig. Cows eat.'],
      'Bees fly far. Ants dig. Cows eat.', 'Bees fly. Ants dig. far. Cows eat.'],
    ['deleted words that come back',
      ['Ants dig. Big bees fly.', 'Ants dig.', 'New. Ants dig. Big bees fly.'],
      'New. Ants dig.', 'New. Ants dig. Big bees fly.'],
  ] as const;
  for (const [name, texts, right, wrong] of examples) {
    it(`finds ${name}, also in a long text`, () => {
      for (const around of ['', filler(2 * PLACES_CHARS_MAX)]) {
        const verdicts = [right, wrong].map((result) => misplaced(texts, result, around));
        assert.deepEqual(verdicts, [false, true], `with ${around.length} characters around it`);
      }
    });
  }

  it('leaves two additions in their place, if a merge has carried one of them off', () => {
    const [base, earlier, later, text] = [
      '- ant¶- bee¶- cow',
      '- ant¶- fox¶- bee¶- cow',
      '- ant¶- eel¶- bee¶- cow',
      '- ant¶- eel¶- bee¶- cow¶- fox',
    ].map(lines) as [string, string, string, string];
    const comparison = new LineComparison('a.md', { base, earlier, later }, MERGE_RULES.placed);
    assert.deepEqual(withPlacesChecked(comparison, { text, clashes: [] }), {
      text: lines('- ant¶- eel¶- fox¶- bee¶- cow'),
      clashes: [],
    });
  });

  it('ends at its limit of changed text', () => {
    const verdicts = [-1_024, 1_024].map((more) => {
      const added = filler(PLACES_CHARS_MAX + more);
      const texts = ['ant¶bee¶cow', 'bee¶ant¶cow', `ant¶bee¶cow¶${added}`];
      return misplaced(texts, texts[2]!);
    });
    assert.deepEqual(verdicts, [true, false]);
  });
});
