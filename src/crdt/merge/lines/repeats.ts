/**
 * Keeps a merge of prose from repeating a sentence. If both sides put an old sentence into another
 * place, each side seems to have deleted it and typed a new one. That happens when both split its
 * paragraph, and when they had merged earlier additions in different orders.
 */
import { linesOf } from '../../diff/lines.js';
import {
  applyTextReplacements,
  mapVersions,
  type Clash,
  type TextMergeResult,
  type TextReplacement,
  type ThreeWay,
} from '../common/merged.js';
import {
  collapseWhitespace,
  isSentence,
  spaceAfter,
  splitIntoMergeUnits,
} from '../common/units.js';

interface PlacedUnit {
  readonly unit: string;
  readonly key: string;
  readonly start: number;
}

/**
 * Removes further copies of each sentence that all three versions have exactly once. A copy outside
 * of conflicts stays, so that the sentence doesn't depend on how somebody decides them.
 */
export function withoutRepeats(
  merged: TextMergeResult,
  texts: ThreeWay<string>,
  canRemove: (sentence: string) => boolean,
): TextMergeResult {
  const { text, clashes } = merged;
  const sentences = sentencesOf(text);
  const byKey = (units: readonly PlacedUnit[]) => Map.groupBy(units, ({ key }) => key);
  const copies = byKey(sentences);
  if (copies.size === sentences.length && clashes.length === 0) return merged;
  const versions = Object.values(mapVersions(texts, (each) => byKey(sentencesOf(each))));
  const inClash = new Uint8Array(text.length);
  for (const { range } of clashes) inClash.fill(1, ...range);
  const staying = new Map<string, PlacedUnit>();
  for (const [key, all] of copies) {
    if (versions.some((each) => each.get(key)?.length !== 1) || !canRemove(key)) continue;
    staying.set(key, all.find(({ start }) => inClash[start] === 0) ?? all[0]!);
  }
  const cuts = cutsOf(
    text,
    sentences.filter((each) => (staying.get(each.key) ?? each) !== each),
  );
  const moved = (at: number): number =>
    cuts.reduce((to, { range: [from, end] }) => to - Math.max(0, Math.min(at, end) - from), at);
  const isOutside = ({ key }: PlacedUnit): boolean => inClash[staying.get(key)?.start ?? -1] === 0;
  const left = clashes.flatMap((clash): Clash | [] => {
    const range = [moved(clash.range[0]), moved(clash.range[1])] as const;
    const repeated = sentencesOf(clash.lost).filter(isOutside);
    const lost = applyTextReplacements(clash.lost, cutsOf(clash.lost, repeated));
    return range[0] === range[1] && lost === '' ? [] : { ...clash, range, lost };
  });
  return { text: applyTextReplacements(text, cuts), clashes: left };
}

/** A sentence that ends a line leaves the line end behind, unless nothing else is on the line. */
function cutsOf(text: string, sentences: readonly PlacedUnit[]): readonly TextReplacement[] {
  const cuts: TextReplacement[] = [];
  for (const { unit, start } of sentences) {
    const from = cuts.at(-1)?.range[1] === start ? cuts.pop()!.range[0] : start;
    const [end, space] = [start + unit.length, spaceAfter(unit)];
    const endsLine = space.includes('\n') && text[from - 1] === ' ';
    cuts.push({ range: endsLine ? [from - 1, end - space.length] : [from, end], by: '' });
  }
  return cuts;
}

function sentencesOf(text: string): readonly PlacedUnit[] {
  let end = 0;
  return splitIntoMergeUnits([...linesOf(text)], true).flatMap((unit) => {
    end += unit.length;
    return isSentence(unit)
      ? { unit, key: collapseWhitespace(unit), start: end - unit.length }
      : [];
  });
}
