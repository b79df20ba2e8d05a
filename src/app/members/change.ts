/** Changes a member's role, name, folder or end, and ends the old secrets of a CI system. */
import { isDeepStrictEqual } from 'node:util';
import type { SignedCap } from '../../caps/cap.js';
import { outranks } from '../../caps/enrolment.js';
import type { RosterChange } from '../../caps/roster/changes.js';
import type { RosterMember } from '../../caps/roster/records.js';
import { exceedsTerms, type MemberTerms } from '../../caps/roster/terms.js';
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { whyNotInForce } from '../results/capabilities.js';
import { allCapsOfDevice } from '../rights/revoke.js';
import type { Context } from '../workspace/context.js';
import { isAnchorGuestName } from '../workspace/guest.js';
import type { Repository } from '../workspace/repository.js';
import { refreshRoster, type DecisionOptions } from './decide.js';
import { endInRoster, type MemberEnding, type RosterEndingResult } from './endings.js';
import { memberResult, type MemberResult } from './list.js';
import { checkedMemberName, pinMember } from './names.js';
import { removalOfRevokedDevices } from './revokedDevices.js';
import { changedTerms, type TermsOptions } from './terms.js';

export interface MemberChangeOptions extends TermsOptions, DecisionOptions {
  readonly name: string | undefined;
  readonly endOldSecrets: boolean;
}

export interface MemberChangeResult extends RosterEndingResult {
  readonly before: MemberResult;
  /** With the change, even if that waits for votes. */
  readonly member: MemberResult;
  /** False if the member was like that already. */
  readonly changed: boolean;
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
  if (endingFor(replica, member, options).changesFor(null).length === 0) {
    const nothing = { revoked: [], kept: [], hasRemotes: replica.config.remotes.length > 0 };
    return { ...nothing, before, member: before, changed: false };
  }
  const select = (): MemberEnding => endingFor(replica, find(), options);
  const { result, plan } = await endInRoster(context, repository, select, options);
  if (result.stillListed)
    throw new WnError('no_quorum', 'the old secrets have ended, but nothing else was changed', {
      hint: 'run the command again when the group can decide: wn anchors status',
    });
  const after = memberResult(replica, plan.after.member(member.number)!, plan.after);
  return { ...result, before, member: after, changed: true };
}

function endingFor(
  replica: Replica,
  member: RosterMember,
  options: MemberChangeOptions,
): MemberEnding {
  const { name } = member;
  const terms = changedTerms(replica, member.terms, options);
  const to = options.name === undefined ? name : checkedMemberName(options.name);
  const keys = options.endOldSecrets
    ? oldSecretsOf(replica, member)
    : browsersToEnd(replica, member, terms);
  const changes: RosterChange[] = [];
  if (keys.length > 0) changes.push({ change: 'removeKeys', name, keys, keep: [] });
  const hasNewTerms = !isDeepStrictEqual(terms, member.terms);
  if (hasNewTerms)
    changes.push(...removalOfRevokedDevices(replica, member), { change: 'set', name, terms });
  if (to !== name) changes.push({ change: 'rename', name, to });
  const rights = hasNewTerms ? rightsBeyond(replica, member, terms) : [];
  return { about: `change ${name}`, keys, rights, changesFor: () => changes };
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

/** An anchor keeps the key of a member's browser, and must not get an admin's rights with it. */
function browsersToEnd(
  { authority }: Replica,
  member: RosterMember,
  { role }: MemberTerms,
): readonly DeviceId[] {
  if (!outranks(role, 'writer') || !outranks(role, member.terms.role)) return [];
  const keys = authority.roster.keysOf(member);
  return keys.filter(({ label }) => isAnchorGuestName(label)).map(({ key }) => key);
}

function oldSecretsOf({ authority }: Replica, member: RosterMember): readonly DeviceId[] {
  if (member.kind !== 'ci') {
    throw new WnError('invalid', `${member.name} is no CI system, and so has no secrets`, {
      hint: 'nothing was changed; to shut out one of its devices: wn device revoke NAME',
    });
  }
  const secrets = authority.roster.keysOf(member).filter(({ kind }) => kind === 'ticket');
  return secrets.slice(0, -1).map(({ key }) => key);
}
