/** Finds out which member of its group a repository is, and checks which members may call it. */
import { ACT } from '../../caps/acts.js';
import type { MemberStatus } from '../../consensus/driver/decider.js';
import type { MemberCall } from '../../consensus/driver/links.js';
import { isMajority, membersOf } from '../../consensus/strong/configuration.js';
import { genesisOf } from '../../consensus/strong/group.js';
import type { StrongState } from '../../consensus/strong/state.js';
import type { Configuration, Member, MemberId } from '../../consensus/strong/types.js';
import type { Replica } from '../../repo/replica.js';
import { readSeat, seatOf } from '../../repo/seat.js';
import { grantsEverywhere } from './requests/rights.js';

/**
 * This repository's member. Null if it isn't one, or if its directory is a copy and has lost the
 * seat.
 */
export async function memberHere(
  { ports, device, genesis }: Replica,
  configuration: Configuration,
): Promise<Member | null> {
  const member = membersOf(configuration).find((one) => one.device === device);
  if (member === undefined || genesis === null) return null;
  return (await seatOf(ports, genesisOf(genesis).seat)) === member.seat ? member : null;
}

/**
 * The member as which another member calls this repository. Null if the caller isn't allowed to.
 */
export async function invitedBy(
  { caller, id, seat }: MemberCall,
  replica: Replica,
  { configuration, nextMember }: StrongState,
): Promise<Member | null> {
  const isSeated = (await readSeat(replica.ports)) === seat;
  if (!isSeated || !mayCall(replica, membersOf(configuration), nextMember, caller)) return null;
  return { id, device: replica.device, seat, address: '' };
}

/**
 * Also admits callers that aren't members yet as far as this copy knows. They may belong to a newer
 * configuration.
 */
export function mayCall(
  replica: Replica,
  known: readonly Member[],
  nextMember: MemberId,
  { id, device, seat }: Member,
): boolean {
  const member = known.find((one) => one.id === id);
  if (member !== undefined) return member.device === device && member.seat === seat;
  const mayVote = grantsEverywhere(replica, ACT.vote);
  const cap = replica.authority.actingCap(device, replica.ports.clock.wallMs(), mayVote);
  return id >= nextMember && cap !== null && mayVote(cap.cap);
}

/**
 * Members whose right to vote was revoked or has expired. They vote until somebody removes them.
 */
export function rightlessMembers(
  replica: Replica,
  configuration: Configuration,
): readonly Member[] {
  const { authority, ports } = replica;
  const nowMs = ports.clock.wallMs();
  const mayVote = grantsEverywhere(replica, ACT.vote);
  return membersOf(configuration).filter(({ device }) => {
    // The ledger may arrive before the capability does. Such a member isn't rightless.
    const given = authority.deviceOf(device).caps.map((id) => authority.signedCap(id));
    const acting = authority.actingCap(device, nowMs, mayVote);
    const hadRight = given.some((signed) => signed !== null && mayVote(signed.cap));
    return hadRight && (acting === null || !mayVote(acting.cap));
  });
}

/** True if the other voters are no majority. Then they can't even remove `gone`. */
export function needsRecovery(
  configuration: Configuration,
  gone: readonly Pick<Member, 'id'>[],
): boolean {
  return !isMajority(configuration, (id) => gone.every((member) => member.id !== id));
}

export function roleOf({ voters, learners }: Configuration, id: MemberId): MemberStatus['role'] {
  if (voters.some((member) => member.id === id)) return 'voter';
  return learners.some((member) => member.id === id) ? 'learner' : 'outgoing';
}
