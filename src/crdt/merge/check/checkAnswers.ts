/**
 * Checks that each answer to a conflict leaves alone the words that nobody changed. A short line is a
 * unit of its own, so the two sides of a conflict may begin at different words of a rewrapped sentence.
 * This is part of `MERGE_RULES.answers`, so a change here needs a new mark.
 */
import { Counts } from '../../../core/counts.js';
import { diffStringLists } from '../../diff/myers.js';
import {
  applyTextReplacements,
  MERGE_SIDES,
  otherSide,
  type MergeSide,
  type TextMergeResult,
} from '../common/merged.js';
import { wordsOf } from '../common/units.js';
import type { LineComparison } from '../outline/comparison.js';

/** An answer must have the words of the chosen side, except those that the other side has edited. */
export function hasGarbledAnswer(comparison: LineComparison, merged: TextMergeResult): boolean {
  return MERGE_SIDES.some((side) => {
    const { removed, added } = editedWords(comparison, otherSide(side));
    const gains = new Counts()
      .addAll(wordsOf(answerFor(side, merged)))
      .addAll(wordsOf(comparison.texts[side]), -1);
    return [...gains].some(([word, gain]) => gain > added.of(word) || -gain > removed.of(word));
  });
}

function editedWords(
  comparison: LineComparison,
  side: MergeSide,
): Record<'removed' | 'added', Counts> {
  const [removed, added] = [new Counts(), new Counts()];
  for (const region of comparison.regions) {
    const texts = comparison.textsIn(region);
    const [before, after] = [wordsOf(texts.base), wordsOf(texts[side])];
    for (const { aStart, aEnd, bStart, bEnd } of diffStringLists(before, after)) {
      removed.addAll(before.slice(aStart, aEnd));
      added.addAll(after.slice(bStart, bEnd));
    }
  }
  return { removed, added };
}

/** The merged text with one side's version of each conflict. */
function answerFor(side: MergeSide, { text, clashes }: TextMergeResult): string {
  const choices = clashes.map(({ range, lost, keptOnly, keptSide = 'later' }) => ({
    range,
    by: side === keptSide ? (keptOnly ?? text.slice(...range)) : lost,
  }));
  return applyTextReplacements(text, choices);
}
