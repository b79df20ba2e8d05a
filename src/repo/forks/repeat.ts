/**
 * Computes the commits of moved logs. They differ from the originals only in how they name other
 * moved commits. Every copy gets the same bytes, so it can check that a move changes nothing else.
 * Commits that are made again with the right time get their ops from here, too.
 */
import { concat } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import { COMMIT_MESSAGE_BYTES_MAX } from '../../core/limits.js';
import {
  decodeGroup,
  encodeGroup,
  isMessageTooLong,
  makeCommit,
  type Commit,
} from '../../core/model/commit.js';
import { stamp, stampLog, stampTime, type Hlc, type Stamp } from '../../core/model/hlc.js';
import { logId, type CommitId, type Epoch, type LogId } from '../../core/model/ids.js';
import type { BaseRef, LogPosition, Op } from '../../core/model/op.js';
import { fieldTypeByNumber } from '../../crdt/registry.js';
import type { CommitRef, History } from '../history/history.js';
import { newestOpRefsOfNode } from '../index/touches.js';
import { markedSalt, saltAfterMark } from '../../core/model/saltMarks.js';

/** The repetition of one log's commits, from `seq` on. */
interface LogRepeat extends CommitRef {
  readonly into: LogId;
  /** The seq of an original minus that of its repeat. Absent for a move, which keeps the seqs. */
  readonly shift?: number;
}

export interface LogMove extends LogRepeat {
  readonly epoch: Epoch;
  /**
   * The signature of the commit before `seq`; null if the whole log moves. The old log will end
   * there, and copies keep only the last signature of what they receive together.
   */
  readonly endSignature: Uint8Array | null;
}

/** Groups without ops carry `endSignature` in their salts. */
const BYTES_PER_MARK = 15;
const MARKS = 5;
const SIGNATURE_BYTES = 64;

function moveMarks(signature: Uint8Array): Parameters<typeof makeCommit>[1] {
  return Array.from({ length: MARKS }, (_, at) => {
    const salt = markedSalt('move', new Uint8Array(BYTES_PER_MARK));
    salt.set(signature.subarray(at * BYTES_PER_MARK, (at + 1) * BYTES_PER_MARK), 1);
    const bytes = encodeGroup({ salt, scope: null, msg: null, ops: [] });
    return { bytes, ops: 0, form: 'control' };
  });
}

/** The move that the first commit of a moved log declares. */
export function declaredMove({ log, seq }: CommitRef, { header, groups }: Commit): LogMove {
  const parts = groups.slice(-MARKS).flatMap((bytes) => {
    const salt = bytes && decodeGroup(bytes).salt;
    return (salt && saltAfterMark(salt, 'move')) ?? [];
  });
  const endSignature = parts.length === MARKS ? concat(parts).subarray(0, SIGNATURE_BYTES) : null;
  return { log, seq, epoch: header.epoch, into: logId(header.dev, header.epoch), endSignature };
}

const CUT_MARK = '\n[The rest of this message was over the limit.]';

/** Only commits of earlier programs have a message that is too long (`longMessages.ts`). */
function withinLimit(message: string | null): string | null {
  if (message === null || !isMessageTooLong(message)) return message;
  const room = new Uint8Array(COMMIT_MESSAGE_BYTES_MAX - CUT_MARK.length);
  return message.slice(0, new TextEncoder().encodeInto(message, room).read) + CUT_MARK;
}

type OpOf<Kind extends Op['op']> = Extract<Op, { op: Kind }>;

export class CommitRepeater<Move extends LogRepeat = LogRepeat> {
  /** By the old log. */
  readonly moves = new Map<LogId, Move>();
  /** The old and new time of each commit so far. Empty for a move, which keeps the times. */
  readonly times: { readonly old: Hlc; readonly now: Hlc }[] = [];
  /** The new id of each repeated commit, by its old one. */
  readonly ids = new Map<CommitId, CommitId>();
  /** Log and worknode of each text that has an op in a moved log. */
  private readonly edited = new Set<string>();

  constructor(private readonly history: History) {}

  /** Call it in causal order. The result is unsigned. */
  repeat(commit: Commit, move: Move & LogMove): Commit {
    const { header } = commit;
    this.moves.set(move.log, move);
    const groups = header.groups.map(({ form, ops }, at) => {
      const group = decodeGroup(commit.groups[at] ?? new Uint8Array());
      const bytes = encodeGroup({
        ...group,
        msg: withinLimit(group.msg),
        ops: group.ops.map((op) => this.op(op, move)),
      });
      return { bytes, ops, form };
    });
    const endsOldLog = header.seq === move.seq && this.history.before(commit)?.log === move.log;
    if (endsOldLog && move.endSignature !== null) groups.push(...moveMarks(move.endSignature));
    const newId = (id: CommitId): CommitId => this.ids.get(id) ?? id;
    const prev = header.prev === null ? null : newId(header.prev);
    const deps = [...new Set([...header.deps.map(newId), ...this.oldEnds(commit)])].sort();
    const repeated = makeCommit({ ...header, epoch: move.epoch, prev, deps }, groups);
    this.ids.set(commit.id, repeated.id);
    return repeated;
  }

  /** Deps name every log with news, and the news of one log may now be spread over two. */
  private oldEnds(commit: Commit): readonly CommitId[] {
    const { history } = this;
    const before = history.before(commit);
    return commit.header.deps.flatMap((id) => {
      const dep = history.find(id);
      const move = dep === null ? undefined : this.moveOf(dep);
      if (move === undefined) return [];
      const end = { log: move.log, seq: move.seq - 1 };
      return before !== null && history.inPast(end, before) ? [] : (history.record(end)?.id ?? []);
    });
  }

  private moveOf({ log, seq }: CommitRef): Move | undefined {
    const move = this.moves.get(log);
    return move !== undefined && seq >= move.seq ? move : undefined;
  }

  /** Changes an op's references from the originals to their repeats. Call it in causal order. */
  op(op: Op, own: Move): Op {
    if (op.op === 'text') return this.textOp(op, own);
    if (op.op === 'field') return this.fieldOp(op, own);
    if (op.op !== 'revoke' || op.cut === null) return op;
    return { ...op, cut: op.cut.flatMap((at) => this.cutAt(at)) };
  }

  private textOp(op: OpOf<'text'>, own: Move): Op {
    const renamed = ({ log: named, seq }: BaseRef): BaseRef => {
      const old = named ?? own.log;
      const { into: log = old, shift = 0 } = this.moveOf({ log: old, seq }) ?? {};
      return { log: log === own.into ? null : log, seq: seq - shift };
    };
    const base = op.base?.map(renamed) ?? this.impliedBase(op, own);
    this.edited.add(own.log + op.node);
    return { ...op, base, ...(op.instead && { instead: op.instead.map(renamed) }) };
  }

  /** A null base means the log's previous op on the text, which may stay in the old log. */
  private impliedBase({ node }: OpOf<'text'>, own: Move): readonly BaseRef[] | null {
    if (this.edited.has(own.log + node)) return null;
    const { history } = this;
    const number = history.log(own.log)?.number;
    for (const { log, seq, isText } of newestOpRefsOfNode(history.tables, node))
      if (isText && log === number && seq < own.seq) return [{ log: own.log, seq }];
    return null;
  }

  /** Leaves an unreadable argument unchanged, since it names nothing. */
  private fieldOp(op: OpOf<'field'>, own: Move): Op {
    const type = fieldTypeByNumber(op.type);
    if (type === undefined) return op;
    const arg = orNull(() => {
      const renamed = type.restamp(type.decode(op.arg, own.log), (at) => this.stampsFor(at));
      return type.encode(renamed, own.into);
    });
    return { ...op, arg: arg ?? op.arg };
  }

  /** A stamp also covers the earlier writes of its log, of which some stay in the old log. */
  private stampsFor(at: Stamp): readonly Stamp[] {
    const move = this.moves.get(stampLog(at));
    if (move === undefined) return [at];
    const endTime = this.history.lastTimeOf({ log: move.log, seq: move.seq - 1 });
    if (stampTime(at) <= endTime) return [at];
    const { old = 0n, now = 0n } = this.times.findLast((time) => time.old <= stampTime(at)) ?? {};
    return [
      stamp(stampTime(at) - old + now, move.into),
      ...(endTime > 0n ? [stamp(endTime, move.log)] : []),
    ];
  }

  private cutAt(at: LogPosition): readonly LogPosition[] {
    const move = this.moveOf(at);
    if (move === undefined) return [at];
    const end = move.seq > 0 ? [{ log: move.log, seq: move.seq - 1 }] : [];
    return [...end, { log: move.into, seq: at.seq - (move.shift ?? 0) }];
  }
}
