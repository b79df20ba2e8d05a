/**
 * The append-only Merkle tree of RFC 6962, §2.1: roots and inclusion paths. The tree is stored as
 * its frontier, the roots of its complete subtrees. Frontiers are immutable, so earlier versions
 * stay usable.
 *
 * Paths are computed from hashes that the caller stores in order of creation, as in Go's `tlog`:
 * each leaf, then every subtree that it completes.
 */
import { concat, equalBytes } from '../../core/bytes.js';
import { sha256 } from '../../core/model/crypto.js';
import { assert } from '../../core/errors.js';

export const HASH_BYTES = 32;
/** Enough for a tree of 2^53 leaves. */
export const TREE_DEPTH_MAX = 53;

/** A tree of `size` leaves, given by the roots of its complete subtrees, largest first. */
export interface MerkleFrontier {
  readonly size: number;
  /** One root for each 1 bit in `size`. */
  readonly peaks: readonly Uint8Array[];
}

export const EMPTY_TREE: MerkleFrontier = { size: 0, peaks: [] };

const LEAF = Uint8Array.of(0);

export function leafHash(leaf: Uint8Array): Uint8Array {
  return sha256(concat([LEAF, leaf]));
}

/** Buffer for the node prefix and two hashes, reused for every node; hashing is synchronous. */
const node = Buffer.alloc(1 + 2 * HASH_BYTES, 1);

function nodeHash(left: Uint8Array, right: Uint8Array): Uint8Array {
  node.set(left, 1);
  node.set(right, 1 + HASH_BYTES);
  return sha256(node);
}

/**
 * Adds a leaf, given by its hash. Returns the new tree and the hashes to store: the leaf, then each
 * subtree that it completes.
 */
export function appendLeaf(
  { size, peaks }: MerkleFrontier,
  leaf: Uint8Array,
): { readonly tree: MerkleFrontier; readonly hashes: readonly Uint8Array[] } {
  const hashes = [leaf];
  let hash = leaf;
  let kept = peaks.length;
  for (let rest = size; rest % 2 === 1; rest = (rest - 1) / 2) {
    hash = nodeHash(peaks[--kept] ?? leaf, hash);
    hashes.push(hash);
  }
  return { tree: { size: size + 1, peaks: [...peaks.slice(0, kept), hash] }, hashes };
}

/** Returns the root; for an empty tree, the hash of no bytes. */
export function rootOf({ peaks }: MerkleFrontier): Uint8Array {
  if (peaks.length === 0) return sha256(new Uint8Array(0));
  return peaks.reduceRight((right, left) => nodeHash(left, right));
}

/** Returns the number of stored hashes for a tree of `size` leaves. */
export function storedHashCount(size: number): number {
  let count = 0;
  for (let level = size; level > 0; level = Math.floor(level / 2)) count += level;
  return count;
}

/** Reads a stored hash by its number. */
export type ReadHash = (at: number) => Uint8Array;

/** Returns the number of the hash of the complete subtree over leaves [first, first + 2^level). */
function hashAt(first: number, level: number): number {
  // The subtree's last leaf adds its own hash, then one for each level up to this one.
  return storedHashCount(first + 2 ** level - 1) + level;
}

/**
 * Returns the frontier of the tree over leaves [first, first + size), from stored hashes. `first`
 * must be a multiple of the size of that tree's largest complete subtree.
 */
export function frontierOf(size: number, read: ReadHash, first = 0): MerkleFrontier {
  let at = first;
  const peaks = levelsOf(size).map((level) => {
    const peak = read(hashAt(at, level));
    at += 2 ** level;
    return peak;
  });
  return { size, peaks };
}

/** Returns the positions of the 1 bits in `size`, largest first. */
function levelsOf(size: number): number[] {
  const levels: number[] = [];
  for (let level = 0, rest = size; rest > 0; level++, rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) levels.unshift(level);
  }
  return levels;
}

/** Returns the sibling hashes from leaf `index` up to the root of the first `size` leaves. */
export function inclusionPath(index: number, size: number, read: ReadHash): Uint8Array[] {
  assert(index < size, () => `leaf ${index} isn’t in a tree of ${size} leaves`);
  return pathIn(index, 0, size, read);
}

function pathIn(index: number, first: number, size: number, read: ReadHash): Uint8Array[] {
  if (size === 1) return [];
  const left = leftOf(size);
  return index < first + left
    ? [...pathIn(index, first, left, read), rootOf(frontierOf(size - left, read, first + left))]
    : [...pathIn(index, first + left, size - left, read), rootOf(frontierOf(left, read, first))];
}

/** Returns the largest power of two below `size`. */
function leftOf(size: number): number {
  let left = 1;
  while (left * 2 < size) left *= 2;
  return left;
}

/** A subtree on the path from a leaf to the root. */
export interface PathStep {
  /** Its position within its level, and the position of the level's last subtree. */
  readonly place: number;
  readonly last: number;
  readonly hash: Uint8Array;
  /** Number of siblings still to be added. */
  readonly left: number;
}

/**
 * Returns the subtrees on the path from leaf `index` of `size` up to the root (RFC 9162, §2.1.3.2),
 * or up to the one where `until` returns true. Returns null if the number of siblings is wrong.
 */
export function hashesUpToRoot(
  leaf: Uint8Array,
  index: number,
  size: number,
  siblings: readonly Uint8Array[],
  until: (step: PathStep) => boolean = () => false,
): PathStep[] | null {
  if (index >= size) return null;
  let [place, last, hash] = [index, size - 1, leaf];
  let step = { place, last, hash, left: siblings.length };
  const way = [step];
  while (step.left > 0 && !until(step)) {
    const sibling = siblings[siblings.length - step.left];
    if (last === 0 || sibling === undefined) return null;
    if (place % 2 === 1 || place === last) {
      hash = nodeHash(sibling, hash);
      while (place % 2 === 0 && place !== 0) {
        place /= 2;
        last = Math.floor(last / 2);
      }
    } else {
      hash = nodeHash(hash, sibling);
    }
    place = Math.floor(place / 2);
    last = Math.floor(last / 2);
    step = { place, last, hash, left: step.left - 1 };
    way.push(step);
  }
  return last === 0 || step.left > 0 ? way : null;
}

export function isIncluded(
  leaf: Uint8Array,
  index: number,
  size: number,
  siblings: readonly Uint8Array[],
  root: Uint8Array,
): boolean {
  const top = hashesUpToRoot(leaf, index, size, siblings)?.at(-1);
  return top !== undefined && equalBytes(top.hash, root);
}

/** Computes the root and the inclusion paths of a complete list of leaves. */
export function buildMerkleTree(leaves: readonly Uint8Array[]): {
  readonly root: Uint8Array;
  path(index: number): Uint8Array[];
} {
  const hashes: Uint8Array[] = [];
  let tree = EMPTY_TREE;
  for (const leaf of leaves) {
    const next = appendLeaf(tree, leaf);
    tree = next.tree;
    hashes.push(...next.hashes);
  }
  const read: ReadHash = (at) => hashes[at]!;
  return { root: rootOf(tree), path: (index) => inclusionPath(index, leaves.length, read) };
}
