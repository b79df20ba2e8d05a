/** Distinguishes an expired membership from a revoked right, and names the command that renews it. */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import type { RosterMember } from '../../caps/roster/records.js';
import type { DeviceId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';

/** The device's member, if a renewal would give the device its right back. */
export function expiredMemberOf(replica: Replica, device: DeviceId): RosterMember | null {
  const { authority } = replica;
  const { roster } = authority;
  const key = roster.key(device);
  if (key?.endedMs !== null) return null;
  const member = roster.member(key.member);
  const isRevoked = roster.capsOf(key).every((signed) => authority.isRevoked([signed], null));
  return !isRevoked && member !== null && hasExpired(replica, member) ? member : null;
}

export function hasExpired({ ports }: Replica, { terms }: RosterMember): boolean {
  return (terms.exp ?? Infinity) <= ports.clock.wallMs();
}

export function mayVote({ terms }: RosterMember): boolean {
  return hasRights(terms.act, RIGHT_BITS.vote);
}

/** A voter gets no end, because the group would otherwise lose its vote again. */
export function renewalCommand(member: RosterMember): UserText {
  return wn('member set', [member.name], { expires: mayVote(member) ? '0' : '90d' });
}
