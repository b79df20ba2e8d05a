/** Says how much two blocks resemble each other. */
import { internKey, memoize } from '../../../core/collections.js';
import type { Likeness } from '../common/pairing.js';
import { countShared, wordsOf } from '../common/units.js';
import { contentOf, type Block } from './readBlocks.js';

/** From this similarity on, a block counts as an edit of the one that was at its place. */
const EDITED_MIN = 0.5;
/** Only the beginnings of long blocks are compared. */
const COMPARED_CHARS = 2_000;
/** Shorter blocks are also compared by their letters, because a word may be all that they have. */
const SHORT_CHARS = 60;

/** `byWords` is the share of common words. `edited` also accepts extensions and other spellings. */
export function blockLikeness(): Record<'byWords' | 'edited', Likeness<Block>> {
  const words = memoize(Infinity, ({ key }: Block) => wordsOf(key.slice(0, COMPARED_CHARS)));
  const byWords: Likeness<Block> = (a, b) => overlap(words(a), words(b));
  const edited = atLeast(EDITED_MIN, (a, b) =>
    Math.max(byWords(a, b), extension(words(a), words(b)), letterOverlap(a, b)),
  );
  return { byWords, edited };
}

export function keyOf({ key }: Block): string {
  return key;
}

export function hasChildren({ children }: Block): boolean {
  return children.length > 0;
}

/** Returns keys that are equal for blocks with equal contents and equal descendants. */
export function subtreeKeys(blocks: readonly Block[]): (block: Block) => string {
  const numbers = new Map<string, number>();
  const keys = new Map<Block, string>();
  for (const block of blocks.toReversed()) {
    const children = block.children.map((child) => keys.get(child));
    keys.set(block, String(internKey(`${children.join()} ${contentOf(block)}`, numbers)));
  }
  return (block) => keys.get(block)!;
}

/** A paragraph can become a list item, but other blocks keep their kind. */
export function isSameSort(one: Block, other: Block): boolean {
  const isText = ({ kind }: Block): boolean => kind === 'paragraph' || kind === 'item';
  return one.kind === other.kind || (isText(one) && isText(other));
}

export function atLeast(least: number, likeness: Likeness<Block>): Likeness<Block> {
  return (one, other) => {
    const like = isSameSort(one, other) ? likeness(one, other) : 0;
    return like >= least ? like : 0;
  };
}

function overlap(one: readonly string[], other: readonly string[]): number {
  return one.length === 0 ? 0 : (2 * countShared(one, other)) / (one.length + other.length);
}

/** Counts a block as edited if words were only added, or only removed. */
function extension(one: readonly string[], other: readonly string[]): number {
  const shared = countShared(one, other);
  return shared > 0 && shared === Math.min(one.length, other.length) ? EDITED_MIN : 0;
}

function letterOverlap(one: Block, other: Block): number {
  if (Math.max(one.key.length, other.key.length) > SHORT_CHARS) return 0;
  const lettersOf = ({ key }: Block): readonly string[] => {
    const padded = ` ${key.replace(/^#/, '').replace(/[A-Z]/g, (letter) => letter.toLowerCase())} `;
    return Array.from({ length: padded.length - 1 }, (_, at) => padded.slice(at, at + 2));
  };
  return overlap(lettersOf(one), lettersOf(other));
}

export function sameHeadings(one: Block, other: Block): number {
  if (one.kind !== 'table' || other.kind !== 'table') return 0;
  const headingsOf = ({ text }: Block) => wordsOf(text.slice(0, text.indexOf('\n')));
  return extension(headingsOf(one), headingsOf(other));
}
