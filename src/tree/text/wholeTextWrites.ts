/**
 * The writes of a text that is stored as one value, because the group has decided it at some time.
 * Each ordinary write names the version that its author has edited, which gives a merge its base.
 */
import { lowerBound } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { stamp, stampLog, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { fieldState, pathKey } from '../../crdt/registry.js';
import type { TextOpId } from '../../crdt/text/op.js';
import { liveOpsExceptText, STRONG_LOG_ID } from '../../repo/fold/api.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { makeFieldOp } from '../fields/fieldOps.js';
import { strongBodyOf, strongTextAt } from './renderFile.js';

export interface WholeTextWrite {
  readonly text: string;
  readonly replaces: readonly Stamp[];
}

export function stampOfTextOp(
  { history, strong }: Pick<Replica, 'history' | 'strong'>,
  { log, seq, index }: TextOpId,
): Stamp {
  if (log === STRONG_LOG_ID) return stamp(stampTime(strong.history.commit(seq).at), log);
  return stamp((history.record({ log, seq })?.hlc ?? 0n) + BigInt(index), log);
}

/** The inverse of `stampOfTextOp`. Of the strong writes, it knows only the last one. */
export function textOpAt(replica: Replica, node: NodeId, at: Stamp): TextOpId {
  const { history } = replica;
  const [log, ref] = [stampLog(at), commitOfStamp(history, at)];
  if (ref !== null) return { ...ref, index: Number(stampTime(at) - history.record(ref)!.hlc) };
  return { log, seq: strongBodyOf(replica, node)?.index ?? 0, index: 0 };
}

/**
 * Writes `text` as an edit of the version `heads`. Other texts stay in conflict with it, since its
 * author never had their lines in the file. Only a write that `decidesAll` replaces them, too.
 */
export function wholeTextOps(
  replica: Replica,
  node: NodeId,
  text: string,
  heads: readonly TextOpId[],
  decidesAll = false,
): readonly Op[] {
  const { entries } = fieldState(replica.view.record(node).fields, BODY_FIELD_PATH, register);
  const edited = strongTextAt(replica, node, heads);
  const isShown = edited === null || entries[0]?.value === edited;
  const replaced = entries.filter(({ value }) =>
    typeof value === 'string' ? value === edited || (isShown && decidesAll) : isShown,
  );
  const replaces = replaced.map(({ at }) => at);
  // A write that has arrived meanwhile may have replaced the edited version already.
  if (replaces.length === 0 && edited !== null) replaces.push(stampOfTextOp(replica, heads[0]!));
  // A stamp also replaces the earlier writes of its log, so such a rival must be written again.
  const covered = entries.filter(
    (entry) =>
      typeof entry.value === 'string' &&
      !replaced.includes(entry) &&
      replaces.some((at) => stampLog(at) === stampLog(entry.at) && entry.at < at),
  );
  const writes = covered.length === 0 ? null : wholeTextWrites(replica, node);
  return [...covered.flatMap(({ at }) => writes?.get(at) ?? []), { text, replaces }].map((write) =>
    makeFieldOp(replica, node, BODY_FIELD_PATH, register, {
      replaces: write.replaces,
      value: write.text,
    }),
  );
}

export function wholeTextWrites(
  replica: Replica,
  node: NodeId,
): ReadonlyMap<Stamp, WholeTextWrite> {
  const writes = new Map<Stamp, WholeTextWrite>();
  for (const { op, at, ref } of liveOpsExceptText(replica, node)) {
    if (op.op !== 'field' || pathKey(op.path) !== pathKey(BODY_FIELD_PATH)) continue;
    const { value, replaces = [] } = orNull(() => register.decode(op.arg, ref.log)) ?? {};
    if (typeof value === 'string') writes.set(at, { text: value, replaces });
  }
  const decided = Array.from(replica.fold.wholeTexts.strongTexts(node), ({ index, text }) => ({
    at: stampOfTextOp(replica, { log: STRONG_LOG_ID, seq: index, index: 0 }),
    text,
  }));
  const ordinary = [...writes.keys()].sort();
  const countBefore = (at: Stamp): number => lowerBound(ordinary.length, (n) => ordinary[n]! < at);
  for (const [age, { at, text }] of decided.entries()) {
    const previous = decided[age + 1]?.at;
    // A strong write names no base. After an ordinary write, it may be an edit of either.
    const isNext = previous !== undefined && countBefore(previous) === countBefore(at);
    writes.set(at, { text, replaces: isNext ? [previous] : [] });
  }
  return writes;
}

/** The newest text of which both writes are edits. Null if they don't name one. */
export function commonText(
  writes: ReadonlyMap<Stamp, WholeTextWrite>,
  one: Stamp,
  other: Stamp,
): string | null {
  const pastOf = (at: Stamp): ReadonlySet<Stamp> => {
    const past = new Set([at]);
    for (const each of past) for (const older of writes.get(each)?.replaces ?? []) past.add(older);
    return past;
  };
  const ofOther = pastOf(other);
  const common = [...pastOf(one)].filter((at) => ofOther.has(at)).sort();
  return writes.get(common.at(-1) ?? '')?.text ?? null;
}

/** The ordinary write that has brought a piece into the text of `at`. Edits of `base` have no earlier one. */
export function firstWriteWith(
  writes: ReadonlyMap<Stamp, WholeTextWrite>,
  at: Stamp,
  piece: string,
  base: string | null,
): Stamp {
  const hasPiece = (older: Stamp): boolean => {
    const text = writes.get(older)?.text ?? base;
    return stampLog(older) !== STRONG_LOG_ID && text !== base && text?.includes(piece) === true;
  };
  let first = at;
  if (base === null || piece.trim() === '') return first;
  for (let older: Stamp | undefined = at; older; older = writes.get(first)?.replaces.find(hasPiece))
    first = older;
  return first;
}
