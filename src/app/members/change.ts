/** Changes a member's role, name, folder or end, and ends the old secrets of a CI system. */
import { isDeepStrictEqual } from 'node:util';
import { RIGHT_BITS } from '../../caps/acts.js';
import type { SignedCap } from '../../caps/cap.js';
import { outranks } from '../../caps/enrolment.js';
import type { RosterChange } from '../../caps/roster/changes.js';
import type { RosterMember } from '../../caps/roster/records.js';
import { exceedsTerms, type MemberTerms } from '../../caps/roster/terms.js';
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { unattendedKind } from '../group/roster/moreRights.js';
import { votingDevices } from '../group/summary.js';
import { whyNotInForce } from '../results/capabilities.js';
import { capResult, type CapResult } from '../rights/chains.js';
import { endRights, type RevokeResult } from '../rights/endRights.js';
import { CapHolderLookup } from '../rights/holders.js';
import { isUnknown, otherRights } from '../rights/otherRights.js';
import { allCapsOfDevice, type Ending } from '../rights/revoke.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { refreshRoster, type DecisionOptions } from './decide.js';
import {
  endInRoster,
  type MemberEnding,
  type RosterEndingOptions,
  type RosterEndingResult,
} from './endings.js';
import { confirmEndOfGivenRights } from './givenRights.js';
import { leftoversOf, type Leftovers } from './leftovers.js';
import { memberResult, type MemberResult } from './list.js';
import { checkedMemberName, pinMember } from './names.js';
import { removalOfRevokedDevices } from './revokedDevices.js';
import { changedTerms, type TermsOptions } from './terms.js';

export interface MemberChangeOptions extends TermsOptions, DecisionOptions {
  readonly name: string | undefined;
  readonly endOldSecrets: boolean;
  /** Ends the rights that the member has given, without a question. */
  readonly yes?: boolean | undefined;
}

export interface MemberChangeResult extends RosterEndingResult, Leftovers {
  readonly before: MemberResult;
  /** With the change, even if that waits for votes. */
  readonly member: MemberResult;
  /** False if the member was like that already, and no device had more than its role allows. */
  readonly changed: boolean;
  /** Rights that the new terms don't allow, and that this device may not end. */
  readonly beyondRole?: readonly CapResult[];
  /** Present if the member votes on strong commits, and the new terms end at this time. */
  readonly votesUntil?: string;
}

export async function changeMember(
  context: Context,
  repository: Repository,
  name: string,
  options: MemberChangeOptions,
): Promise<MemberChangeResult> {
  const { replica } = repository;
  const find = pinMember(replica, name);
  await refreshRoster(context, repository, options);
  const member = find();
  const before = memberResult(replica, member);
  const voters = await votingDevices(replica);
  const select = (): MemberEnding => endingFor(replica, find(), voters, options);
  if (select().changesFor(null).length === 0) {
    const ended = await endRightsBeyondRole(context, repository, select, options);
    return { ...ended, before, member: before, changed: ended.revoked.length > 0 };
  }
  const isNarrowed = (select().rights ?? []).length > 0;
  const leftovers = isNarrowed ? leftoversOf(repository, member, member.keys) : null;
  const confirm = confirmationFor(context, replica, member, options);
  const { result, plan } = await endInRoster(context, repository, select, { ...options, confirm });
  if (result.stillListed)
    throw new WnError('no_quorum', 'the old secrets have ended, but nothing else was changed', {
      hint: say`run the command again when the group can decide: ${wn('anchors status')}`,
    });
  const after = memberResult(replica, plan.after.member(member.number)!, plan.after);
  const isDone = result.vote === undefined && result.dryRun === undefined;
  const holders = new CapHolderLookup(replica);
  const beyondRole = (isDone ? rightsLeft(replica, member, options) : []).map((signed) =>
    capResult(replica, holders, signed),
  );
  const { unknown = [], ...rest } = result;
  const staying = nonEmpty({ unknown: isNarrowed ? unknown : [], beyondRole });
  const votesUntil = isVoter(replica, member, voters) && namesTerms(options) ? after.expires : null;
  return {
    ...rest,
    ...staying,
    ...leftovers?.(plan),
    ...(votesUntil !== null && { votesUntil }),
    before,
    member: after,
    changed: true,
  };
}

/** Users expect that a demotion ends the rights which a member has given, but not that a new end does. */
function confirmationFor(
  context: Context,
  replica: Replica,
  { number, name, kind, terms }: RosterMember,
  { yes, dryRun }: MemberChangeOptions,
): NonNullable<RosterEndingOptions['confirm']> {
  const asks = yes !== true && dryRun !== true;
  return async ({ revoked: ending }, { after }) => {
    if (kind === 'ci' || outranks(terms.role, after.member(number)!.terms.role)) return;
    await confirmEndOfGivenRights(context, replica, name, { ending, asks });
  };
}

/** Call this after the change. A right from `wn recover` outranks every member, and so stays. */
function rightsLeft(
  replica: Replica,
  { number }: RosterMember,
  options: TermsOptions,
): readonly SignedCap[] {
  const member = replica.authority.roster.member(number)!;
  return namesTerms(options) ? rightsBeyond(replica, member, member.terms) : [];
}

/** For a member whose terms stay. Only a fetch shows a ticket with which a device has joined meanwhile. */
async function endRightsBeyondRole(
  context: Context,
  repository: Repository,
  select: () => MemberEnding,
  options: MemberChangeOptions,
): Promise<RevokeResult> {
  const nothing = {
    revoked: [],
    kept: [],
    hasRemotes: repository.replica.config.remotes.length > 0,
  };
  if (!namesTerms(options)) return nothing;
  const ending = (): Ending => {
    const { rights: caps = [] } = select();
    if (caps.length === 0) throw new NothingToEnd();
    return {
      caps,
      what: 'the rights beyond a role',
      since: null,
      withInvited: true,
      withTickets: true,
      force: false,
    };
  };
  return endRights(context, repository, ending, options).catch((error: unknown) => {
    if (!(error instanceof NothingToEnd)) throw error;
    // A device may have joined with a ticket, and not have sent that yet.
    return {
      ...nothing,
      ...nonEmpty({ unknown: otherRights(repository.replica).filter(isUnknown) }),
    };
  });
}

class NothingToEnd extends Error {}

function endingFor(
  replica: Replica,
  member: RosterMember,
  voters: readonly DeviceId[],
  options: MemberChangeOptions,
): MemberEnding {
  const { name } = member;
  const asked = changedTerms(replica, member.terms, options);
  const votes = isVoter(replica, member, voters);
  const terms = votes && namesTerms(options) ? withVote(name, asked) : asked;
  const to = options.name === undefined ? name : checkedMemberName(options.name);
  const unattended = namesTerms(options) ? keysUnfitFor(replica, member, terms) : [];
  const keys = options.endOldSecrets ? oldSecretsOf(replica, member) : unattended;
  const changes: RosterChange[] = [];
  if (keys.length > 0) changes.push({ change: 'removeKeys', name, keys, keep: [] });
  const rights = namesTerms(options) ? rightsBeyond(replica, member, terms) : [];
  // Only the roster ends a right that it has adopted.
  const isEnrolled = ({ id }: SignedCap): boolean =>
    replica.authority.roster.enrolment(id) !== null;
  if (!isDeepStrictEqual(terms, member.terms) || rights.some(isEnrolled))
    changes.push(...removalOfRevokedDevices(replica, member), { change: 'set', name, terms });
  if (to !== name) changes.push({ change: 'rename', name, to });
  return { about: `change ${name}`, keys, rights, changesFor: () => changes };
}

function isVoter(
  { authority }: Replica,
  member: RosterMember,
  voters: readonly DeviceId[],
): boolean {
  return authority.roster.keysOf(member).some(({ key }) => voters.includes(key));
}

/** Only `wn anchors` changes who votes. A voter that lost its right would still count for the majority. */
function withVote(name: string, terms: MemberTerms): MemberTerms {
  if (terms.scope.length === 1) return { ...terms, act: terms.act | RIGHT_BITS.vote };
  throw new WnError(
    'invalid',
    `${name} votes on strong commits, and so can’t be limited to a folder`,
    {
      safe: 'nothing was changed',
      hint: say`first let others decide: ${wn('anchors add', ['ADDRESS'])}, or ${wn('anchors remove', ['NAME'])}`,
    },
  );
}

export function namesTerms({ role, act, path, expiresMs }: TermsOptions): boolean {
  return [role, act, path, expiresMs].some((value) => value !== undefined);
}

/** The rights of a member's devices that allow more than the terms, also those from a ticket or grant. */
function rightsBeyond(
  replica: Replica,
  { keys }: RosterMember,
  terms: MemberTerms,
): readonly SignedCap[] {
  return keys
    .filter((key) => replica.authority.roster.key(key)?.kind === 'device')
    .flatMap((key) => allCapsOfDevice(replica, key))
    .filter((signed) => whyNotInForce(replica, signed) === null && exceedsTerms(signed.cap, terms));
}

/** `checkMoreRights` would refuse to give these an admin's rights, so they end instead. */
function keysUnfitFor(
  replica: Replica,
  { keys }: RosterMember,
  { role }: MemberTerms,
): readonly DeviceId[] {
  return outranks(role, 'writer')
    ? keys.filter((key) => unattendedKind(replica, key) !== null)
    : [];
}

function oldSecretsOf({ authority }: Replica, member: RosterMember): readonly DeviceId[] {
  if (member.kind !== 'ci') {
    throw new WnError('invalid', `${member.name} is no CI system, and so has no secrets`, {
      safe: 'nothing was changed',
      hint: say`to shut out one of its devices: ${wn('device revoke', ['NAME'])}`,
    });
  }
  const secrets = authority.roster.keysOf(member).filter(({ kind }) => kind === 'ticket');
  return secrets.slice(0, -1).map(({ key }) => key);
}
