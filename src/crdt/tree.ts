/**
 * Decides where worknodes are. A worknode has a create op and later place ops. For files and
 * symlinks, the newest placement wins (`newerPlacement`). Folders can be moved into each other. So
 * their moves are applied in the order of their stamps. A move that would put a folder into itself
 * is skipped. Source: Kleppmann, Mulligan, Gomes, Beresford, "A highly-available move operation for
 * replicated trees", IEEE TPDS 2021.
 *
 * Two things are simpler than in the paper. Creates aren't moves: the parent's create is in the
 * op's past, so creates never form a cycle. And the move log only has folders, so the cost of a
 * late move depends on newer *folder* moves, not on the size of the tree.
 *
 * Deletion only affects visibility and is handled elsewhere. `names.ts` handles names. Callers
 * ensure that a create's parent was created in the op's past, and that a move's parent is a folder.
 * An op that violates this has no effect.
 */
import { lowerBound } from '../core/collections.js';
import { assert } from '../core/errors.js';
import type { Stamp } from '../core/model/hlc.js';
import type { NodeId } from '../core/model/ids.js';

export interface Placement {
  readonly parent: NodeId;
  readonly name: string;
  readonly at: Stamp;
}

/** A place op on a folder. `live` is its verdict, which may change later. */
export interface FolderMove extends Placement {
  readonly node: NodeId;
  readonly live: boolean;
}

/** Null for the root, and for a worknode that doesn't exist. */
export type PlacementLookup = (node: NodeId) => Placement | null;

/**
 * The last writer wins. Two placements with the same stamp (a forked log) are ordered by their
 * content.
 */
export function newerPlacement(a: Placement, b: Placement): Placement {
  return placementKey(a) >= placementKey(b) ? a : b;
}

/**
 * Checks whether a move under `parent` would put `node` into itself. This is sufficient for a move
 * that is newer than all others.
 */
export function makesCycle(node: NodeId, parent: NodeId, placementOf: PlacementLookup): boolean {
  const passed = new Set<NodeId>();
  for (let at: NodeId | undefined = parent; at !== undefined; at = placementOf(at)?.parent) {
    if (at === node) return true;
    assert(
      !passed.has(at),
      () => `folders must form a tree, but the ancestors of ${parent} form a cycle`,
    );
    passed.add(at);
  }
  return false;
}

/** A known move. `effect` is null if the move was skipped or is void. */
interface Entry {
  readonly key: string;
  readonly move: FolderMove;
  /** The earlier move that this one replaced, if any. Undoing restores it. */
  readonly effect: { readonly covered: Placement | undefined } | null;
}

/** The moves of all folders and the resulting placements. */
export class FolderMoves {
  /** All known moves, including void ones, sorted by key. */
  private readonly log: Entry[] = [];
  private readonly moved = new Map<NodeId, Placement>();

  /** `createdUnder` returns the place from a folder's create op, even if that op is void. */
  constructor(
    private readonly createdUnder: PlacementLookup,
    moves: readonly FolderMove[] = [],
  ) {
    this.put(moves);
  }

  /** The current place of a folder. */
  placement(node: NodeId): Placement | null {
    return this.moved.get(node) ?? this.createdUnder(node);
  }

  /** The folders that live moves have placed. All others are where they were created. */
  effective(): ReadonlyMap<NodeId, Placement> {
    return this.moved;
  }

  /** Live moves without effect, because each would have put a folder into itself. */
  skipped(): readonly FolderMove[] {
    return this.log.flatMap(({ move, effect }) => (move.live && effect === null ? [move] : []));
  }

  /**
   * Adds moves, or changes the verdict on known ones. Undoes and repeats all moves newer than the
   * oldest of them; for the newest move there are none. Returns the folders whose place changed.
   */
  put(moves: readonly FolderMove[]): ReadonlySet<NodeId> {
    const fresh = moves.filter((move) => this.find(move)?.move.live !== move.live);
    const oldest = fresh.map(moveKey).reduce((a, b) => (a < b ? a : b), LAST_KEY);
    const undone = this.log.splice(this.indexOf(oldest));

    const merged = new Map(undone.map(({ key, move }) => [key, move]));
    for (const move of fresh) merged.set(moveKey(move), move);
    const before = new Map([...merged.values()].map(({ node }) => [node, this.moved.get(node)]));

    for (const entry of undone.reverse()) this.undo(entry);
    for (const key of [...merged.keys()].sort()) this.do(key, merged.get(key) as FolderMove);

    const changed = [...before].filter(([node, was]) => !samePlace(was, this.moved.get(node)));
    return new Set(changed.map(([node]) => node));
  }

  private do(key: string, move: FolderMove): void {
    const { node, parent, name, at, live } = move;
    const exists = this.createdUnder(node) !== null;
    const skip = !live || !exists || makesCycle(node, parent, (id) => this.placement(id));
    this.log.push({ key, move, effect: skip ? null : { covered: this.moved.get(node) } });
    if (!skip) this.moved.set(node, { parent, name, at });
  }

  private undo({ move, effect }: Entry): void {
    if (effect === null) return;
    if (effect.covered === undefined) this.moved.delete(move.node);
    else this.moved.set(move.node, effect.covered);
  }

  private find(move: FolderMove): Entry | undefined {
    const key = moveKey(move);
    const entry = this.log[this.indexOf(key)];
    return entry?.key === key ? entry : undefined;
  }

  /** Index of the first entry at or after `key`. */
  private indexOf(key: string): number {
    return lowerBound(this.log.length, (at) => (this.log[at]?.key ?? '') < key);
  }
}

/** Sorts after the keys of all moves, which begin with hex digits. */
const LAST_KEY = '~';

/** Sorts moves by stamp, and moves with the same stamp (a forked log) by their content. */
function moveKey(move: FolderMove): string {
  return move.at + move.node + move.parent + move.name;
}

function placementKey(placement: Placement): string {
  return placement.at + placement.parent + placement.name;
}

function samePlace(a: Placement | undefined, b: Placement | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return placementKey(a) === placementKey(b);
}
