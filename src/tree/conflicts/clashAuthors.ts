/**
 * Finds who has written each version of a clash, for the list of conflicts. A merge names the ops of
 * its two sides, and later merges depend on those names. With a third author, they may be wrong.
 */
import { groupBy } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import { isWaitingChange, rangesOverlap, type OpenClash } from '../../crdt/text/clashes.js';
import type { TextOp, TextOpId } from '../../crdt/text/op.js';
import type { Replica } from '../../repo/replica.js';

/** Each of these costs two old texts. */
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
  const replacing = groupBy(conflicts, ({ lostBy }) => nameOf(lostBy));
  // A later merge may have replaced the kept version, which is then the lost one of another clash.
  const keeperOf = (clash: OpenClash): TextOpId => {
    const chain = new Set([clash]);
    for (const { keptBy } of chain) {
      const next = replacing
        .get(nameOf(keptBy))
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
      keptBy: range[0] === range[1] ? deleterOf(range, keptBy) : keptBy,
      lostBy: lost === '' ? deleterOf(range, lostBy) : lostBy,
    };
  });
}

function nameOf({ log, seq, index }: TextOpId): string {
  return `${log}/${seq}/${index}`;
}

/**
 * For a deletion, a merge names the newest op of that side. Returns a function that finds the op
 * which has joined the text before the range to the text after it. It falls back on `named`.
 */
function deleterFinder(
  { view, fold }: Replica,
  node: NodeId,
  text: string,
): (range: OpenClash['range'], named: TextOpId) => TextOpId {
  const { document, touches } = view.record(node);
  if (document === null || touches.size < 3) return (_, named) => named;
  let newest: readonly TextOp[] | undefined;
  const textAt = (heads: readonly TextOpId[]): string =>
    `\0${fold.documents.textAt(node, document, heads)}\0`;
  return ([start, end], named) => {
    const [before, after] = [`\0${text.slice(0, start)}`, `${text.slice(end)}\0`];
    const joined = before.slice(-CONTEXT_CHARS) + after.slice(0, CONTEXT_CHARS);
    newest ??= [...fold.documents.ops(node, document)].slice(-OPS_SEARCHED_MAX).reverse();
    const hasJoined = (op: TextOp): boolean =>
      op.live && textAt([op]).includes(joined) && !textAt(op.base).includes(joined);
    const own = newest.filter(({ log }) => log === named.log);
    const found = own.some(hasJoined) ? undefined : newest.find(hasJoined);
    return found === undefined ? named : { log: found.log, seq: found.seq, index: found.index };
  };
}
