/**
 * Finds who has written each version of a clash, for the list of conflicts. A merge names the ops of
 * its two sides, and later merges depend on those names. With a third author, they may be wrong.
 */
import type { NodeId } from '../../core/model/ids.js';
import { isWaitingChange, rangesOverlap, type OpenClash } from '../../crdt/text/clashes.js';
import { type TextOpId, textOpKey } from '../../crdt/text/op.js';
import type { Replica } from '../../repo/replica.js';

/** Every `wn status` lists the conflicts, so the search must not grow with a file's history. */
const OPS_SEARCHED_MAX = 32;
const CONTEXT_CHARS = 12;

export function withTrueAuthors(
  replica: Replica,
  node: NodeId,
  text: string,
  clashes: readonly OpenClash[],
): readonly OpenClash[] {
  const deleterOf = deleterFinder(replica, node, text);
  const conflicts = clashes.filter((clash) => !isWaitingChange(clash));
  const replacing = Map.groupBy(conflicts, ({ lostBy }) => textOpKey(lostBy));
  // A later merge may have replaced the kept version, which is then the lost one of another clash.
  const keeperOf = (clash: OpenClash): TextOpId => {
    const chain = new Set([clash]);
    for (const { keptBy } of chain) {
      const next = replacing
        .get(textOpKey(keptBy))
        ?.find(({ range }) => rangesOverlap(range, clash.range));
      if (next !== undefined) chain.add(next);
    }
    return [...chain].at(-1)!.keptBy;
  };
  return clashes.map((clash) => {
    if (isWaitingChange(clash)) return clash;
    const { range, lost, lostBy } = clash;
    const keptBy = keeperOf(clash);
    return {
      ...clash,
      keptBy: range[0] === range[1] ? deleterOf(range, keptBy, lostBy) : keptBy,
      lostBy: lost === '' ? deleterOf(range, lostBy, clash.keptBy) : lostBy,
    };
  });
}

/**
 * For a deletion, a merge names the newest op of that side. Returns a function that finds the side's
 * first op whose text joins what is before the range to what is after it. It falls back on `named`.
 */
function deleterFinder(
  replica: Replica,
  node: NodeId,
  text: string,
): (range: OpenClash['range'], named: TextOpId, opposite: TextOpId) => TextOpId {
  const { view, fold, history } = replica;
  const { document, touches } = view.record(node);
  if (document === null || touches.size < 3) return (_, named) => named;
  let newest: readonly TextOpId[] | undefined;
  return ([start, end], named, opposite) => {
    newest ??= newestTextOps(replica, node);
    const oldest = newest[OPS_SEARCHED_MAX - 1];
    // The deletion may be older than all these ops.
    if (oldest !== undefined && !history.inPast(oldest, opposite)) return named;
    const side = newest.filter((op) => history.inPast(op, named) && !history.inPast(op, opposite));
    if (side.every(({ log }) => log === named.log)) return named;
    const [before, after] = [`\0${text.slice(0, start)}`, `${text.slice(end)}\0`];
    const joined = before.slice(-CONTEXT_CHARS) + after.slice(0, CONTEXT_CHARS);
    const isJoinedAt = (op: TextOpId): boolean =>
      `\0${fold.documents.textAt(node, document, [op])}\0`.includes(joined);
    const found = side.findLast(isJoinedAt);
    return found === undefined || found.log === named.log || isJoinedAt(opposite) ? named : found;
  };
}

/** The live ones, newest first. Reads only the index. */
function newestTextOps({ index, history }: Replica, node: NodeId): readonly TextOpId[] {
  const ops: TextOpId[] = [];
  for (const { time, log: number, seq, isText } of index.newestOpRefs(node)) {
    const log = history.logOfNumber(number);
    const record = isText ? history.record({ log, seq }) : null;
    if (record?.state === 'live') ops.push({ log, seq, index: Number(time - record.hlc) });
    if (ops.length === OPS_SEARCHED_MAX) break;
  }
  return ops;
}
