/** Shows members and open votes, for `--json` and for people. */
import { MEMBER_ROLES } from '../../caps/enrolment.js';
import type { RosterKey, RosterMember, RosterProposal } from '../../caps/roster/records.js';
import { PROPOSAL_LIFE_MS, type Roster } from '../../caps/roster/roster.js';
import { showDevice, showId } from '../../core/model/ids.js';
import type { UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { shortTime } from '../results/authorship.js';
import { showTimeOrNull } from '../results/capabilities.js';
import {
  commandOfVote,
  memberTermsResult,
  type MemberTermsResult,
} from '../results/memberTerms.js';
import {
  compareKeys,
  sortedPage,
  type Page,
  type PageOptions,
  type SortKey,
} from '../results/paging.js';
import { capsInForce, holdersOf, type CapResult } from '../rights/chains.js';
import { CapHolderLookup } from '../rights/holders.js';
import { rightsBesideRoles, type OtherRight } from '../rights/otherRights.js';
import { startedRoster } from './names.js';
import { isKeyRevoked } from './revokedDevices.js';
import { memberBehind } from '../../repo/rights/api.js';

export interface MemberResult extends MemberTermsResult {
  readonly name: string;
  readonly state: 'active' | 'expired' | 'removed';
  /** True for the member to which this device belongs. */
  readonly self: boolean;
  readonly devices: readonly { readonly device: string; readonly name: string | null }[];
  /** The invitations that can still be used, or the valid secrets of a CI system. */
  readonly invitations: readonly {
    readonly made: string | null;
    readonly expires: string | null;
  }[];
}

/** A change that waits for more owners. */
export interface OpenVote {
  /** Its id, for `wn member withdraw`. */
  readonly vote: string;
  /** What the other owners type to agree. */
  readonly command: UserText;
  readonly votes: number;
  readonly needed: number;
  readonly voted: readonly string[];
  readonly waitingFor: readonly string[];
  /** The votes count until then. */
  readonly expires: string | null;
}

export interface MemberList extends Page<MemberResult> {
  readonly votes: readonly OpenVote[];
  /** The number of devices that have a right from `wn invite` or the like, and belong to no member. */
  readonly otherDevices: number;
  /** The rights of these members that their roles don't show. The last page also has each other right whose device matches. */
  readonly otherRights: readonly OtherRight[];
  /** It may do everything. Null if there is none. */
  readonly recoveryKey: { readonly madeBy: string | null } | null;
}

export interface MemberFilter extends PageOptions {
  /** A part of the name of a member or its device, or a role or kind. */
  readonly text: string | undefined;
  readonly withRemoved: boolean;
}

/** People by falling role, then CI systems and anchors. */
export async function listMembers(replica: Replica, filter: MemberFilter): Promise<MemberList> {
  const roster = startedRoster(replica);
  const text = filter.text?.normalize('NFC').toLowerCase() ?? '';
  const has = (name: string | null): boolean => name?.toLowerCase().includes(text) ?? text === '';
  const matches = ({ name, role, kind, devices }: MemberResult): boolean =>
    (text === role && kind !== 'anchor') ||
    text === kind ||
    [name, ...devices.map((one) => one.name)].some(has);
  const members = [...roster.members()]
    .filter(({ removedMs }) => filter.withRemoved || removedMs === null)
    .map((member) => memberResult(replica, member))
    .filter(matches);
  const page = sortedPage(members, keyOf, filter);
  const shown = new Set(page.items.flatMap(({ name, state }) => (state === 'removed' ? [] : name)));
  const matched = new Set<string | null>(members.map(({ name }) => name));
  const recovery = roster.head?.recovery ?? null;
  return {
    ...page,
    votes: roster.proposals(replica.ports.clock.wallMs()).map((one) => voteResult(replica, one)),
    otherDevices: countOtherDevices(replica),
    otherRights: (await rightsBesideRoles(replica)).filter(({ member, deviceName }) =>
      matched.has(member) ? shown.has(member!) : page.next === null && has(deviceName),
    ),
    recoveryKey: recovery && { madeBy: roster.member(recovery.madeBy)?.name ?? null },
  };
}

function keyOf({ state, kind, role, name }: MemberResult): SortKey {
  const rank =
    kind === 'person' ? MEMBER_ROLES.length - MEMBER_ROLES.indexOf(role) : kind === 'ci' ? 8 : 9;
  return [state === 'removed' ? '1' : '0', String(rank), name.toLowerCase(), name];
}

function countOtherDevices(replica: Replica): number {
  const holders = new CapHolderLookup(replica);
  return [...holdersOf(capsInForce(replica))].filter(
    (key) => holders.kindOf(key) === 'device' && memberBehind(replica, key) === null,
  ).length;
}

/** `roster` may be one with planned changes. */
export function memberResult(
  replica: Replica,
  member: RosterMember,
  roster: Roster = replica.authority.roster,
): MemberResult {
  const { name, terms, removedMs } = member;
  const nowMs = replica.ports.clock.wallMs();
  const keys = roster.keysOf(member).filter(({ endedMs }) => endedMs === null);
  const isRevoked = (one: RosterKey): boolean => isKeyRevoked(replica, one, roster);
  const devices = keys.filter((one) => one.kind === 'device' && !isRevoked(one));
  const invitations = keys
    .filter((one) => one.kind !== 'device' && !isRevoked(one))
    .flatMap((one) => roster.capsOf(one).map(({ cap }) => ({ madeMs: one.addedMs, exp: cap.exp })))
    .filter(({ exp }) => nowMs < (exp ?? Infinity));
  const isExpired = nowMs >= (terms.exp ?? Infinity);
  return {
    name,
    ...memberTermsResult(replica, member),
    state: removedMs !== null ? 'removed' : isExpired ? 'expired' : 'active',
    self: devices.some(({ key }) => key === replica.device),
    devices: devices.map(({ key, label }) => ({
      device: showDevice(key),
      name: replica.authority.deviceOf(key).name ?? (label || null),
    })),
    invitations: invitations.map(({ madeMs, exp }) => ({
      made: showTimeOrNull(madeMs),
      expires: showTimeOrNull(exp),
    })),
  };
}

/** Sorts rights by the name of their holder, with tickets last. */
export function byHolder(rights: readonly CapResult[]): readonly CapResult[] {
  const key = ({ kind, deviceName, act }: CapResult): SortKey => [
    kind,
    deviceName ?? '',
    act.join(),
  ];
  return rights.toSorted((a, b) => compareKeys(key(a), key(b)));
}

export function endText({ expires, state }: MemberResult, time = shortTime): string {
  if (state === 'removed') return 'removed';
  if (expires === null) return 'no end';
  return `${state === 'expired' ? 'ended' : 'until'} ${time(expires)}`;
}

export function voteResult(replica: Replica, proposal: RosterProposal): OpenVote {
  const { roster } = replica.authority;
  const { id, votes, timeMs } = proposal;
  const voters = votes.map((device) => roster.key(device)?.member);
  const owners = (roster.head?.owners ?? []).flatMap((number) => roster.member(number) ?? []);
  const namesOf = (hasVoted: boolean): string[] =>
    owners.filter(({ number }) => voters.includes(number) === hasVoted).map(({ name }) => name);
  return {
    vote: showId(id).slice(0, 10),
    command: commandOfVote(replica, proposal),
    votes: votes.length,
    needed: roster.majority,
    voted: namesOf(true),
    waitingFor: namesOf(false),
    expires: showTimeOrNull(timeMs + PROPOSAL_LIFE_MS),
  };
}
