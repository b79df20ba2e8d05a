/**
 * Recreates this copy's commits with the current time, if they were stamped by a clock that was
 * ahead. Like the repair of a fork, this repeats them in another log, and takes the originals out of
 * theirs. Originals that have spread are void instead (`fold/restampedLogs.ts`). The repeats
 * have the old salts, so worknodes keep their ids. `tree/commit/clockAhead.ts` decides when this is
 * needed.
 */
import { toHex } from '../core/bytes.js';
import { encodeGroup, type Commit } from '../core/model/commit.js';
import { hlcFromMs } from '../core/model/hlc.js';
import type { NodeId } from '../core/model/ids.js';
import type { Op } from '../core/model/op.js';
import { CLOCK_AHEAD_MAX_MS } from '../core/limits.js';
import { compareTextOpIds, type TextOpId } from '../crdt/text/op.js';
import { CommitRepeater, type LogMove } from './forks/repeat.js';
import { commitsInRange } from './history/change.js';
import type { CommitRef, History } from './history/history.js';
import {
  candidatesForOriginal,
  repeatOf,
  restampedLogs,
  shiftOfEpoch,
  startOfRestampedEpoch,
} from './fold/restampedLogs.js';
import type { LogRecord } from './index/records.js';
import { dropOriginals } from './moveBranch.js';
import type { Replica } from './replica.js';

export interface RestampResult {
  readonly commits: number;
  /** Worknodes whose edits rest on other pending commits. Only their files have that text. */
  readonly left: ReadonlySet<NodeId>;
}

/** Repeats the pending commits of a log from `first` on, in a new log. The caller flushes. */
export async function restampCommits(replica: Replica, first: CommitRef): Promise<RestampResult> {
  const { history, author, fold } = replica;
  const link = history.causality.newestFolded({ log: first.log, seq: first.seq - 1 });
  const shift = first.seq - (link === null ? 0 : link.seq + 1);
  await author.startNewLog({ epochStart: startOfRestampedEpoch(shift), link });
  const move = { ...first, into: author.writingLog(), shift };
  const repeater = new CommitRepeater(history);
  const left = new Set<NodeId>();
  const repeated = (op: Op): Op => {
    if (op.op !== 'text' || (!left.has(op.node) && hasItsBase(history, op, first)))
      return repeater.op(op, move);
    left.add(op.node);
    // A placeholder, because later worknode ids in this group depend on their op's index.
    return { op: 'revive', node: op.node };
  };
  const originals = commitsFrom(history, first);
  repeater.moves.set(first.log, move);
  for (const commit of originals) {
    const groups = fold.groups.of(commit).flatMap((old, index) => {
      if (old === null) return [];
      const group = { ...old, ops: old.ops.map(repeated) };
      const form = commit.header.groups[index]?.form ?? 'plain';
      return [{ group, bytes: encodeGroup(group), ops: group.ops.length, form }];
    });
    repeater.times.push({ old: commit.header.hlc, now: author.remake(commit, groups).header.hlc });
  }
  return { commits: originals.length, left };
}

function commitsFrom(history: History, { log, seq: first }: CommitRef): readonly Commit[] {
  const last = history.log(log)?.stored.seq ?? -1;
  return commitsInRange({ log, first, last }).map((at) => history.commitOnce(at));
}

function hasItsBase(history: History, op: Extract<Op, { op: 'text' }>, first: CommitRef): boolean {
  return [...(op.base ?? []), ...(op.instead ?? [])].every(
    ({ log, seq }) => log === null || log === first.log || history.isFolded({ log, seq }),
  );
}

/**
 * Takes the pending originals of a restamped log out of their log, so that this copy never passes
 * them on to an earlier wn, which would count them. They stay if anything may need them. Call it once
 * for each such log, because a storage gives them back. The caller holds the writer lock, and has flushed.
 */
export async function dropRestampedOriginals(replica: Replica, made: LogRecord): Promise<void> {
  const { history, fold, strong } = replica;
  if (shiftOfEpoch(made.epoch) !== 0) return;
  const into = history.logIdOf(made);
  for (const first of candidatesForOriginal(history, { log: into, seq: made.firstSeq })) {
    if (history.isFolded(first)) continue;
    const originals = commitsFrom(history, first);
    const textOps = (commit: Commit): number =>
      fold.groups.of(commit).flatMap((group) => group?.ops.filter(({ op }) => op === 'text') ?? [])
        .length;
    const isRepeatedWhole = (commit: Commit): boolean => {
      const repeat = repeatOf(history, fold.groups, commit, [made]);
      return repeat !== null && textOps(history.commit(repeat)) === textOps(commit);
    };
    if (!originals.every(isRepeatedWhole) || isNamedByOthers(history, first)) continue;
    // An entry of the strong log may name them, and no copy could take it without them.
    const since = originals[0]!.header.hlc - hlcFromMs(CLOCK_AHEAD_MAX_MS);
    if (strong.history.indexAtTime(since) !== Infinity) continue;
    const end = { log: first.log, seq: first.seq - 1 };
    const endSignature = history.record(end) && history.commit(end).sig;
    const move: LogMove = { ...first, epoch: made.epoch, into, endSignature };
    const ids = originals.map(({ id }) => id);
    await dropOriginals(replica, [move], ids);
    return;
  }
}

/**
 * Names a version of a text by the repeats of its retired ops. The originals no longer have their
 * text, so an edit that is compared with them would insert that text a second time.
 */
export function headsAfterRestamp(
  { history, fold }: Replica,
  node: NodeId,
  heads: readonly TextOpId[],
): readonly TextOpId[] {
  const restamped = restampedLogs(history);
  if (restamped.length === 0) return heads;
  const repeated = (head: TextOpId): TextOpId => {
    const state = history.record(head)?.state ?? 'live';
    if (state === 'live' || fold.documents.retired.isKept(node, head)) return head;
    const repeat = repeatOf(history, fold.groups, history.commit(head), restamped);
    const isText = repeat !== null && fold.groups.op(history, repeat, head.index)?.op === 'text';
    return isText ? { ...repeat, index: head.index } : head;
  };
  return heads.map(repeated).sort(compareTextOpIds);
}

/** Whether another log continues the pending commits from `first` on, or has one among its deps. */
function isNamedByOthers(history: History, first: CommitRef): boolean {
  const isOriginal = (at: CommitRef | null): boolean =>
    at?.log === first.log && at.seq >= first.seq;
  return history.allLogs().some((record) => {
    const log = history.logIdOf(record);
    if (log === first.log) return false;
    const pending = commitsFrom(history, { log, seq: record.folded + 1 });
    const deps = pending.flatMap(({ header }) => header.deps);
    return isOriginal(record.link) || deps.some((id) => isOriginal(history.find(id)));
  });
}

/**
 * Checks whether a pending commit and its successors were already made again, also by an earlier wn.
 * Then another log of this device begins with the same salts.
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
