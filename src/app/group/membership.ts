/** Finds out which member of its group a repository is, and checks which members may call it. */
import { RIGHT_BITS } from '../../caps/acts.js';
import type { MemberStatus } from '../../consensus/driver/decider.js';
import type { IncomingMemberConnection } from '../../consensus/driver/links.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { isMajority, membersOf } from '../../consensus/strong/configuration.js';
import { genesisOf } from '../../consensus/strong/group.js';
import type { StrongState } from '../../consensus/strong/state.js';
import type { Configuration, Member, MemberId } from '../../consensus/strong/types.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { readSeat, seatOf } from '../../repo/strong/api.js';
import { checkLacksNoEntries } from '../workspace/ledgerDamage.js';
import { forkedError, isForked } from '../workspace/ledgerForks.js';
import { workspaceWideCapFilter } from './requests/rights.js';

export const LOST_VOTE_TEXT =
  'this copy is the only voter, but the record of its vote is damaged or missing';

/**
 * This repository's entry in the group's configuration. Null if the repository isn't a member, or
 * if its folder was copied and so has no seat.
 */
export async function ownGroupMember(
  { ports, device, genesis }: Replica,
  configuration: Configuration,
): Promise<Member | null> {
  const member = membersOf(configuration).find((one) => one.device === device);
  if (member === undefined || genesis === null) return null;
  return (await seatOf(ports, genesisOf(genesis).seat)) === member.seat ? member : null;
}

/**
 * True if this device is the group's only member. Also true in a copy of the repository, which may
 * not vote; `ownMemberIfAlone` excludes copies.
 */
export function isOnlyGroupMember({ device }: Replica, ledger: Ledger): boolean {
  const { voters, outgoing, learners } = ledger.state.configuration;
  const isAlone = voters.length + outgoing.length + learners.length === 1;
  return isAlone && voters[0]?.device === device;
}

/** This repository's entry in the configuration, if the group has no other member. Else null. */
export async function ownMemberIfAlone(replica: Replica, ledger: Ledger): Promise<Member | null> {
  return isOnlyGroupMember(replica, ledger)
    ? ownGroupMember(replica, ledger.state.configuration)
    : null;
}

/** Throws `no_quorum` if this copy's ledger has lost entries, or has forked. */
export function checkMayDecide(replica: Replica, ledger: Ledger): void {
  if (isForked(replica)) throw forkedError('no_quorum');
  checkLacksNoEntries(replica, ledger);
}

/**
 * This repository's new identity in the group, as named in a member's call. The call is how a new
 * member learns that it was added. Null if the call names another seat, or the caller may not call.
 */
export async function ownMemberFromCall(
  { caller, id, seat }: IncomingMemberConnection,
  replica: Replica,
  { configuration, nextMember }: StrongState,
): Promise<Member | null> {
  const isSeated = (await readSeat(replica.ports)) === seat;
  if (!isSeated || !mayConnectAsMember(replica, membersOf(configuration), nextMember, caller))
    return null;
  return { id, device: replica.device, seat, address: '' };
}

/**
 * True for a known member. Also true for an unknown device with the right to vote, which may belong
 * to a configuration that hasn't arrived here yet.
 */
export function mayConnectAsMember(
  replica: Replica,
  known: readonly Member[],
  nextMember: MemberId,
  { id, device, seat }: Member,
): boolean {
  const member = known.find((one) => one.id === id);
  if (member !== undefined) return member.device === device && member.seat === seat;
  return id >= nextMember && hasRightToVote(replica, device);
}

export function hasRightToVote(replica: Replica, device: DeviceId): boolean {
  const mayVote = workspaceWideCapFilter(replica, RIGHT_BITS.vote);
  const cap = replica.authority.actingCap(device, replica.ports.clock.wallMs(), mayVote);
  return cap !== null && mayVote(cap.cap);
}

/**
 * Members whose right to vote was revoked or has expired. They vote until somebody removes them.
 */
export function membersWithoutVoteRight(
  replica: Replica,
  configuration: Configuration,
): readonly Member[] {
  const { authority } = replica;
  const mayVote = workspaceWideCapFilter(replica, RIGHT_BITS.vote);
  return membersOf(configuration).filter(({ device }) => {
    // The ledger may arrive before the capability does. Such a member isn't rightless.
    const given = authority.deviceOf(device).caps.map((id) => authority.signedCap(id));
    const hadRight = given.some((signed) => signed !== null && mayVote(signed.cap));
    return hadRight && !hasRightToVote(replica, device);
  });
}

/** True if the voters that aren't in `gone` are too few for a majority, even to remove `gone`. */
export function lacksMajorityWithout(
  configuration: Configuration,
  gone: readonly Pick<Member, 'id'>[],
): boolean {
  return !isMajority(configuration, (id) => gone.every((member) => member.id !== id));
}

export function roleOf({ voters, learners }: Configuration, id: MemberId): MemberStatus['role'] {
  if (voters.some((member) => member.id === id)) return 'voter';
  return learners.some((member) => member.id === id) ? 'learner' : 'outgoing';
}
