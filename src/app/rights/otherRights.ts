/**
 * The rights in force that the members' roles don't show: those from tickets and grants. Each
 * belongs to the member with whose right it ends.
 */
import { formatRights } from '../../caps/acts.js';
import { capCovers } from '../../caps/attenuate.js';
import { isRunnerCap, isTicketCap, type SignedCap } from '../../caps/cap.js';
import type { RosterMember } from '../../caps/roster/records.js';
import { ANCHOR_RIGHTS, exceedsTerms } from '../../caps/roster/terms.js';
import { showDevice, showId, type DeviceId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { isGuestTicket, memberOfChain, memberBehind } from '../../repo/rights/api.js';
import { votingDevices } from '../group/summary.js';
import { widestCapOf } from '../results/capabilities.js';
import { compareKeys, type SortKey } from '../results/paging.js';
import { capResult, capsInForce, type CapResult } from './chains.js';
import { CapHolderLookup, holderText } from './holders.js';

export interface OtherRight extends CapResult {
  /** The member whose removal ends it. Null if it rests on no member's right. */
  readonly member: string | null;
  /**
   * `member`: one of its devices, whose role allows less. `program`: its agent, browser or CI job.
   * `unknown`: a ticket, or a device of which wn only knows who has let it in.
   */
  readonly heldBy: 'member' | 'program' | 'unknown';
}

/** By member and holder. Leaves out the rights that `ends` selects. Empty without a list of members. */
export function otherRights(
  replica: Replica,
  ends: (signed: SignedCap) => boolean = () => false,
): readonly OtherRight[] {
  const { authority } = replica;
  if (!authority.roster.isStarted) return [];
  const inForce = capsInForce(replica).filter((signed) => !ends(signed));
  const ids = new Set(inForce.map(({ id }) => id));
  const used = new Set(inForce.map(({ cap }) => cap.prf));
  const holders = new CapHolderLookup(replica);
  // A ticket stands for its runners, of which there may be thousands. A guest stands for its ticket.
  const hasOwnLine = ({ id, cap }: SignedCap): boolean =>
    holders.kindOf(cap.aud) !== 'recovery' &&
    !(isRunnerCap(cap) && ids.has(cap.prf ?? '')) &&
    !(used.has(id) && isGuestTicket(authority.chainOf(id) ?? []));
  const found = [...Map.groupBy(inForce.filter(hasOwnLine), ({ cap }) => cap.aud).values()].flatMap(
    (caps) =>
      beyondRole(replica, caps).map((signed): OtherRight => {
        const member = memberOfChain(authority, authority.chainOf(signed.id) ?? []);
        return {
          ...capResult(replica, holders, signed),
          kind: isTicketCap(signed.cap) ? 'ticket' : 'device',
          member: member?.name ?? null,
          heldBy: whoHolds(replica, signed, member),
        };
      }),
  );
  return withoutRepeats(found).sort((a, b) => compareKeys(keyOf(a), keyOf(b)));
}

/** `otherRights` without the right to vote of a member's voter, which belongs to its seat in the group. */
export async function rightsBesideRoles(replica: Replica): Promise<readonly OtherRight[]> {
  const rights = otherRights(replica);
  return rights.some(isVote) ? withoutSeats(rights, await votingDevices(replica)) : rights;
}

function isVote({ heldBy, act }: OtherRight): boolean {
  return heldBy === 'member' && act.join() === formatRights(ANCHOR_RIGHTS);
}

function withoutSeats(rights: readonly OtherRight[], voters?: readonly DeviceId[]): OtherRight[] {
  const shown = voters?.map(showDevice);
  return rights.filter((right) => !isVote(right) || shown?.includes(right.device) === false);
}

/**
 * Gives the rights of a key as `wn member list` shows them, the widest first: that of its role or
 * ticket, and those beside it. If all have ended, gives the last one. Without `voters`, each right
 * to vote counts as a seat in the group.
 */
export function rightsOfKeys(
  replica: Replica,
  voters?: readonly DeviceId[],
): (key: DeviceId) => SignedCap[] {
  const beside = new Set(withoutSeats(otherRights(replica), voters).map(({ cap }) => cap));
  const nowMs = replica.ports.clock.wallMs();
  const includes = ({ cap: wide }: SignedCap, { cap }: SignedCap): boolean =>
    capCovers(wide, cap) && (wide.exp ?? Infinity) >= (cap.exp ?? Infinity);
  return (key) => {
    const usual = widestCapOf(replica, key);
    let all = usual === null ? [] : [usual];
    for (const other of replica.authority.capsInForce(key, nowMs)) {
      if (!beside.has(showId(other.id)) || all.some((each) => includes(each, other))) continue;
      const isWidest = all.every(({ cap }) => capCovers(other.cap, cap));
      const rest = all.filter((each) => !includes(other, each));
      all = isWidest ? [other, ...rest] : [...rest, other];
    }
    return all;
  };
}

/** For a command that has given a device a right or a role. Empty unless it has more than its role allows. */
export async function beyondRoleWarning(
  replica: Replica,
  device: DeviceId,
): Promise<readonly UserText[]> {
  const id = showDevice(device);
  const rights = await rightsBesideRoles(replica);
  const right = rights.find((one) => one.device === id && one.heldBy === 'member');
  if (right === undefined) return [];
  const name = right.member ?? '';
  return [
    say`${holderText(right)} may do more than the role of ${name} allows; to change the role, or to end that right: ${wn('member set', [name], { role: 'ROLE' })}`,
  ];
}

export function isUnknown({ heldBy }: OtherRight): boolean {
  return heldBy === 'unknown';
}

/** Of one key's capabilities in force, those that allow something which its member's line doesn't show. */
function beyondRole({ authority }: Replica, caps: readonly SignedCap[]): readonly SignedCap[] {
  const { roster } = authority;
  const key = roster.key(caps[0]!.cap.aud);
  const enrolled = caps.filter(({ id }) => roster.enrolment(id) !== null);
  const terms = key?.endedMs === null ? roster.member(key.member)?.terms : undefined;
  if (terms === undefined || enrolled.length === 0) return caps;
  if (key?.kind !== 'device') return [];
  return caps.filter(({ cap }) => exceedsTerms(cap, terms));
}

function whoHolds(
  replica: Replica,
  { id, cap }: SignedCap,
  member: RosterMember | null,
): OtherRight['heldBy'] {
  const { authority } = replica;
  if (member === null) return 'unknown';
  const key = authority.roster.key(cap.aud);
  if (key !== null) return key.endedMs === null ? 'member' : 'unknown';
  if (isGuestTicket(authority.chainOf(id) ?? [])) return 'program';
  return memberBehind(replica, cap.aud)?.number === member.number ? 'program' : 'unknown';
}

/** A device that has joined twice with one ticket has two equal rights. */
function withoutRepeats(rights: readonly OtherRight[]): OtherRight[] {
  const terms = ({ cap: _cap, ...rest }: OtherRight): string => JSON.stringify(rest);
  return [...new Map(rights.map((right) => [terms(right), right])).values()];
}

function keyOf({ member, kind, deviceName, act, expires }: OtherRight): SortKey {
  return [member ?? '\u{10ffff}', kind, deviceName ?? '', act.join(), expires ?? ''];
}
