/** Shows members and open votes, for `--json` and for people. */
import { formatRights } from '../../caps/acts.js';
import { MEMBER_ROLES, type MemberRole } from '../../caps/enrolment.js';
import type { RosterChange } from '../../caps/roster/changes.js';
import type { RosterKey, RosterMember, RosterProposal } from '../../caps/roster/records.js';
import { PROPOSAL_LIFE_MS, type Roster } from '../../caps/roster/roster.js';
import {
  ANCHOR_RIGHTS,
  ROLE_RIGHTS,
  type MemberKind,
  type MemberTerms,
} from '../../caps/roster/terms.js';
import { groupBy } from '../../core/collections.js';
import { showDevice, showId } from '../../core/model/ids.js';
import { pathAsShellArgument, shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import type { Replica } from '../../repo/replica.js';
import { shortTime } from '../results/authorship.js';
import { rightText, showTimeOrNull } from '../results/capabilities.js';
import { memberBehind } from '../results/memberNames.js';
import {
  compareKeys,
  sortedPage,
  type Page,
  type PageOptions,
  type SortKey,
} from '../results/paging.js';
import { capsInForce, holdersOf, type CapResult } from '../rights/chains.js';
import { CapHolderLookup } from '../rights/holders.js';
import { otherRights, type OtherRight } from '../rights/otherRights.js';
import { startedRoster } from './names.js';
import { isKeyRevoked } from './revokedDevices.js';

export interface MemberResult {
  readonly name: string;
  readonly kind: MemberKind;
  readonly role: MemberRole;
  readonly act: readonly string[];
  /** The folder that it may change: `''` is the whole workspace, null a deleted folder. */
  readonly path: string | null;
  /** The end of the membership. */
  readonly expires: string | null;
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
  readonly command: string;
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
  /** The rights of these members that their roles don't show. The last page also has those of no member. */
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
export function listMembers(replica: Replica, filter: MemberFilter): MemberList {
  const roster = startedRoster(replica);
  const text = filter.text?.normalize('NFC').toLowerCase() ?? '';
  const has = (name: string | null): boolean => name?.toLowerCase().includes(text) ?? text === '';
  const others = otherRights(replica);
  const byMember = groupBy(others, ({ member }) => member);
  const matches = ({ name, role, kind, devices }: MemberResult): boolean =>
    (text === role && kind !== 'anchor') ||
    text === kind ||
    [name, ...devices.map((one) => one.name)].some(has) ||
    (byMember.get(name) ?? []).some(({ deviceName }) => has(deviceName));
  const members = [...roster.members()]
    .filter(({ removedMs }) => filter.withRemoved || removedMs === null)
    .map((member) => memberResult(replica, member))
    .filter(matches);
  const page = sortedPage(members, keyOf, filter);
  const shown = new Set(page.items.flatMap(({ name, state }) => (state === 'removed' ? [] : name)));
  const recovery = roster.head?.recovery ?? null;
  return {
    ...page,
    votes: roster.proposals(replica.ports.clock.wallMs()).map((one) => voteResult(replica, one)),
    otherDevices: countOtherDevices(replica),
    otherRights: others.filter(({ member, deviceName }) =>
      member === null ? page.next === null && has(deviceName) : shown.has(member),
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
  const { name, kind, terms, removedMs } = member;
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
    ...{ name, kind, role: terms.role, act: formatRights(terms.act).split(',').sort() },
    path: pathOf(replica, terms),
    expires: showTimeOrNull(terms.exp),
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

function pathOf({ view, root }: Replica, { scope }: MemberTerms): string | null {
  return view.pathOf(scope.at(-1) ?? root);
}

/** `writer`, `CI system, writer below builds`, `reader with read,execute`. Without the end. */
export function roleText({ kind, role, act, path }: MemberResult): string {
  const usual = kind === 'anchor' ? ANCHOR_RIGHTS : ROLE_RIGHTS[role];
  const isUsual = formatRights(usual).split(',').sort().join() === act.join();
  const right = { act, path: '', from: null, expires: null, valid: true };
  const machine = act.includes('vote') ? 'anchor' : 'server';
  const title = { person: role, ci: `CI ${role}`, anchor: machine }[kind];
  const below = path === null ? ' in a deleted folder' : path === '' ? '' : ` below ${path}`;
  return `${title}${isUsual ? '' : ` (${rightText(right)})`}${below}`;
}

export function endText({ expires, state }: MemberResult, time = shortTime): string {
  if (state === 'removed') return 'removed';
  if (expires === null) return 'no end';
  return `${state === 'expired' ? 'ended' : 'until'} ${time(expires)}`;
}

export function voteResult(replica: Replica, proposal: RosterProposal): OpenVote {
  const { roster } = replica.authority;
  const { id, changes, votes, timeMs } = proposal;
  const voters = votes.map((device) => roster.key(device)?.member);
  const owners = (roster.head?.owners ?? []).flatMap((number) => roster.member(number) ?? []);
  const namesOf = (hasVoted: boolean): string[] =>
    owners.filter(({ number }) => voters.includes(number) === hasVoted).map(({ name }) => name);
  // Beside other changes, a removal is that of revoked devices, which each command adds by itself.
  const typed = changes.filter(
    ({ change }, at) => change !== 'removeKeys' || at === changes.length - 1,
  );
  return {
    vote: showId(id).slice(0, 10),
    command: typed.map((change) => commandFor(replica, change, timeMs)).join(' && '),
    votes: votes.length,
    needed: roster.majority,
    voted: namesOf(true),
    waitingFor: namesOf(false),
    expires: showTimeOrNull(timeMs + PROPOSAL_LIFE_MS),
  };
}

function commandFor(replica: Replica, change: RosterChange, timeMs: number): string {
  if (change.change === 'replaceRecoveryKey')
    return `wn member recovery-key --key ${showDevice(change.key)}`;
  if (!('name' in change)) return 'wn member list';
  const name = shellQuoteIfNeeded(change.name);
  switch (change.change) {
    case 'set':
      return `wn member set ${name}${flagsFor(replica, change.terms, timeMs)}`;
    case 'rename':
      return `wn member set ${name} --name ${shellQuoteIfNeeded(change.to)}`;
    case 'remove':
      return `wn member remove ${name}`;
    case 'removeKeys':
      return change.keys.map((key) => `wn device revoke ${showDevice(key)}`).join(' && ');
    default: {
      const keys = change.keys.map(({ key }) => ` --key ${showDevice(key)}`).join('');
      return change.change === 'add'
        ? `wn member add ${name}${flagsFor(replica, change.terms, timeMs)}${keys}`
        : `wn member invite ${name}${keys}`;
    }
  }
}

function flagsFor(replica: Replica, terms: MemberTerms, timeMs: number): string {
  const { role, act, exp } = terms;
  const path = pathOf(replica, terms);
  const hours = Math.max(1, Math.round(((exp ?? 0) - timeMs) / 3_600_000));
  return [
    ` --role ${role}`,
    act === ROLE_RIGHTS[role] ? '' : ` --act ${formatRights(act)}`,
    path ? ` --path ${pathAsShellArgument(path)}` : '',
    exp === null ? '' : ` --expires ${hours % 24 === 0 ? `${hours / 24}d` : `${hours}h`}`,
  ].join('');
}
