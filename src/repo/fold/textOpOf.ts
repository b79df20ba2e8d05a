/** Converts a text op as the log has it to the form that `crdt/text` merges. */
import { MERGE_RULES, type Op } from '../../core/model/op.js';
import type { TextOp, TextOpId } from '../../crdt/text/op.js';

export type TextOpOf = Extract<Op, { op: 'text' }>;

/**
 * An empty `instead` list marks an op from a version of `wn` that merges by units. Lists every
 * property, because object spreads here took a tenth of a join.
 */
export function textOpOf(
  op: TextOpOf,
  { log, seq, index }: TextOpId,
  time: bigint,
  base: readonly TextOpId[],
  live: boolean,
): TextOp {
  const older = op.instead?.length === 0 ? MERGE_RULES.units : MERGE_RULES.characters;
  const { runs, tombstones, rules = older, ending, isLog, byLines, resolves, instead = [] } = op;
  const isSettling = instead.length > 0;
  return {
    log,
    seq,
    index,
    time,
    base,
    runs,
    tombstones,
    rules,
    ending,
    isLog,
    byLines,
    resolves,
    isUnion: op.isUnion,
    isRestore: op.isRestore,
    undoes: op.undoes?.map((undone) => ({ ...undone, log: undone.log ?? log })),
    isSettling,
    live,
  };
}
