/**
 * A heading that a side adds or removes gives the blocks below it another parent, although nobody has
 * moved them. The other side's additions would stay with the old parent, away from their neighbours.
 * So this change is first made in all three versions, and only the other changes are left to merge.
 */
import {
  applyTextReplacements,
  mapVersions,
  MERGE_SIDES,
  otherSide,
  type MergeSide,
  type TextReplacement,
  type ThreeWay,
} from '../common/merged.js';
import { Pairing } from '../common/pairing.js';
import type { LineComparison } from '../outline/comparison.js';
import { headingPatternOf } from '../outline/syntax.js';
import { blockLikeness, keyOf } from './likeness.js';
import { readBlocks, UNDERLINE, type Block, type Blocks } from './readBlocks.js';

type HeadingTest = (heading: Block, side: MergeSide) => boolean;

/** In one version, a block that all versions have, and the headings since the previous such block. */
interface Stretch {
  readonly block: Block;
  /** Each with the block below it. */
  readonly headings: readonly (readonly [heading: Block, below: Block])[];
}

/** Null if no side has added or removed a heading in the middle of a text that both have kept. */
export function withHeadingsShared({
  path,
  texts,
  changes,
}: LineComparison): ThreeWay<string> | null {
  const pattern = headingPatternOf(path);
  const changed = MERGE_SIDES.flatMap((side) => [
    changes[side].addedLines,
    changes[side].removedLines,
  ]);
  if (!changed.flat().some((line) => pattern.test(line) || UNDERLINE.test(line))) return null;
  const versions = mapVersions(texts, (text) => readBlocks(path, text));
  const pairs = {
    earlier: pairInTextOrder(versions.base, versions.earlier),
    later: pairInTextOrder(versions.base, versions.later),
  };
  const keys = mapVersions(versions, (blocks) => new Set(blocks.map(keyOf)));
  // Otherwise it was moved or edited, or nothing says which of several equal headings is meant.
  const isAddedOrRemoved: HeadingTest = (heading, side) =>
    keys.base.has(heading.key) !== keys[side].has(heading.key) &&
    !pairs[side].origins.has(heading) &&
    !pairs[side].successors.has(heading);
  const all = stretchesOf(versions, pairs).flatMap(
    (each) => replacementsIn(each, isAddedOrRemoved) ?? [],
  );
  if (all.length === 0) return null;
  return mapVersions(texts, (text, version) =>
    applyTextReplacements(
      text,
      all.flatMap((each) => each[version] ?? []),
    ),
  );
}

/** Unlike `matchBlocks`, pays no attention to parents. */
function pairInTextOrder(base: Blocks, side: Blocks): Pairing<Block> {
  const pairs = new Pairing<Block>();
  pairs.add(base[0], side[0]);
  pairs.addUnique(base, side, keyOf);
  pairs.addEditedInPlace(base, side, blockLikeness().edited);
  return pairs;
}

/** Leaves out a block that follows another one on a side than in the base, because it was moved. */
function stretchesOf(
  versions: ThreeWay<Blocks>,
  pairs: Readonly<Record<MergeSide, Pairing<Block>>>,
): readonly ThreeWay<Stretch>[] {
  const common = versions.base.flatMap((base): ThreeWay<Block>[] => {
    const [earlier, later] = MERGE_SIDES.map((side) => pairs[side].successors.get(base));
    return earlier && later ? [{ base, earlier, later }] : [];
  });
  const found = mapVersions(versions, (blocks, version) => {
    const numbers = new Map(common.map((each, number) => [each[version], number]));
    const stretches = new Map<number, Stretch>();
    let [previous, headings] = [-1, [] as Stretch['headings'][number][]];
    for (const [at, block] of blocks.entries()) {
      const number = numbers.get(block);
      if (number === undefined) {
        if (block.kind === 'heading') headings.push([block, blocks[at + 1]!]);
        continue;
      }
      if (number === previous + 1) stretches.set(number, { block, headings });
      [previous, headings] = [number, []];
    }
    return stretches;
  });
  return [...found.base].flatMap(([number, base]) => {
    const [earlier, later] = [found.earlier.get(number), found.later.get(number)];
    return earlier && later ? { base, earlier, later } : [];
  });
}

/** Null unless one side has added or removed the block's heading, and the other has left that place. */
function replacementsIn(
  stretch: ThreeWay<Stretch>,
  isAddedOrRemoved: HeadingTest,
): Partial<ThreeWay<TextReplacement>> | null {
  const { base } = stretch;
  const isText = ({ block: { kind, parent } }: Stretch): boolean =>
    kind !== 'heading' && (parent?.kind === 'root' || parent?.kind === 'heading');
  if (!Object.values(stretch).every(isText)) return null;
  const textsOf = ({ headings }: Stretch): string => headings.map(([{ text }]) => text).join('');
  const side = MERGE_SIDES.find((each) => textsOf(stretch[each]) !== textsOf(base));
  if (side === undefined) return null;
  const [own, other] = [stretch[side], stretch[otherSide(side)]];
  const [heading, below] = own.headings.at(-1) ?? base.headings[0]!;
  if (textsOf(other) !== textsOf(base) || !isAddedOrRemoved(heading, side)) return null;
  const add = ({ block: { start, gap } }: Stretch): TextReplacement => ({
    range: [start - gap.length, start],
    by: (heading.gap || gap) + heading.text + below.gap,
  });
  const remove = ({ headings: [first] }: Stretch): TextReplacement => ({
    range: [first![0].start, first![1].start],
    by: '',
  });
  const isRemoved = base.headings.length === 1 && own.headings.length === 0;
  if (!isRemoved && base.headings.length > 0) return null;
  const change = isRemoved ? remove : add;
  return { base: change(base), [otherSide(side)]: change(other) };
}
