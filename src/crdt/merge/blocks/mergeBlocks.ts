/**
 * Merges three trees of blocks into one: decides which blocks stay, under which parent, and in
 * which order. `writeBlocks.ts` merges their texts.
 */
import { internKey } from '../../../core/collections.js';
import {
  isDeletedByOneSide,
  latestVersionOf,
  mapVersions,
  otherSide,
  winningSide,
  type ThreeWay,
} from '../common/merged.js';
import { mergeOrder } from '../common/mergeOrder.js';
import type { Pairing } from '../common/pairing.js';
import { pairReplacedBlocks } from './matchBlocks.js';
import { blocksAbove, contentOf, type Block, type Blocks } from './readBlocks.js';

/** One block in its three versions. Undefined in a version that lacks it. */
export interface MergedBlock {
  base: Block | undefined;
  earlier: Block | undefined;
  later: Block | undefined;
  children: readonly MergedBlock[];
}

export interface AlignedBlocks {
  readonly versions: ThreeWay<Blocks>;
  readonly mergedOf: (block: Block) => MergedBlock;
}

export interface BlockTree extends AlignedBlocks {
  readonly root: MergedBlock;
}

export interface BlockMatcher {
  readonly matchBlocks: (base: Blocks, side: Blocks) => Pairing<Block>;
  /** Blocks that the two sides added at one place become one if their keys are equal. */
  readonly keysOfAdditions: (added: readonly Block[]) => (block: Block) => string;
}

export function alignBlocks(
  versions: ThreeWay<Blocks>,
  { matchBlocks, keysOfAdditions }: BlockMatcher,
): AlignedBlocks {
  const pairs = {
    earlier: matchBlocks(versions.base, versions.earlier),
    later: matchBlocks(versions.base, versions.later),
  };
  // The earlier side comes again, once the later side's rewritten children no longer count as new.
  for (const side of ['earlier', 'later', 'earlier'] as const) {
    pairReplacedBlocks(
      pairs[side],
      versions.base,
      (block) => !hasNewChild(block, pairs[otherSide(side)]),
    );
  }
  const all = new Map<Block, MergedBlock>();
  const add = (base?: Block, earlier?: Block, later?: Block): void => {
    const merged = { base, earlier, later, children: [] };
    for (const block of [base, earlier, later]) if (block !== undefined) all.set(block, merged);
  };
  for (const base of versions.base) {
    add(base, pairs.earlier.successors.get(base), pairs.later.successors.get(base));
  }
  const added = versions.earlier.filter((block) => !all.has(block));
  const addedLater = versions.later.filter((block) => !all.has(block));
  const keyOf = keysOfAdditions([...added, ...addedLater]);
  for (const block of added) add(undefined, block);
  // A block that both sides added under one parent appears once. A repeated paragraph such as
  // `Note:` is the same only below the same block.
  const numbers = new Map<MergedBlock | undefined, number>();
  const above = new Map([...blocksAbove(versions.earlier), ...blocksAbove(versions.later)]);
  const placeOf = (block: Block): string => {
    const anchor = block.kind === 'paragraph' ? above.get(block)! : block.parent!;
    return `${internKey(all.get(anchor), numbers)} ${keyOf(block)}`;
  };
  const twins = Map.groupBy(added.reverse(), placeOf);
  for (const block of addedLater) {
    const twin = twins.get(placeOf(block))?.pop();
    if (twin === undefined) add(undefined, undefined, block);
    else all.set(block, Object.assign(all.get(twin)!, { later: block }));
  }
  return { versions, mergedOf: (block) => all.get(block)! };
}

function hasNewChild(base: Block, { origins, successors }: Pairing<Block>): boolean {
  return (
    successors.get(base)?.children.some((child) => origins.get(child)?.parent !== base) ?? false
  );
}

/** Null if the two sides have moved two blocks into each other. */
export function mergeBlocks(aligned: AlignedBlocks): BlockTree | null {
  const { versions, mergedOf } = aligned;
  const root = mergedOf(versions.base[0]);
  const parents = new Map<MergedBlock, MergedBlock>();
  for (const block of [...versions.earlier, ...versions.later].map(mergedOf)) {
    if (!isWanted(block, aligned)) continue;
    // Its ancestors stay with it, even if the other side has deleted them.
    for (let at = block; at !== root && !parents.has(at); at = parents.get(at)!) {
      const of = parentsOf(at, aligned);
      parents.set(at, of[winningSide(of)]!);
    }
  }
  const queue = [root];
  for (const parent of queue) {
    if (parent.earlier?.children.length === 0 && parent.later?.children.length === 0) continue;
    const lists = mapVersions(parent, (block) =>
      (block?.children ?? []).map(mergedOf).filter((child) => parents.get(child) === parent),
    );
    parent.children = mergeOrder(lists, isJoined).toSorted((a, b) => rankOf(b) - rankOf(a));
    for (const child of parent.children) queue.push(child);
  }
  return queue.length > parents.size ? { ...aligned, root } : null;
}

export function parentsOf(
  block: MergedBlock,
  { mergedOf }: AlignedBlocks,
): ThreeWay<MergedBlock | undefined> {
  return mapVersions(block, (version) => (version?.parent ? mergedOf(version.parent) : undefined));
}

/** False if one side has deleted the block, and the other has neither edited nor moved it. */
function isWanted(block: MergedBlock, aligned: AlignedBlocks): boolean {
  if (!isDeletedByOneSide(block)) return true;
  const kept = latestVersionOf(block);
  const { base, earlier, later } = parentsOf(block, aligned);
  const isMoved = kept.kind === 'item' && (later ?? earlier) !== base;
  return isMoved || contentOf(kept) !== contentOf(block.base!);
}

function isJoined(block: MergedBlock): boolean {
  return latestVersionOf(block).gap === '';
}

/** A heading takes in all that follows, so paragraphs come first, and then the lower headings. */
function rankOf(block: MergedBlock): number {
  const levels = mapVersions(block, (version) => version?.level);
  return levels[winningSide(levels)] || Number.MAX_SAFE_INTEGER;
}
