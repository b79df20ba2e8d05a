/**
 * A checkpoint lets a document merge without its whole history. It has the newest ops one by one,
 * and only the combined effect of all earlier ops. The version that these earlier ops make up is the
 * *floor*.
 *
 * A checkpoint gives exactly the results of the whole history for every version that includes the
 * floor. For any other version, the code throws `BelowFloorError`, and the document starts again
 * from an older checkpoint. So the choice of the floor affects only speed.
 *
 * Eg-walker drops its state only at a version that all later ops are based on. That isn't enough
 * here: two devices that each save before they receive the other's last save never reach one.
 */
import { countCodePoints } from '../diff/codepoints.js';
import type { OpenClash } from './clashes.js';
import type { EventGraph, Version } from './graph.js';
import type { TextOpId } from './op.js';
import { DOCUMENT_END, DOCUMENT_START } from './spans.js';
import type { MergeMark } from './opLookup.js';
import type { MergedVersion } from './versions.js';
import type { WalkerState } from './walkerState.js';

/** Plain data. Versions refer to positions in `ops`. */
export interface TextCheckpoint {
  /** If there is a floor, the list begins with `EARLIER_LIVE`, `EARLIER_VOID` and the floor's ops. */
  readonly ops: readonly CheckpointOp[];
  readonly floor: Version;
  readonly items: WalkerState;
  /** A merge needs the text of the sides' common version, which is often a merge itself. */
  readonly merges: readonly MergedVersion[];
  /** True if any op, also an earlier one, merges by units. */
  readonly hasUnits: boolean;
  /** True if `items` has every code point ever inserted. Ops that count tombstones need that. */
  readonly hasTombstones: boolean;
}

export interface CheckpointOp {
  readonly name: TextOpId;
  readonly parents: Version;
  readonly live: boolean;
  readonly time: bigint;
  readonly mark: MergeMark | undefined;
  readonly clashes: readonly OpenClash[];
}

/** The two ops that stand for all live ops and all void ops up to the floor. */
export const EARLIER_LIVE = 0;
export const EARLIER_VOID = 1;

/** The usual number of ops between two checkpoints. */
export const CHECKPOINT_OPS = 8;
/** An op may arrive this many ops late without the need for an older checkpoint. */
const RECENT_OPS = 16;
/** A checkpoint has more ops than this only if it includes a long branch. */
export const USUAL_OPS_MAX = 4 * RECENT_OPS;

/** The ops with which a checkpoint begins. */
export function earlierOps(hasVoid: boolean): CheckpointOp[] {
  return [
    placeholderOp({ log: '', seq: EARLIER_LIVE, index: 0 }, []),
    { ...placeholderOp({ log: '', seq: EARLIER_VOID, index: 0 }, [EARLIER_LIVE]), live: !hasVoid },
  ];
}

function placeholderOp(name: TextOpId, parents: Version): CheckpointOp {
  return { name, parents, live: true, time: 0n, mark: undefined, clashes: [] };
}

/** The checkpoint of a text that has one head, no void ops and no open clashes. */
export function linearCheckpoint(text: string, head: TextOpId): TextCheckpoint {
  const ops = [...earlierOps(false), placeholderOp(head, [EARLIER_VOID])];
  const span = [countCodePoints(text), EARLIER_LIVE, DOCUMENT_START, DOCUMENT_END] as const;
  return {
    ops,
    floor: [ops.length - 1],
    items: { text, spans: text === '' ? [] : [span], deleted: ops.map(() => []) },
    merges: [],
    hasUnits: false,
    hasTombstones: false,
  };
}

/** Null unless the items are the text, as in a `linearCheckpoint`. */
export function textOfLinearCheckpoint({ ops, floor, items }: TextCheckpoint): string | null {
  const isAllFloor = floor.length === 1 && floor[0] === ops.length - 1;
  const isAllShown =
    ops.every(({ live }) => live) && items.deleted.every((ranges) => ranges.length === 0);
  return isAllFloor && isAllShown ? items.text : null;
}

/** How the ops of a graph map to those of its next checkpoint. */
export interface CheckpointLayout {
  /** The ops of the new floor, by their present numbers. */
  readonly floor: Version;
  /** The floor and all ops that aren't in its past, by their present numbers. */
  readonly kept: readonly number[];
  /** For each op, 1 if it is in the floor or its past. */
  readonly isEarlier: Uint8Array;
  /** The new number of each op in `kept`, and `EARLIER_VOID` for the others. */
  readonly numbers: Uint32Array;
}

export function layOutCheckpoint(graph: EventGraph): CheckpointLayout {
  const all = Array.from({ length: graph.size }, (_, op) => op);
  const recent = all.slice(-RECENT_OPS);
  const layout = layOutBelow(graph, all, recent);
  // One late edit would keep all ops since its base, although a later op has merged it. Several
  // merges suggest that its author is still behind, so that these ops are needed again.
  const isMergedOnce = recent.filter((op) => graph.parents(op).length > 1).length === 1;
  return isMergedOnce && layout.kept.length > USUAL_OPS_MAX ? layOutBelow(graph, all, []) : layout;
}

function layOutBelow(
  graph: EventGraph,
  all: readonly number[],
  recent: readonly number[],
): CheckpointLayout {
  // Later ops will most likely have seen all that the heads and the recent ops have seen.
  const seen = sharedPast(graph, [...graph.heads, ...recent]);
  // A merge reads the texts before and after each op that only one side has.
  const isEarlier = sharedPast(
    graph,
    all.filter((op) => seen[op] === 0),
  );
  graph.past(graph.floor).forEach((isIn, op) => (isEarlier[op]! |= isIn));
  const earlier = all.filter((op) => isEarlier[op] === 1);
  const covered = new Set(earlier.flatMap((op) => graph.parents(op)));
  const floor = earlier.filter((op) => !covered.has(op));
  const kept = [...floor, ...all.filter((op) => isEarlier[op] === 0)];
  const numbers = new Uint32Array(graph.size).fill(EARLIER_VOID);
  const first = floor.length === 0 ? 0 : EARLIER_VOID + 1;
  kept.sort((a, b) => a - b).forEach((op, at) => (numbers[op] = first + at));
  return { floor, kept, isEarlier, numbers };
}

/** For each op number, 1 if all of `ops` are based on it. */
function sharedPast(graph: EventGraph, ops: readonly number[]): Uint8Array {
  const given = new Set(ops);
  const shared = new Uint8Array(graph.size).fill(1);
  for (const op of given) {
    const parents = graph.parents(op);
    if (parents.some((parent) => given.has(parent))) continue;
    graph.past(parents).forEach((isIn, at) => (shared[at]! &= isIn));
  }
  return shared;
}
