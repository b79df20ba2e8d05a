/** Describes a head of a merge as one author's whole version, for `wholeVersion.ts`. */
import type { Version } from './graph.js';
import type { TextOpId } from './op.js';
import { newestOf, OPS_SEARCHED_MAX, type TextOpLookup } from './opLookup.js';

export interface ShownHead {
  readonly name: TextOpId;
  readonly text: string;
  /** Checks for an op of the merge that isn't in this head's past. */
  readonly lacks: (op: TextOpId) => boolean;
  /** The op of another head that has replaced `shown` by `parked`. */
  readonly authorOf: (shown: string, parked: string) => TextOpId;
}

export function shownHead(history: TextOpLookup, version: Version, head: number): ShownHead {
  const { graph, letters, markOf } = history;
  const { onlyB } = graph.diff(
    [head],
    version.filter((op) => op !== head),
  );
  const lacking = new Set<number | undefined>(onlyB);
  const edits = onlyB.filter((op) => markOf(op).isSettling !== true);
  const ops = newestOf(history, edits.length > 0 ? edits : onlyB);
  const hasOneAuthor = new Set(ops.map((op) => graph.name(op).log)).size === 1;
  let searchesLeft = hasOneAuthor ? 0 : OPS_SEARCHED_MAX;
  const authorOf = (shown: string, parked: string): number | undefined => {
    const hasChange = (text: string): boolean =>
      parked.trim() === '' ? !text.includes(shown) : text.includes(parked);
    return ops.find((op) => hasChange(letters([op])) && !hasChange(letters(graph.parents(op))));
  };
  return {
    name: graph.name(head),
    text: letters([head]),
    lacks: (op) => lacking.has(graph.find(op)),
    authorOf: (shown, parked) =>
      graph.name((searchesLeft-- > 0 ? authorOf(shown, parked) : undefined) ?? ops[0]!),
  };
}
