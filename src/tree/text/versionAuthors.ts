/**
 * Finds who wrote the versions in a conflict of whole files. A save or an undo writes those versions
 * again, and a text can hold the edits of several people. `mine` must still mean the user's own work.
 */
import { compareStrings, lowerBound } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { sameValue, type Value } from '../../crdt/value.js';
import { liveOpsOnNode, type NodeOp } from '../../repo/fold/api.js';
import {
  belongToSameChange,
  commitKey,
  commitsOfChange,
  type CommitRef,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';

export function isWholeWrite(op: Op): boolean {
  return op.op === 'field' && op.path[0] === ATTRIBUTE.body;
}

export function changesContent(op: Op): boolean {
  return op.op === 'text' || isWholeWrite(op);
}

/** Each log's last edit of the text, of those that `counts` accepts. `ops` and the result are newest first. */
function lastEditsIn(ops: readonly NodeOp[], counts: (edit: NodeOp) => boolean): readonly NodeOp[] {
  const edits = ops.filter((edit) => edit.op.op === 'text' && counts(edit));
  return [...Map.groupBy(edits, (edit) => edit.ref.log).values()].map(([last]) => last!);
}

/**
 * The edits of the text whose versions `wn` has written again by itself (`commit/editedLosers.ts`), by the
 * stamps of the ops that did so. Such a write names the edit, and the text goes with its change's last write.
 */
function repeatedEdits({ history }: Replica, ops: readonly NodeOp[]): ReadonlyMap<Stamp, Stamp> {
  const edits = new Set(ops.flatMap(({ op, at }) => (op.op === 'text' ? at : [])));
  const repeated = new Map<Stamp, Stamp>();
  const automatic = new Map<LogId, { readonly ref: CommitRef; named?: Stamp | undefined }>();
  for (const { op, ref, at } of ops.toReversed()) {
    if (op.op === 'field' && op.path[0] === ATTRIBUTE.kept) automatic.set(ref.log, { ref });
    const change = changesContent(op) ? automatic.get(ref.log) : undefined;
    if (change === undefined || !belongToSameChange(history, change.ref, ref)) continue;
    if (op.op === 'field')
      change.named = orNull(() => register.decode(op.arg, ref.log))
        ?.replaces.toSorted()
        .at(-1);
    const { named } = change;
    if (named !== undefined && named < at && edits.has(named)) repeated.set(at, named);
  }
  return repeated;
}

interface BodyWrite extends Pick<NodeOp, 'ref' | 'at'> {
  readonly value: Value | undefined;
  /** The same for all commits of one change. */
  readonly change: string;
}

/**
 * The result gives the stamp at which a write's version first appeared. Making it reads all ops of the file.
 *
 * A change writes the versions that stay in conflict before its own. Each was a whole version before, or
 * a version of the hidden text. Those of the text are in the order of their authors' last edits.
 *
 * A change that `wn` commits by itself has no version of its own. A new content there comes from the
 * newest whole version, and a text that it carries is an edit of an older one (`commit/showRewrite.ts`).
 */
export function firstStampFinder(replica: Replica, node: NodeId): (written: Stamp) => Stamp {
  const ops = [...liveOpsOnNode(replica, node, 'newest first')];
  const { history } = replica;
  const changeOf = (ref: CommitRef): string => commitKey(commitsOfChange(history, ref)[0]!);
  const keeping = ops.filter(({ op }) => op.op === 'field' && op.path[0] === ATTRIBUTE.kept);
  const automatic = new Set(keeping.map(({ ref }) => changeOf(ref)));
  const writes = ops
    .flatMap(({ op, ref, at }): readonly BodyWrite[] => {
      const isBody = op.op === 'field' && isWholeWrite(op);
      const arg = isBody ? orNull(() => register.decode(op.arg, ref.log)) : null;
      return arg === null ? [] : [{ ref, at, value: arg.value, change: changeOf(ref) }];
    })
    .sort((a, b) => compareStrings(b.at, a.at));
  const byStamp = new Map(writes.map((write) => [write.at, write]));
  const byChange = Map.groupBy(writes, ({ change }) => change);
  const newestBefore = (at: Stamp, fits: (write: BodyWrite) => boolean): BodyWrite | undefined => {
    let next = lowerBound(writes.length, (each) => writes[each]!.at >= at);
    while (next < writes.length && !fits(writes[next]!)) next += 1;
    return writes[next];
  };
  const repeated = repeatedEdits(replica, ops);
  const firstEdit = (at: Stamp): Stamp => (repeated.has(at) ? firstEdit(repeated.get(at)!) : at);
  return (written) => {
    for (let write = byStamp.get(written); write !== undefined;) {
      const { ref, at, value, change } = write;
      if (repeated.has(at)) return firstEdit(at);
      const later = byChange.get(change)!.filter((other) => other.at > at);
      const isAutomatic = automatic.has(change);
      if (later.length === 0 && !isAutomatic) return at;
      write = newestBefore(at, (other) => sameValue(other.value, value));
      if (write !== undefined) continue;
      const wasSeen = (edit: NodeOp): boolean => edit.at < at && history.inPast(edit.ref, ref);
      if (!isAutomatic) return lastEditsIn(ops, wasSeen)[later.length - 1]?.at ?? at;
      const newest = newestBefore(
        at,
        (other) => other.value !== undefined && other.change !== change,
      );
      if (newest === undefined || value === undefined) return at;
      if (later.length > 0)
        return (
          lastEditsIn(ops, (edit) => edit.at < at && !history.inPast(newest.ref, edit.ref))[0]
            ?.at ?? at
        );
      write = newest;
    }
    return firstEdit(written);
  };
}

/** The edits of other copies that a version has besides the edit `typed`, and that its rival lacks. */
export function editsBeside(replica: Replica, node: NodeId, typed: Stamp): readonly Stamp[] {
  const { history } = replica;
  const ops = [...liveOpsOnNode(replica, node, 'newest first')];
  const own = ops.find(({ op, at }) => op.op === 'text' && at === typed)?.ref;
  if (own === undefined) return [];
  const rival = ops.findLast(
    ({ op, ref }) => isWholeWrite(op) && !history.inPast(ref, own) && !history.inPast(own, ref),
  );
  if (rival === undefined) return [];
  const isUnmerged = [...repeatedEdits(replica, ops).values()].includes(typed);
  const isInVersion = ({ ref, at }: NodeOp): boolean =>
    isUnmerged ? history.inPast(ref, own) : at < typed;
  return lastEditsIn(ops, (edit) => isInVersion(edit) && !history.inPast(edit.ref, rival.ref))
    .filter(({ ref }) => ref.log !== own.log)
    .map(({ at }) => at);
}
