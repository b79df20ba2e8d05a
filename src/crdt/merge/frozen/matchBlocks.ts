/** Blocks under the marks 2 and 3: a similar block at another place counts as moved and edited. */
import {
  atLeast,
  blockLikeness,
  hasChildren,
  isSameSort,
  keyOf,
  sameHeadings,
  subtreeKeys,
} from '../blocks/likeness.js';
import type { Block, Blocks } from '../blocks/readBlocks.js';
import { Pairing } from '../common/pairing.js';

const MOVED_MIN = 0.6;

export function matchSimilarBlocks(base: Blocks, side: Blocks): Pairing<Block> {
  const pairs = new Pairing<Block>();
  const subtreeOf = subtreeKeys([...base, ...side]);
  const { edited, byWords } = blockLikeness();
  const moved = atLeast(MOVED_MIN, byWords);
  const pairChildren = (): void => {
    for (const parent of base.filter(hasChildren)) {
      const [children, others] = [parent.children, pairs.successors.get(parent)?.children ?? []];
      pairs.addEqual(children, others, subtreeOf);
      pairs.addEqual(children, others, keyOf);
      pairs.addEditedInPlace(children, others, edited);
      pairs.addSimilar(children, others, (a, b) => moved(a, b) || sameHeadings(a, b));
    }
  };
  pairs.add(base[0], side[0]);
  pairs.addUnique(base, side, keyOf);
  pairByChildren(pairs, base);
  pairChildren();
  const count = pairs.origins.size;
  // A repeated line that vanished here and appeared there is no sign of a move, but a subtree is.
  const [gone, come] = pairs.unpaired(base, side);
  pairs.addUnique(gone.filter(hasChildren), come.filter(hasChildren), subtreeOf);
  pairs.addSimilar(gone, come, (a, b) => (a.key === b.key ? 0 : moved(a, b)));
  if (pairs.origins.size > count) pairChildren();
  return pairs;
}

/** Recognises a renamed heading or item by its children. */
function pairByChildren(pairs: Pairing<Block>, base: Blocks): void {
  for (const block of base.toReversed()) {
    if (pairs.successors.has(block) || !hasChildren(block)) continue;
    const parents = block.children.flatMap((child) => pairs.successors.get(child)?.parent ?? []);
    for (const [parent, { length }] of Map.groupBy(parents, (parent) => parent)) {
      const isMost =
        2 * length > parents.length &&
        2 * length >= Math.min(block.children.length, parent.children.length);
      if (isMost && isSameSort(block, parent)) pairs.add(block, parent);
    }
  }
}
