/** Finds the member on whose right a device works. */
import { nearestEnrolled, type CapChain } from '../../caps/attenuate.js';
import { isGuestTicketCap, type Cap } from '../../caps/cap.js';
import type { RosterMember } from '../../caps/roster/records.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Authority } from './authority.js';

export interface MemberOfDevice {
  readonly member: RosterMember;
  /** False for a device that only has a ticket or grant of that member, such as a runner. */
  readonly isEnrolled: boolean;
}

/** Also finds removed members and devices. Null if the device rests on no member. */
export function memberOfDevice(authority: Authority, device: DeviceId): MemberOfDevice | null {
  const { roster } = authority;
  if (!roster.isStarted) return null;
  const own = roster.member(roster.key(device)?.member ?? 0);
  if (own !== null) return { member: own, isEnrolled: true };
  for (const id of authority.deviceOf(device).caps.toReversed()) {
    const above = nearestEnrolled(authority.chainOf(id) ?? [])?.enrolment;
    const member = above && roster.member(above.member);
    if (member) return { member, isEnrolled: false };
  }
  return null;
}

/**
 * The member whose removal ends the last right of a chain: the nearest one that holds a part of it.
 * Null if there is none.
 */
export function memberOfChain({ roster }: Authority, chain: CapChain): RosterMember | null {
  for (const { cap, enrolment } of chain.toReversed()) {
    const key = roster.key(cap.aud);
    const holder = enrolment ?? (key?.endedMs === null ? key : null);
    if (holder !== null) return roster.member(holder.member);
  }
  return null;
}

/** True if a chain ends in the ticket of a browser or an agent. Tickets below one inherit the mark. */
export function isGuestTicket(chain: CapChain): boolean {
  const [ticket, parent] = [chain.at(-1)?.cap, chain.at(-2)?.cap];
  return ticket !== undefined && isGuestTicketCap(ticket) && parent?.nbf !== ticket.nbf;
}

/** The ticket with which a browser or an agent has joined. Null for any other device. */
export function guestTicketOf(authority: Authority, device: DeviceId): Cap | null {
  const above = authority.deviceOf(device).caps.map((id) => authority.chainOf(id)?.slice(0, -1));
  return above.find((chain) => isGuestTicket(chain ?? []))?.at(-1)?.cap ?? null;
}

/** The member whose device has signed in this browser, or made this agent. Null for any other device. */
function memberOfGuest(authority: Authority, device: DeviceId): RosterMember | null {
  const { roster } = authority;
  const ticket = roster.isStarted ? guestTicketOf(authority, device) : null;
  const maker = ticket && roster.key(ticket.iss);
  return maker && roster.member(maker.member);
}

/**
 * Also finds a removed member, the CI system whose secret a job has used, and the member who has
 * signed in a browser. A device that has only a ticket of `wn invite` belongs to nobody, since that
 * ticket is meant for somebody else.
 */
export function memberBehind(
  { authority }: { readonly authority: Authority },
  device: DeviceId,
): RosterMember | null {
  const found = memberOfDevice(authority, device);
  if (found !== null && (found.isEnrolled || found.member.kind === 'ci')) return found.member;
  return memberOfGuest(authority, device);
}
