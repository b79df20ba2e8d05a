/** What the merge of versions knows about each op, and the questions that need no merge. */
import type { EventGraph, Version } from './graph.js';
import type { TextOp, TextRun } from './op.js';

/** The parts of a `TextOp` that say how it merges. Ops that merge by characters have no runs here. */
export interface MergeMark extends Pick<
  TextOp,
  'runs' | 'isLog' | 'byLines' | 'resolves' | 'isUnion' | 'isRestore' | 'undoes' | 'isSettling'
> {
  readonly rules: number;
  readonly ending: string | undefined;
  readonly tombstones?: boolean | undefined;
}

/** Information about each op, by its number. */
export interface TextOpLookup {
  readonly graph: EventGraph;
  /** The text at a version, merged by characters. */
  readonly letters: (version: Version) => string;
  /** Caches a text, because there may be many versions after a clash that stays open. */
  readonly know: (version: Version, text: string) => void;
  readonly timeOf: (op: number) => bigint;
  readonly markOf: (op: number) => MergeMark;
  /**
   * The runs that an op typed on the text at its parents. Null if void ops make that text differ.
   */
  readonly runsOf: (op: number) => readonly TextRun[] | null;
}

/**
 * Number of ops on each side, newest first, that are searched for the author of a clashing version.
 */
export const OPS_SEARCHED_MAX = 64;

export function isLater({ graph, timeOf }: TextOpLookup, one: number, other: number): boolean {
  const [a, b] = [timeOf(one), timeOf(other)];
  return a === b ? graph.compare(one, other) > 0 : a > b;
}

/** Sorted by time, because op numbers differ between devices. */
export function newestOf(history: TextOpLookup, ops: readonly number[]): readonly number[] {
  return ops.toSorted((a, b) => (isLater(history, a, b) ? -1 : 1)).slice(0, OPS_SEARCHED_MAX);
}

/** Such an op has no room for its author's rules. The op after it names them. */
export function isUnmarked({ isSettling, tombstones }: MergeMark): boolean {
  return isSettling === true || tombstones === true;
}

/** Whether a version ends with an op that only settles a merge. The edit of that merge follows it. */
export function isSettlingVersion(
  markOf: (op: number) => MergeMark | undefined,
  version: Version,
): boolean {
  return version.length === 1 && markOf(version[0]!)?.isSettling === true;
}

/**
 * The version on which the author of an op worked, before the unmarked ops of the same edit.
 * `hasVoid` says that no op has the text which the author saw.
 */
export function editedVersionOf(
  { graph, markOf, runsOf }: TextOpLookup,
  op: number,
): { readonly version: Version; readonly hasVoid: boolean } {
  let [version, hasVoid] = [graph.parents(op), runsOf(op) === null];
  while (version.length === 1 && isUnmarked(markOf(version[0]!))) {
    hasVoid ||= markOf(version[0]!).tombstones === true;
    version = graph.parents(version[0]!);
    graph.requireFloor(version);
  }
  return { version, hasVoid };
}
