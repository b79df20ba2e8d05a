/**
 * Recreates this copy's commits with the current time, if they were stamped by a clock that was
 * ahead. The old commits are pending everywhere until their time; the new ones count immediately.
 * New commits reuse the old salts. So created worknodes keep their ids, and the old commits create
 * nothing new when their time comes. `tree/commit/clockAhead.ts` decides when this is needed.
 */
import { toHex } from '../../core/bytes.js';
import { encodeGroup, type Commit } from '../../core/model/commit.js';
import { orNull } from '../../core/errors.js';
import { stamp, stampLog, stampTime, type Hlc, type Stamp } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { BaseRef, LogPosition, Op } from '../../core/model/op.js';
import { fieldTypeByNumber } from '../../crdt/registry.js';
import type { EncodedOpGroup } from '../draft.js';
import type { CommitRef } from '../history/history.js';
import type { Replica } from '../replica.js';

interface RemakeState {
  readonly replica: Replica;
  /** The first commit to make again. */
  readonly first: CommitRef;
  readonly into: LogId;
  /** Times of the commits so far, old and new. */
  readonly times: { readonly old: Hlc; readonly now: Hlc }[];
  /** Documents with an op in the new log. */
  readonly typed: Set<NodeId>;
  /** Documents whose edits depend on commits that are still pending. They can't be made again. */
  readonly left: Set<NodeId>;
}

export interface RestampResult {
  readonly commits: number;
  /** Worknodes whose text isn't in the new commits. Only their files have it. */
  readonly left: ReadonlySet<NodeId>;
}

/**
 * Repeats the commits of a log from `first` to `last` in the log that this copy writes now. The
 * caller flushes.
 */
export function restampCommits(replica: Replica, first: CommitRef, last: number): RestampResult {
  const into = replica.author.writingLog();
  const times: RemakeState['times'] = [];
  const left = new Set<NodeId>();
  const remaking: RemakeState = { replica, first, into, times, typed: new Set(), left };
  for (let seq = first.seq; seq <= last; seq++) {
    const commit = replica.history.commit({ log: first.log, seq });
    const made = replica.author.remake(commit, remadeGroups(remaking, commit));
    times.push({ old: commit.header.hlc, now: made.header.hlc });
  }
  return { commits: times.length, left };
}

/**
 * Checks whether a pending commit and its successors were already made again. Then another log of
 * this device begins with the same salts.
 */
export function wasRestamped({ history, fold }: Replica, first: CommitRef): boolean {
  const saltsOf = (at: CommitRef): string =>
    fold.groups
      .of(history.commit(at))
      .map((group) => toHex(group?.salt ?? NONE))
      .join();
  const old = history.log(first.log);
  return history.allLogs().some((record) => {
    const { dev, number, firstSeq, stored } = record;
    if (dev !== old?.dev || number === old.number || stored.seq < firstSeq) return false;
    return saltsOf({ log: history.logIdOf(record), seq: firstSeq }) === saltsOf(first);
  });
}

const NONE = new Uint8Array();

function remadeGroups(remaking: RemakeState, commit: Commit): readonly EncodedOpGroup[] {
  return remaking.replica.fold.groups.of(commit).flatMap((old, index) => {
    if (old === null) return [];
    const group = { ...old, ops: old.ops.map((op) => translated(remaking, op)) };
    const form = commit.header.groups[index]?.form ?? 'plain';
    return [{ group, bytes: encodeGroup(group), ops: group.ops.length, form }];
  });
}

/** Changes an op's references from the old commits to the new ones. */
function translated(remaking: RemakeState, op: Op): Op {
  switch (op.op) {
    case 'text':
      return remakeTextOp(remaking, op);
    case 'field':
      return { ...op, arg: argOf(remaking, op) };
    case 'revoke':
      return { ...op, cut: op.cut?.flatMap((at) => cutAt(remaking, at)) ?? null };
    default:
      return op;
  }
}

type OpOf<Kind extends Op['op']> = Extract<Op, { op: Kind }>;

function remakeTextOp(remaking: RemakeState, op: OpOf<'text'>): Op {
  const { typed, left } = remaking;
  const { node, instead = [] } = op;
  if (left.has(node) || ![...(op.base ?? []), ...instead].every((ref) => isHere(remaking, ref))) {
    left.add(node);
    // A placeholder, because later worknode ids in this group depend on their op's index.
    return { op: 'revive', node };
  }
  const base = baseOf(remaking, op);
  typed.add(node);
  if (op.instead === undefined) return { ...op, base };
  return { ...op, base, instead: instead.map((ref) => refTo(remaking, ref)) };
}

function isHere({ replica, first }: RemakeState, { log, seq }: BaseRef): boolean {
  const name = log ?? first.log;
  return name === first.log || seq <= (replica.history.log(name)?.folded ?? -1);
}

/**
 * The base for a recreated text op. A null base means the log's previous op on this document. If
 * the new log has no such op yet, the result names the op in the old log.
 */
function baseOf(remaking: RemakeState, { node, base }: OpOf<'text'>): OpOf<'text'>['base'] {
  const { typed, first, replica } = remaking;
  if (base !== null) return base.map((ref) => refTo(remaking, ref));
  if (typed.has(node)) return null;
  const last = replica.view.record(node).document?.last.get(first.log);
  return last === undefined ? null : [{ log: first.log, seq: last.seq }];
}

function refTo({ replica, first, into }: RemakeState, { log, seq }: BaseRef): BaseRef {
  if (log !== null && log !== first.log) return { log, seq };
  if (seq < first.seq) return { log: first.log, seq };
  return { log: null, seq: seq - first.seq + (replica.history.log(into)?.firstSeq ?? 0) };
}

/** Leaves an unreadable argument unchanged, since it has no effect anyway. */
function argOf(remaking: RemakeState, { type: number, arg }: OpOf<'field'>): OpOf<'field'>['arg'] {
  const { first, into } = remaking;
  const type = fieldTypeByNumber(number);
  if (type === undefined) return arg;
  const restamped = orNull(() => {
    const decoded = type.restamp(type.decode(arg, first.log), (at) => stampFor(remaking, at));
    return type.encode(decoded, into);
  });
  return restamped ?? arg;
}

function stampFor({ first, into, times }: RemakeState, at: Stamp): Stamp {
  const time = stampTime(at);
  const made = stampLog(at) === first.log ? times.findLast(({ old }) => old <= time) : undefined;
  return made === undefined ? at : stamp(time - made.old + made.now, into);
}

function cutAt({ replica, first, into }: RemakeState, at: LogPosition): readonly LogPosition[] {
  if (at.log !== first.log || at.seq < first.seq) return [at];
  const seq = at.seq - first.seq + (replica.history.log(into)?.firstSeq ?? 0);
  return [
    { log: first.log, seq: first.seq - 1 },
    { log: into, seq },
  ];
}
