/**
 * Revocation: the rules for revoking a capability, and for the commits that this voids. A
 * revocation has a **cut**, a position in each log. Commits under the revoked capability, or under
 * one below it, count only up to the cut. By default the cut is everything that the revoker knew.
 *
 * Senior members win over junior ones (`rankOf`), so that two who revoke each other at the same
 * time don't both lose. Revocations are applied from the most senior down. If a senior member has
 * revoked the revoker, the revoker's later revocations have no effect. So the result depends only
 * on the set of commits, not on their order.
 */
import { pushTo } from '../core/collections.js';
import type { CapId, LogId } from '../core/model/ids.js';
import { CAP_DEPTH_MAX } from '../core/limits.js';
import type { LogPosition } from '../core/model/op.js';
import { RIGHT_BITS, hasRights } from './acts.js';
import { isWithinScope, leafOf, nearestEnrolled, type CapChain } from './attenuate.js';
import { isTicketCap } from './cap.js';
import { deniedVerdict, type CapRefusal } from './reasons.js';
import { managesRole, type Enrolment } from './enrolment.js';

/** A revocation from a commit, with the chain of the capability that the commit cites. */
export interface Revocation {
  /** Position of that commit. */
  readonly at: LogPosition;
  readonly by: CapChain;
  readonly cap: CapId;
  readonly cut: readonly LogPosition[] | null;
  readonly spared: readonly CapId[];
  /** Set if the roster has ended the capability. The commit at `at` then only gives the cut. */
  readonly byRoster?: {
    /** For some logs, a first void commit that is before the cut. */
    readonly voidFrom: readonly LogPosition[];
    /** The capability that judges the commits beyond the cut, after a change of the role. */
    readonly successor: CapId | null;
  };
}

/** Returns the greatest seq of `log` that the commit at `at` knew; -1 if none. */
export type LastKnownSeqLookup = (at: LogPosition, log: LogId) => number;

/**
 * Revocations, keyed by the id of the revoked capability. A chain is affected by the revocations of
 * each of its capabilities.
 */
export type RevocationsByCap = ReadonlyMap<CapId, readonly Revocation[]>;

/**
 * Seniority of a chain's holder; smaller is more senior. The recovery key and all capabilities
 * under it come first, then the roster's owners and admins, then other administrators, then all
 * others. Within each group, fewer delegations are more senior. Members of equal rank can't revoke each other's rights.
 */
export function seniorityRank(chain: CapChain): number {
  const leaf = leafOf(chain);
  const { cap: root, enrolment } = chain[0] ?? leaf;
  const isRecovered = root.isMember ? enrolment?.kind === 'recovery' : root.aud !== root.iss;
  const isAdmin = hasRights(leaf.cap.act, RIGHT_BITS.admin);
  const levels = CAP_DEPTH_MAX + 1;
  if (leaf.cap.isMember && isAdmin && !isRecovered)
    return 2 * levels + (enrolment?.role === 'owner' ? 0 : 1);
  return (isRecovered ? 0 : 3 * levels) + (isAdmin ? 0 : levels) + chain.length - 1;
}

/**
 * Returns the reason why the holder of `by` may not revoke `of`, or null if it may.
 *
 * - Members may revoke their own capabilities and those below them.
 * - An administrator with the same scope may also revoke capabilities of juniors. Only an
 *   administrator may choose a cut, because a cut voids earlier commits of others.
 * - The holder of a ticket's key may revoke nothing: everybody who joined with the ticket has that
 *   key.
 * - An enrolled capability doesn't depend on its issuer. Only its holder may revoke it, or a senior role.
 */
export function whyMayNotRevoke(by: CapChain, of: CapChain, hasCut: boolean): CapRefusal | null {
  const [revoker, ended] = [leafOf(by), leafOf(of)];
  if (isTicketCap(revoker.cap)) return deniedVerdict('may_not_revoke');
  const isAdmin =
    hasRights(revoker.cap.act, RIGHT_BITS.admin) &&
    revoker.cap.fields === null &&
    isWithinScope(ended.cap.scope, revoker.cap.scope);
  const { enrolment } = ended;
  const isSenior = enrolment
    ? outranksMember(by, enrolment)
    : seniorityRank(by) < seniorityRank(of);
  if (isAdmin && isSenior) return null;
  if (hasCut) return deniedVerdict('may_not_reach_back');
  const isAbove = (enrolment ? [ended] : of).some(({ id }) => id === revoker.id);
  return isAbove ? null : deniedVerdict('may_not_revoke');
}

/** No role outranks an owner. The recovery key does, and so does a right that it has given itself. */
function outranksMember(by: CapChain, { role, kind }: Enrolment): boolean {
  if (nearestEnrolled(by)?.enrolment?.kind === 'recovery')
    return by.length <= 2 && kind !== 'recovery';
  const { cap, enrolment } = leafOf(by);
  return cap.isMember === true && enrolment !== undefined && managesRole(enrolment.role, role);
}

/**
 * Returns the revocations that take effect. A revocation has none if its author's capability was
 * already revoked, by a more senior member or by the author itself.
 */
export function effectiveRevocations(
  all: readonly Revocation[],
  knows: LastKnownSeqLookup,
): Map<CapId, Revocation[]> {
  const ranked = all.map((one) => ({
    one,
    rank: one.byRoster ? -1 : seniorityRank(one.by) + (isSelfRevocation(one) ? 0 : 0.5),
  }));
  ranked.sort((a, b) => a.rank - b.rank || a.one.at.seq - b.one.at.seq);
  const counting = new Map<CapId, Revocation[]>();
  for (const { one } of ranked)
    if (!isRevocationVoid(one, counting, knows)) addRevocation(counting, one);
  return counting;
}

export function addRevocation(byCap: Map<CapId, Revocation[]>, one: Revocation): void {
  pushTo(byCap, one.cap, one);
}

/**
 * Checks whether other revocations void this one. A device may give up the same right in several
 * copies; these revocations don't void each other.
 */
export function isRevocationVoid(
  one: Revocation,
  counting: RevocationsByCap,
  knows: LastKnownSeqLookup,
): boolean {
  if (one.byRoster !== undefined) return false;
  const isAgain = (other: Revocation): boolean =>
    isSelfRevocation(one) &&
    isSelfRevocation(other) &&
    one.cap === other.cap &&
    one.at.log !== other.at.log;
  return (
    findVoidingRevocation(counting, one.by, one.at, knows, (other) => !isAgain(other)) !== null
  );
}

/**
 * Returns true if a revocation can't change anything: earlier in the same log, its author already
 * made an equivalent revocation or revoked its own capability. Callers skip these, so that a flood
 * of repeated revocations costs little.
 */
export function isRevocationRedundant(one: Revocation, known: RevocationsByCap): boolean {
  const own = leafOf(one.by).id;
  const isBefore = ({ at, by, byRoster }: Revocation): boolean =>
    byRoster === undefined && at.log === one.at.log && leafOf(by).id === own;
  const gaveUp = known.get(own)?.some((other) => isBefore(other) && other.at.seq < one.at.seq);
  const isSaid = ({ cut, spared }: Revocation): boolean =>
    cut === null && one.cut === null && spared.every((cap) => one.spared.includes(cap));
  return (
    gaveUp === true ||
    known.get(one.cap)?.some((other) => isBefore(other) && isSaid(other)) === true
  );
}

/** Checks whether the author revokes the capability that it acts under. */
function isSelfRevocation({ by, cap, byRoster }: Revocation): boolean {
  return byRoster === undefined && leafOf(by).id === cap;
}

/** The first revocation that voids a commit under a chain; null if the commit counts. */
export function findVoidingRevocation(
  revocations: RevocationsByCap,
  chain: CapChain,
  at: LogPosition,
  knows: LastKnownSeqLookup,
  concerns: (one: Revocation) => boolean = () => true,
): Revocation | null {
  for (const { id } of chain) {
    const voiding = revocations
      .get(id)
      ?.find(
        (one) =>
          concerns(one) && revokesChain(one, chain) && lastValidSeq(one, at.log, knows) < at.seq,
      );
    if (voiding !== undefined) return voiding;
  }
  return null;
}

/** Checks whether a revocation ends the last capability of a chain, from its cut on. */
export function revokesChain(
  { cap, spared }: Pick<Revocation, 'cap' | 'spared'>,
  chain: CapChain,
): boolean {
  const index = chain.findIndex(({ id }) => id === cap);
  if (index === -1 || spared.includes(chain[index + 1]?.id ?? '')) return false;
  return chain.every(({ enrolment }, at) => at <= index || enrolment === undefined);
}

/** The last seq of a log that a revocation leaves valid; -1 if none. */
export function lastValidSeq(
  { at, cut, byRoster }: Revocation,
  log: LogId,
  knows: LastKnownSeqLookup,
): number {
  const firstVoid = byRoster?.voidFrom.find((entry) => entry.log === log)?.seq ?? Infinity;
  if (cut === null) return Math.min(knows(at, log), firstVoid - 1);
  return cut.find((entry) => entry.log === log)?.seq ?? -1;
}
