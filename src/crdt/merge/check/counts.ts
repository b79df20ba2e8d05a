/**
 * Checks that each word and line appears as often as the changes of the two sides imply: the count
 * in the base, plus both changes. Only a change that both sides made may count once.
 */
import { groupBy, internKey } from '../../../core/collections.js';
import { linesOf } from '../../diff/lines.js';
import { mapVersions, MERGE_SIDES, type Clash } from '../common/merged.js';
import { countShared, wordsOf } from '../common/units.js';
import type { LineChanges, LineComparison } from '../outline/comparison.js';
import { withoutCommonEnds } from '../outline/diffOutlines.js';
import type { Outline } from '../outline/outline.js';
import { hasWords, wordingOf } from '../outline/syntax.js';
import { faultOf, type MergeFault } from './fault.js';

class Tally extends Map<string, number> {
  of(key: string): number {
    return this.get(key) ?? 0;
  }

  add(keys: Iterable<string>, by = 1): this {
    for (const key of keys) this.set(key, this.of(key) + by);
    return this;
  }
}

/** Words can be counted also where cells, values or sentences of one line were merged. */
export function miscountedWords(
  { versions, changes }: LineComparison,
  result: Outline,
  clashes: readonly Clash[],
): MergeFault | null {
  const [before, after] = [versions.base.lines, result.lines];
  const { aStart, aEnd, bEnd } = withoutCommonEnds(before, after);
  const lines = new Tally().add(after.slice(aStart, bEnd)).add(before.slice(aStart, aEnd), -1);
  for (const side of MERGE_SIDES)
    lines.add(changes[side].addedLines, -1).add(changes[side].removedLines);
  const surplus = new Tally();
  lines.forEach((count, line) => {
    if (count !== 0) surplus.add(wordsOf(wordingOf(line)), count);
  });
  const odd = [...surplus.keys()].filter((word) => surplus.of(word) !== 0);
  if (odd.length === 0) return null;
  const wordsIn = (texts: readonly string[]): Tally =>
    texts.reduce(
      (tally, text) => tally.add(wordsOf(text).filter((word) => surplus.of(word) !== 0)),
      new Tally(),
    );
  const added = MERGE_SIDES.map((side) => wordsIn(changes[side].addedLines));
  const removed = MERGE_SIDES.map((side) => wordsIn(changes[side].removedLines));
  const lost = wordsIn(clashes.map((clash) => clash.lost));
  const kept = wordsIn(clashes.map(({ range }) => result.text.slice(...range)));
  const wrong = odd.filter((word) => {
    const [sides, listed] = surplus.of(word) < 0 ? [added, lost] : [removed, kept];
    const byBoth = Math.min(...sides.map((side) => side.of(word)));
    return Math.abs(surplus.of(word)) > byBoth + listed.of(word);
  });
  return faultOf(wrong, wordsOf);
}

/**
 * A line that both sides inserted may count once only in equal entries. A line that all versions
 * have once must not appear twice.
 */
export function miscountedLines(
  { versions, changes }: LineComparison,
  result: Outline,
  clashes: readonly Clash[],
): MergeFault | null {
  const [one, other] = MERGE_SIDES.map((side) =>
    groupBy(changes[side].added.keys(), (at) => wordingOf(versions[side].lines[at]!)),
  );
  const linesIn = (texts: readonly string[]): Tally =>
    new Tally().add(texts.flatMap((text) => Array.from(linesOf(text), wordingOf)));
  const lost = linesIn(clashes.map((clash) => clash.lost));
  const kept = linesIn(clashes.map(({ range }) => result.text.slice(...range)));
  const shared = [...one!.keys()].filter((wording) => wording !== '' && other!.has(wording));
  if (shared.length === 0) return null;
  const numbers = new Map<string, number>();
  const [entries, otherEntries] = MERGE_SIDES.map((side) =>
    entriesOfInsertions(changes[side], numbers),
  );
  const wrong = shared.filter((wording) => {
    const line = versions.earlier.lines[one!.get(wording)![0]!]!;
    const { base, earlier, later } = mapVersions(versions, (version) => version.count(line));
    if (base === 1 && earlier === 1 && later === 1)
      return hasWords(line) && result.count(line) - kept.of(wording) > 1;
    const own = one!.get(wording)!.map((at) => entries!.get(at) ?? '');
    const others = other!.get(wording)!.map((at) => otherEntries!.get(at) ?? '');
    if (own.includes('') || others.includes('')) return false;
    return (
      result.count(line) + lost.of(wording) < earlier + later - base - countShared(own, others)
    );
  });
  return faultOf(wrong, (line) => [wordingOf(line)]);
}

/** Names each inserted line by itself and its inserted ancestors. Leaves out edited lines. */
function entriesOfInsertions(
  { added, side }: LineChanges,
  numbers: Map<string, number>,
): ReadonlyMap<number, string> {
  const names = new Map<number, string>();
  for (const [at, { aStart, aEnd }] of added) {
    const path = `${names.get(side.parentOf(at)) ?? ''} ${wordingOf(side.lines[at]!)}`;
    if (aStart === aEnd) names.set(at, String(internKey(path, numbers)));
  }
  return names;
}
