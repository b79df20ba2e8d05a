/**
 * Numbers the lines of two versions, so that equal numbers mean the same line of the same entry.
 * A repeated line such as `London` or `</item>` is known by its anchor: the nearest line of its
 * entry that each version has exactly once.
 */
import { internKey } from '../../../core/collections.js';
import { BODY_RANK, type Outline } from './outline.js';
import { hasWords, isBlank } from './syntax.js';

export const NO_ANCHOR = -1;

export interface LineIdentities {
  /** Equal for equal lines. */
  readonly texts: Int32Array;
  /** The text number of each line's anchor. An anchor has its own. */
  readonly anchors: Int32Array;
  /** Equal for equal lines with equal anchors. */
  readonly ids: Int32Array;
}

export type IdentityPair = readonly [base: LineIdentities, side: LineIdentities];

/** A line that no version repeats, with the repeated lines around it. */
interface Stretch {
  readonly text: number;
  readonly start: number;
  /** True if it is in one entry with the stretch above. */
  readonly continues: boolean;
}

export function identifyLines(base: Outline, side: Outline): IdentityPair {
  const numbers = new Map<string, number>();
  const texts = [base, side].map(({ lines }) =>
    Int32Array.from(lines, (line) => internKey(line, numbers)),
  );
  const [inBase, inSide] = texts.map((all) => {
    const counts = new Int32Array(numbers.size);
    for (const text of all) counts[text]! += 1;
    return counts;
  }) as [Int32Array, Int32Array];
  const isShared = (text: number): boolean => inBase[text] === inSide[text];
  const stretches = [base, side].map((outline, at) =>
    stretchesOf(outline, texts[at]!, (text) => inBase[text]! < 2 && inSide[text]! < 2),
  );
  // Below a deleted or a new line of its entry, a line may be in both versions by chance.
  const [timesInner, isDoubtful] = [new Uint8Array(numbers.size), new Uint8Array(numbers.size)];
  for (const all of stretches) {
    all.forEach(({ text, continues }, at) => {
      if (continues) timesInner[text]! += 1;
      if (continues && !isShared(all[at - 1]!.text)) isDoubtful[text] = 1;
    });
  }
  const isAnchor = (text: number): boolean =>
    isShared(text) && !(isDoubtful[text] === 1 && timesInner[text] === 2);
  const pairs = new Map<number, number>();
  const identify = (own: Int32Array, all: readonly Stretch[]): LineIdentities => {
    const anchors = new Int32Array(own.length).fill(NO_ANCHOR);
    all.forEach(({ text, start, continues }, at) => {
      const inherited = continues ? anchors[start - 1]! : NO_ANCHOR;
      anchors.fill(isAnchor(text) ? text : inherited, start, all[at + 1]?.start);
    });
    const ids = own.map((text, at) => {
      const anchor = anchors[at]!;
      return anchor === text || anchor === NO_ANCHOR
        ? text
        : numbers.size + internKey(anchor * numbers.size + text, pairs);
    });
    return { texts: own, anchors, ids };
  };
  return [identify(texts[0]!, stretches[0]!), identify(texts[1]!, stretches[1]!)];
}

/** Cuts a text between each two distinct lines, where that cuts through the least structure. */
function stretchesOf(
  outline: Outline,
  texts: Int32Array,
  isDistinct: (text: number) => boolean,
): readonly Stretch[] {
  const stretches: Stretch[] = [];
  let above = -1;
  texts.forEach((text, at) => {
    if (!isDistinct(text) || !hasWords(outline.lines[at]!)) return;
    const start = outline.cheapestCut(above + 1, at);

    const last = stretches.at(-1);
    const deeper =
      last === undefined ? -1 : outline.costOfCut(start) - outline.costOfCut(last.start);
    const isHead = (): boolean =>
      outline.rankOf(start) < BODY_RANK || (deeper <= 1 && outline.parentOf(start + 1) === start);
    const isInside =
      deeper > 0 || (deeper === 0 && last!.continues && !isBlank(outline.lines[start - 1]));
    stretches.push({ text, start, continues: isInside && !isHead() });
    above = at;
  });
  return stretches;
}
