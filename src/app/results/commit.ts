/** A commit as `--json` shows it, in `log` and in `show`. */
import { showHlc, showTime } from '../../core/model/hlc.js';
import { showId, type CommitId } from '../../core/model/ids.js';
import type { CommitRef } from '../../repo/history/api.js';
import { shownTimeOf } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { shownMessageOf } from '../../tree/history/quotedMessages.js';
import { authorOfLog, type DeviceAndMember } from './authorship.js';
import { isUnlisted, opResults, type OpResult } from './operations.js';

export interface CommitHeading extends DeviceAndMember {
  readonly commit: string;
  readonly seq: number;
  readonly hlc: string;
  /** For an imported commit, its date in Git. */
  readonly time: string;
  readonly msg: string | null;
  readonly level: 'local';
  /** False if its author lacked the right or it needs a newer wn. Such a commit has no effect. */
  readonly valid: boolean;
  /** Present for a void commit that went before a decision about the members. That decision stands. */
  readonly decisionStands?: true;
  /** True if the next commit of the log continues the same change. */
  readonly part?: true;
}

export interface CommitSummary extends CommitHeading {
  /** The number of its operations. */
  readonly ops: number;
}

export interface CommitDetails extends CommitHeading {
  readonly ops: readonly OpResult[];
  /** Heads of other logs that its author had received since the previous commit. */
  readonly deps: readonly string[];
}

export function commitSummary(replica: Replica, ref: CommitRef): CommitSummary {
  const { history, fold } = replica;
  const groups = fold.groups.of(history.commit(ref));
  const unlisted = groups.flatMap((group) => group?.ops.filter(isUnlisted) ?? []).length;
  return { ...headingOf(replica, ref), ops: (history.record(ref)?.ops ?? 0) - unlisted };
}

/** Counting the operations decodes them. A text needs the count only for the `voidMark` of a void commit. */
export function commitForText(replica: Replica, ref: CommitRef): CommitHeading | CommitSummary {
  const isValid = replica.history.record(ref)?.state === 'live';
  return isValid ? headingOf(replica, ref) : commitSummary(replica, ref);
}

export function commitDetails(replica: Replica, ref: CommitRef): CommitDetails {
  const commit = replica.history.commit(ref);
  return {
    ...headingOf(replica, ref),
    ops: opResults(replica, commit),
    deps: depsOf(replica, ref).map(showId),
  };
}

function headingOf(replica: Replica, ref: CommitRef): CommitHeading {
  const commit = replica.history.commit(ref);
  const record = replica.history.record(ref);
  return {
    commit: showId(commit.id),
    ...authorOfLog(replica, ref.log),
    seq: ref.seq,
    hlc: showHlc(commit.header.hlc),
    time: showTime(shownTimeOf(replica, ref, commit.header.hlc)),
    msg: messageOf(replica, ref),
    level: 'local',
    valid: record?.state === 'live',
    ...(record?.state !== 'live' &&
      replica.strong.decisions.isCut(ref) && { decisionStands: true as const }),
    ...(record?.part === true && { part: true as const }),
  };
}

/** Empty for a valid commit. A commit without operations, as before a vote, has nothing to void. */
export function voidMark(
  commit: Pick<CommitHeading, 'valid' | 'decisionStands' | 'member'> & {
    readonly ops?: number | readonly unknown[];
  },
): string {
  const { valid, decisionStands, member, ops } = commit;
  if (decisionStands === true) return 'the decision stands';
  const isEmpty = member !== undefined && (typeof ops === 'number' ? ops : ops?.length) === 0;
  return valid || isEmpty ? '' : 'void';
}

export function depsOf({ history }: Replica, ref: CommitRef): readonly CommitId[] {
  return history.commit(ref).header.deps;
}

/** Null if the commit has no message or this device can't read it. */
export function messageOf(replica: Replica, ref: CommitRef): string | null {
  return shownMessageOf(replica, ref);
}
