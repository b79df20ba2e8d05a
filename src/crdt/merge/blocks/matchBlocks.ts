/**
 * Finds the blocks of the base in one side's version, if they were moved or were edited in place. A
 * similar block at another place is another block. Notes repeat lines such as `- done`, so equal
 * words identify a block only among its siblings, unless they occur once in the whole text.
 */
import { internKey } from '../../../core/collections.js';
import { Pairing, type Likeness } from '../common/pairing.js';
import { isNamedByHead } from '../lines/entries.js';
import { identifyLines, NO_ANCHOR } from '../outline/identifyLines.js';
import { Outline } from '../outline/outline.js';
import type { LineSyntax } from '../outline/syntax.js';
import {
  blockLikeness,
  hasChildren,
  isSameSort,
  keyOf,
  sameHeadings,
  subtreeKeys,
} from './likeness.js';
import type { Block, Blocks } from './readBlocks.js';

export function matchBlocks(base: Blocks, side: Blocks, syntax: LineSyntax): Pairing<Block> {
  const [pairs, unique] = [new Pairing<Block>(), new Pairing<Block>()];
  const subtreeOf = subtreeKeys([...base, ...side]);
  const { edited } = blockLikeness();
  unique.add(base[0], side[0]);
  const anchors = anchorsOf(base, side, syntax);
  const isAnchored = (block: Block): boolean => anchors.get(block) !== NO_ANCHOR;
  const isInOneEntry = (a: Block, b: Block): boolean =>
    isAnchored(a) && anchors.get(a) === anchors.get(b);
  const inEntry = (block: Block): string => `${anchors.get(block) ?? ''} ${block.key}`;
  // The lines of an address or the like are siblings of those of all other addresses.
  const nameOf = (block: Block): string =>
    block.kind === 'paragraph' ? inEntry(block) : ` ${block.key}`;
  const [inBase, inSide] = [base, side].map((blocks) =>
    [...Map.groupBy(blocks, keyOf).values()].filter(({ length }) => length === 1).flat(),
  );
  unique.addUnique(inBase!, inSide!, nameOf);
  const isFree = (block: Block): boolean =>
    !unique.successors.has(block) && !unique.origins.has(block);
  const known = new Set(base.map(keyOf));
  const isNewLeaf = (block: Block): boolean => !known.has(block.key) && !hasChildren(block);
  const renamed: Likeness<Block> = (a, b) => {
    const kept = a.children.filter((child) => unique.successors.get(child)?.parent === b).length;
    const isMost = kept > 0 && 2 * kept >= Math.min(a.children.length, b.children.length);
    return Number(isMost && isSameSort(a, b));
  };
  const ifFree =
    (likeness: Likeness<Block>): Likeness<Block> =>
    (a, b) =>
      isFree(a) && isFree(b) ? likeness(a, b) : 0;
  pairs.add(base[0], side[0]);
  for (const parent of base.filter(hasChildren)) {
    const successor = pairs.successors.get(parent);
    // A line that was replaced, or deleted with its entry, hasn't moved into a new entry that has it too.
    const mayHaveLeft = successor?.children.some(isNewLeaf) === false;
    for (const child of parent.children) {
      const same = unique.successors.get(child);
      if (same && (mayHaveLeft || same.parent === successor || !isFree(same.parent!)))
        pairs.add(child, same);
    }
    const [children, others] = [parent.children, successor?.children ?? []];
    pairs.addEqual(children.filter(isWhole), others.filter(isWhole), subtreeOf);
    pairs.addEqual(children.filter(isAnchored), others.filter(isAnchored), inEntry);
    pairs.addUnique(children.filter(isWhole), others.filter(isWhole), keyOf);
    pairs.addEditedInPlace(
      children,
      others,
      ifFree((a, b) => renamed(a, b) + edited(a, b) * (isInOneEntry(a, b) ? 2 : 1)),
    );
    pairs.addSimilar(children, others, ifFree(sameHeadings));
  }
  return pairs;
}

/** False for a paragraph that may be one of several in an entry. */
function isWhole(block: Block): boolean {
  return block.kind !== 'paragraph' || hasChildren(block);
}

/** For each block whose first line is no anchor itself, the anchor of its entry. */
function anchorsOf(base: Blocks, side: Blocks, syntax: LineSyntax): ReadonlyMap<Block, number> {
  const outlines = [base, side].map(
    (blocks) =>
      new Outline(
        blocks
          .slice(1)
          .map(({ gap, text }) => gap + text)
          .join(''),
        syntax,
      ),
  );
  const found = new Map<Block, number>();
  identifyLines(outlines[0]!, outlines[1]!).forEach(({ texts, anchors }, version) => {
    let [at, start] = [0, 0];
    for (const block of [base, side][version]!.slice(1)) {
      while (start < block.start) start += outlines[version]!.lines[at++]!.length;
      if (anchors[at] !== texts[at]) found.set(block, anchors[at]!);
    }
  });
  return found;
}

/**
 * Returns keys that are equal for new blocks which may become one: equal headings, and equal whole
 * items and paragraphs. What follows a new paragraph may belong to it, and must be equal too.
 */
export function keysOfAdditions(added: readonly Block[], base: Outline): (block: Block) => string {
  const subtreeOf = subtreeKeys(added);
  const runs: Block[][] = [];
  for (const block of added) {
    const [first, last] = [runs.at(-1)?.[0], runs.at(-1)?.at(-1)];
    const isBelow =
      last !== undefined && last.start + last.text.length + block.gap.length === block.start;
    if (isBelow && first!.kind === 'paragraph' && block.kind !== 'heading')
      runs.at(-1)!.push(block);
    else runs.push([block]);
  }
  const [numbers, keys] = [new Map<string, number>(), new Map<Block, string>()];
  for (const run of runs) {
    const { kind, text, children } = run[0]!;
    const isNamed =
      kind === 'heading' &&
      isNamedByHead(text + children.map((child) => child.text).join(''), base);
    const whole = isNamed ? '' : internKey(run.map(subtreeOf).join(), numbers);
    for (const block of run) keys.set(block, `${whole} ${block.key}`);
  }
  return (block) => keys.get(block)!;
}

/**
 * Pairs the blocks that a side has replaced by quite different ones, so that an edit by the other
 * side clashes with that. `canPair` refuses parents, whose new children would get a stranger.
 */
export function pairReplacedBlocks(
  pairs: Pairing<Block>,
  base: Blocks,
  canPair: (block: Block) => boolean,
): void {
  for (const block of base.filter(hasChildren)) {
    const others = pairs.successors.get(block)?.children ?? [];
    pairs.addEditedInPlace(block.children, others, (a, b) =>
      Number(a.kind === b.kind && canPair(a)),
    );
  }
}
