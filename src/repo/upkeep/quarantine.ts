/**
 * Changes made under a right that was revoked, by authors who didn't know that yet. They are void
 * on every device. Some of this is honest work, which another member can adopt
 * (`tree/history/adopt.ts`).
 */
import { isTicketCap, type SignedCap } from '../../caps/cap.js';
import type { Revocation } from '../../caps/revocation.js';
import { authorizeCommit, whyOpDenied } from '../../caps/verdict.js';
import { changesWorknodes } from '../../core/model/commit.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { CommitId, LogId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { commitsInRange } from '../history/change.js';
import type { CommitRef } from '../history/history.js';
import { capCitedAt } from '../index/citations.js';
import type { LogRecord } from '../index/records.js';
import type { Replica } from '../replica.js';
import type { ReplicaState } from '../replicaState.js';
import { isTagCommit } from '../tags/moves.js';

/** One change, which is usually a single commit. */
export interface RevokedChange {
  readonly log: LogId;
  /** The first and last of its commits that are here. */
  readonly first: number;
  readonly last: number;
  /** Id of the last commit. */
  readonly id: CommitId;
  readonly hlc: Hlc;
}

/** Newest first. Leaves out changes that only concern rights or move a tag. */
export function revokedChanges(replica: ReplicaState): readonly RevokedChange[] {
  const { history, authority } = replica;
  if (authority.revocations.all.length === 0) return [];
  const changes = history.allLogs().flatMap((record) => [...revokedIn(replica, record)]);
  return changes
    .filter((change) =>
      commitsInRange(change).some(
        (ref) => changesWorknodes(history.commit(ref)) && !isTagCommit(replica, ref),
      ),
    )
    .sort((a, b) => (a.hlc === b.hlc ? (a.id < b.id ? 1 : -1) : a.hlc < b.hlc ? 1 : -1));
}

function* revokedIn(replica: ReplicaState, log: LogRecord): Iterable<RevokedChange> {
  const { history } = replica;
  const name = history.logIdOf(log);
  let first: number | null = null;
  for (const [seq, { state, part, id, hlc }] of history.records(name, log.firstSeq, log.folded)) {
    if (state !== 'dead' || !isRevoked(replica, { log: name, seq })) {
      first = null;
      continue;
    }
    first ??= seq;
    if (part && seq < log.folded) continue;
    yield { log: name, first, last: seq, id, hlc };
    first = null;
  }
}

/** Checks that a commit is void only because of a revocation. */
function isRevoked({ history, fold, authority }: ReplicaState, ref: CommitRef): boolean {
  const commit = history.commit(ref);
  const { id, header } = commit;
  const verdict = authorizeCommit({ id, header, groups: fold.groups.of(commit) }, authority);
  return !verdict.ok && verdict.why === 'revoked';
}

/** The reason why this device isn't allowed to make a change itself. Null if it is. */
export function whyDeviceMayNotApply({ author, authority }: Replica, op: Op): string | null {
  const reasons = author.held.map(({ cap }) => whyOpDenied(cap, op, authority));
  return reasons.includes(null) ? null : (reasons[0] ?? 'this device has no rights here');
}

/**
 * False if the change may be a thief's: the revoker has chosen a cut, or this device has a right
 * only because it has joined again since. Also false after an ending by the roster, whose own rule
 * keeps what a new role allows.
 */
export function mayComeBack(replica: Replica, { log, last }: RevokedChange): boolean {
  const { authority, author, history, tables } = replica;
  const at = { log, seq: last };
  const chain = authority.chainOf(capCitedAt(tables, at) ?? '');
  const isFinal = ({ cut, byRoster }: Revocation): boolean =>
    cut !== null || byRoster !== undefined;
  if (chain === null || authority.revocations.of(chain, at, isFinal) !== null) return false;
  const isFromLaterJoin = ({ id, cap }: SignedCap): boolean => {
    const parent = authority.signedCap(cap.prf ?? '');
    if (cap.isMember !== true && parent !== null && !isTicketCap(parent.cap)) return false;
    const firstUse = history.citedCaps(log).find((range) => range.cap === id)?.first;
    return authority.signedCap(id) === null || (firstUse ?? -1) > last;
  };
  return !author.allHeld.every(isFromLaterJoin);
}
