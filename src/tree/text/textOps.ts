/** Turns edits of a text into operations, each small enough for an op group. */
import { batches } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import {
  MERGE_RULES,
  NEWEST_MERGE_RULES,
  type BaseRef,
  type Op,
  type TextMark,
  type TextRun,
} from '../../core/model/op.js';
import { countCodePoints, unitsBefore } from '../../crdt/diff/codepoints.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { isRewrite } from '../../crdt/diff/rewrite.js';
import { sameHeads, type TextOpId } from '../../crdt/text/op.js';
import type { Replica } from '../../repo/replica.js';
import type { Schema } from '../fields/schema.js';

/** Size of one text op that this program writes. */
const TEXT_OP_BYTES_TARGET = 256 * 1024;

/**
 * Text ops for runs typed on the document at `heads`, split so that each fits a group. The first op
 * names its base, unless that is the author's own last run.
 *
 * The format counts an op's positions in the text that its base gives when merged by characters. At
 * several `heads`, the user has edited another text: the merge by units. So a settling op comes first,
 * which turns the first text into the second. Without that op, every other copy applies the edit at the
 * wrong positions, and garbles the file. The op counts as long as everything that was merged does.
 *
 * If the file on disk held a merge by older rules, `olderRules` makes the ops say so.
 */
export function textOps(
  replica: Replica,
  node: NodeId,
  heads: readonly TextOpId[],
  runs: readonly TextRun[],
  olderRules?: number,
): readonly Op[] {
  // Without an edit after it, the extra op would merge by characters with its twin from another device.
  if (runs.length === 0) return [];
  const { document, created, placed } = replica.view.record(node);
  const full = replica.fold.documents.edited(node, document, heads, runs, olderRules);
  const own = replica.author.writingLog();
  const last = document?.last.get(own);
  const implied =
    heads.length === 0 ? last === undefined : last !== undefined && sameHeads(heads, [last]);
  const refTo = ({ log, seq }: TextOpId): BaseRef => ({ log: log === own ? null : log, seq });
  const merged = new Map(full.merged.map((head) => [`${head.log}/${head.seq}`, refTo(head)]));
  const { tombstones } = full;
  const ending = endingOf(placed?.name);
  const renamed = ending !== endingOf(created?.name) && { ending };
  const rules = olderRules ?? NEWEST_MERGE_RULES;
  const mark = {
    tombstones: false,
    instead: [],
    ...(rules > MERGE_RULES.units && { rules, ...renamed }),
  };
  const settling = { tombstones, instead: [...merged.values()] };
  const edits = cutRuns(full.runs);
  const parts = [
    ...cutRuns(full.settling).map((part) => ({ runs: part, ...settling })),
    ...edits.map((part) => ({ runs: part, ...(tombstones ? { tombstones, instead: [] } : mark) })),
    // An op with tombstones has no room for the mark, so an empty op carries it.
    ...(tombstones && edits.length > 0 ? [{ runs: [], ...mark }] : []),
  ];
  return parts.map((part, index) => ({
    op: 'text',
    node,
    base: index > 0 || implied ? null : heads.map(refTo),
    ...part,
  }));
}

/**
 * Marks the ops of a user's edit if the file is a log, or merges by lines. Edits that `wn` makes by
 * itself get no such mark, because several devices may make the same one.
 */
export function markedAsDeclared(schema: Schema, path: string, ops: readonly Op[]): readonly Op[] {
  if (schema.isUnion(path)) return markedWith({ isLog: true, isUnion: true }, ops);
  if (schema.isLog(path)) return markedWith({ isLog: true }, ops);
  return schema.mergesByLines(path) ? markedWith({ byLines: true }, ops) : ops;
}

export function markedWith(mark: TextMark, ops: readonly Op[]): readonly Op[] {
  return ops.map((op) => (op.op === 'text' && op.rules !== undefined ? { ...op, ...mark } : op));
}

/** Runs that change nothing. Only an op with runs can carry a mark. */
export const IDLE_RUNS: readonly TextRun[] = [
  [0, ' '],
  [0, 1],
];

/** The one op with a new file's text. Null for an empty text, and for one that needs several ops. */
export function firstTextOp(node: NodeId, text: string): Op | null {
  return text.length * 3 > TEXT_OP_BYTES_TARGET ? null : (firstTextOps(node, text)[0] ?? null);
}

/** What `textOps` gives for the text of a file that the same change creates. Needs no replica. */
export function firstTextOps(node: NodeId, text: string): readonly Op[] {
  const rules = NEWEST_MERGE_RULES;
  return (text === '' ? [] : cutRuns([[0, text]])).map((runs) => {
    return { op: 'text', node, base: null, runs, tombstones: false, instead: [], rules };
  });
}

function endingOf(name = ''): string {
  return /\.[^.]*$/.exec(name)?.[0] ?? '';
}

/** Runs that delete all of `before` and insert all of `after`, without comparing them. */
export function replacingRuns(before: string, after: string): readonly TextRun[] {
  const runs: TextRun[] = before === '' ? [] : [[0, countCodePoints(before)]];
  return after === '' ? runs : [...runs, [0, after]];
}

/** Runs from the last text of a document to a whole version. A rewrite's diff would be slow to merge. */
export function runsToWhole(before: string, whole: string): readonly TextRun[] {
  return (isRewrite(before, whole) ? replacingRuns : diffToTextRuns)(before, whole);
}

/**
 * Ops that change the text at `heads` first to `start`, and then to `text`. Several devices can turn
 * one whole content into text concurrently. Their edits merge if all use it as `start`.
 */
export function textOpsVia(
  replica: Replica,
  node: NodeId,
  heads: readonly TextOpId[],
  [before, start, text]: readonly [string, string, string],
): readonly Op[] {
  const edits = diffToTextRuns(start, text);
  const first = textOps(replica, node, heads, runsToWhole(before, start));
  if (first.length === 0) return textOps(replica, node, heads, edits);
  // Positions after void ops can be worked out only for a version that exists already.
  if (replica.view.record(node).document?.whiteout === true) {
    return textOps(replica, node, heads, diffToTextRuns(before, text));
  }
  return [...first, ...textOps(replica, node, [], edits).map((op) => ({ ...op, base: null }))];
}

/** Splits runs into parts of bounded size, and a long insertion between code points. */
function cutRuns(runs: readonly TextRun[]): readonly (readonly TextRun[])[] {
  const bytesOf = ([, what]: TextRun): number =>
    typeof what === 'string' ? what.length * 3 + 8 : 8;
  return [...batches(runs.flatMap(cutRun), bytesOf, TEXT_OP_BYTES_TARGET)];
}

function cutRun(run: TextRun): readonly TextRun[] {
  const [pos, what] = run;
  if (typeof what === 'number' || what.length * 3 <= TEXT_OP_BYTES_TARGET) return [run];
  const cut: TextRun[] = [];
  const step = Math.floor(TEXT_OP_BYTES_TARGET / 4);
  for (let rest = what; rest !== '';) {
    const end = unitsBefore(rest, step);
    cut.push([pos + cut.length * step, rest.slice(0, end)]);
    rest = rest.slice(end);
  }
  return cut;
}
