/** The diffs of a commit and of `wn diff`, where so much has changed that they take their short ways. */
import assert from 'node:assert/strict';
import { diffToTextRuns, unifiedDiffHunks } from '../../../src/crdt/diff/diff.js';
import { quickSequenceEdits, sequenceEdits } from '../../../src/crdt/diff/lines.js';
import { newDiffBudget, type DiffEdit } from '../../../src/crdt/diff/myers.js';
import {
  changedLineRuns,
  haveSameWording,
  savedTextRuns,
} from '../../../src/crdt/diff/savedText.js';
import { applyRuns } from '../../../src/crdt/text/buffer.js';
import type { TextRun } from '../../../src/crdt/text/op.js';
import { Seeded } from '../../sim/random.js';
import { FORMATTERS, program } from '../../support/formatters.js';
import { SEED } from '../../support/seed.js';

/** All that the runs delete or insert. */
function typedBy(before: string, runs: readonly TextRun[]): string {
  const points = [...before];
  let grown = 0;
  const pieces = runs.map(([pos, what]) => {
    const piece =
      typeof what === 'string' ? what : points.slice(pos - grown, pos - grown + what).join('');
    grown += typeof what === 'string' ? [...what].length : -what;
    return piece;
  });
  return pieces.join('');
}

describe('the diff of a commit', () => {
  it('is the diff that merges use, for an edit by hand', () => {
    const before = program(20);
    for (const after of [
      before.replace('price(item, 3)', 'cost(item, 30, "net")'),
      before
        .replace('  step7(', '  // Adds the seventh part.\n  step7(')
        .replace('total2 ', 'sum '),
      before.replace('    for (const', '\tfor (let'),
      '',
    ])
      assert.deepEqual(savedTextRuns(before, after), diffToTextRuns(before, after));
  });

  for (const [name, format] of Object.entries(FORMATTERS)) {
    it(`types no word again after a formatter ${name}, in 200 lines or 20,000`, () => {
      for (const before of [program(20), program(2_000)]) {
        const after = format(before);
        const runs = savedTextRuns(before, after);
        assert.equal(applyRuns(before, runs), after);
        assert.equal(/\w+/.exec(typedBy(before, runs))?.[0], undefined);
        assert.ok(haveSameWording(before, after));
      }
    });
  }

  it('finds the few edits by hand in a reformatted text', () => {
    const before = program(200);
    const edited = before.replace('  step9(', '  // Q\n  step9(').replace('step150(', 'step150Z(');
    const after = FORMATTERS['doubles the indentation'](edited);
    const runs = savedTextRuns(before, after);
    assert.equal(applyRuns(before, runs), after);
    assert.equal(typedBy(before, runs).replace(/\s/g, ''), '//QZ');
    assert.ok(!haveSameWording(before, after));
  });

  it('leads to the new text without splitting a grapheme, whatever has changed', () => {
    const random = new Seeded(SEED);
    const tokens = [
      'a',
      'word',
      '7',
      ' ',
      '  ',
      '\t',
      '\n',
      '\n',
      '\r\n',
      '}',
      ';',
      '#',
      '漢',
      '🙂',
      '👍',
      '🏽',
      '\u0301',
      '\ufe0f\u20e3',
    ];
    const token = (): string => tokens[random.int(0, tokens.length - 1)]!;
    const segmenter = new Intl.Segmenter('en', { granularity: 'grapheme' });
    for (let round = 0; round < 60; round++) {
      const parts = Array.from({ length: random.int(1, 1_200) }, token);
      const chance = random.int(1, 10) / 20;
      const before = parts.join('');
      const after = parts.map((part) => (random.chance(chance) ? token() : part)).join('');
      let at = 0;
      const ends = Array.from(
        segmenter.segment(after),
        ({ segment }) => (at += [...segment].length),
      );
      const boundaries = new Set([0, ...ends]);
      for (const runs of [savedTextRuns(before, after), changedLineRuns(before, after)]) {
        assert.equal(applyRuns(before, runs), after);
        for (const [pos, what] of runs) {
          const end = typeof what === 'string' ? pos + [...what].length : pos;
          assert.ok(boundaries.has(pos) && boundaries.has(end), `round ${round}, at ${pos}`);
        }
      }
    }
  });

  it('types no unchanged line again in an import', () => {
    const before = program(20);
    const after = before.replace('step7(', 'step7Q(').replace('step15(', 'step15Z(');
    assert.equal(typedBy(before, changedLineRuns(before, after)), 'QZ');
  });
});

describe('the diff for a reader', () => {
  const sizeOf = (edits: readonly DiffEdit[]): number =>
    edits.reduce((sum, edit) => sum + edit.aEnd - edit.aStart + edit.bEnd - edit.bStart, 0);

  it('is right, and as short as the diff that merges use', () => {
    const random = new Seeded(SEED);
    for (let round = 0; round < 200; round++) {
      const kinds = random.int(2, 400);
      const list = (least: number): Int32Array =>
        Int32Array.from({ length: random.int(0, 200) }, () => least + random.int(0, kinds));
      const [a, b] = [list(0), list(random.int(0, kinds))];
      const edits = quickSequenceEdits(a, b);
      const result = [...a];
      for (const { aStart, aEnd, bStart, bEnd } of edits.toReversed())
        result.splice(aStart, aEnd - aStart, ...b.subarray(bStart, bEnd));
      assert.deepEqual(result, [...b]);
      assert.equal(sizeOf(edits), sizeOf(sequenceEdits(a, b)));
    }
  });

  it('searches no longer than the text is, if only one side has the changed lines', () => {
    for (const length of [400, 4_000, 40_000]) {
      const a = Int32Array.from({ length }, (_, line) => line);
      const b = a.map((line) => (line % 10 === 0 ? line : -line));
      const effort = newDiffBudget();
      assert.equal(quickSequenceEdits(a, b, effort).length, length / 10);
      assert.ok(newDiffBudget().stepsLeft - effort.stepsLeft <= length);
    }
  });

  it('keeps the lines that a formatter has left alone out of the changes', () => {
    const before = program(300);
    const after = FORMATTERS['indents with tabs'](before);
    const lines = unifiedDiffHunks(before, after).flatMap((hunk) => hunk.lines);
    const without = (mark: string): string =>
      lines.flatMap((line) => (line.startsWith(mark) ? [] : `${line.slice(1)}\n`)).join('');
    assert.deepEqual([without('+'), without('-')], [before, after]);
    assert.ok(!lines.includes('-') && !lines.includes('+'));
  });
});
