/** Errors for missing rights. */
import { RIGHT_BITS, hasRights, rightsAsTyped } from '../../caps/acts.js';
import { isRunnerCap } from '../../caps/cap.js';
import type { RosterMember } from '../../caps/roster/records.js';
import { ROLE_RIGHTS } from '../../caps/roster/terms.js';
import { commandName } from '../../core/hints/commandName.js';
import type { Signer } from '../../core/model/crypto.js';
import { withHint, WnError, hasReason, safeAndNext } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import { elsewhere, shell, wn, type CommandFlags } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { followedTagName } from '../config/setting.js';
import type { Authority } from './authority.js';
import { guestTicketOf, memberOfDevice } from './memberOf.js';

/** Throws `denied` if this copy was made with another key. */
export function checkSignerOwnsCopy(
  { authority, device }: DeviceInWorkspace,
  signer: Signer | null,
): asserts signer is Signer {
  if (signer?.publicKey === device) return;
  const [ask, file] = authority.roster.isStarted
    ? [
        say`ask an admin for an invitation (${elsewhere(wn('member invite', ['NAME']))}, or ${elsewhere(wn('member add', ['NAME']))} for a new person)`,
        'FILE',
      ]
    : [say`ask a member for a ticket (${elsewhere(wn('invite'))})`, 'TICKET'];
  throw new WnError('denied', "this folder is another device's copy of the workspace", {
    safe: 'nothing was written',
    hint: say`${ask}, and make a copy for this device with it: ${elsewhere(wn('join', [file, 'NEW-FOLDER']))}; after a new installation, name this folder instead`,
  });
}

export interface DeviceInWorkspace {
  readonly config?: Parameters<typeof followedTagName>[0];
  readonly authority: Authority;
  readonly device: DeviceId;
  readonly ports?: { readonly clock: { wallMs(): number } };
}

/** What a refused command needs, as far as its caller knows. */
export interface NeededRights {
  readonly act: number;
  readonly inWholeWorkspace?: boolean;
}

/** With `here`, a member's device gets a hint that fits. */
export function denied(why: string, here?: DeviceInWorkspace, needed?: NeededRights): WnError {
  const next =
    (here && howMemberGetsRight(here, needed)) ??
    say`ask a member for a ticket (${shell`${commandName('invite')} --act …`}) and use it here (${wn('join', ['TICKET'])}), or send that member the line that ${wn('request')} prints`;
  return new WnError('denied', why, {
    safe: 'nothing was written',
    hint: next,
    details: { reason: 'no_right' },
  });
}

/** True if this copy, the group or a host has found that this device lacks a right. */
export function isMissingRight(error: WnError): boolean {
  const isByHost = error.details['refusal'] === 'denied';
  return (
    error.code === 'denied' && (isByHost || hasReason(error, 'no_right', 'right', 'capability'))
  );
}

/** For a refusal of this device by code that knows no members, and so advises a ticket. */
export function withMemberHint(error: WnError, here: DeviceInWorkspace): WnError {
  const next = isMissingRight(error) ? howMemberGetsRight(here) : null;
  return next === null ? error : withHint(error, safeAndNext('nothing was changed', next));
}

/**
 * Null if a ticket is the way: without members, and for an agent, a browser or a ticket's runner. A
 * ticket would give any other device a right beside a role.
 */
export function howMemberGetsRight(
  here: DeviceInWorkspace,
  needed: NeededRights = { act: ROLE_RIGHTS.writer },
): UserText | null {
  const { authority, device, ports } = here;
  if (!authority.roster.isStarted) return null;
  const key = authority.roster.key(device);
  const member = memberOfDevice(authority, device)?.member;
  const change = (one: RosterMember): UserText => changeCommand(one, needed, ports?.clock.wallMs());
  if (member?.kind === 'ci')
    return howServerGetsRight(here, member) ?? howCiSystemGetsRight(member, change(member));
  if (key === null || member === undefined)
    return isUnattended(authority, device)
      ? null
      : askForInvitation(
          say`${elsewhere(wn('member add', ['NAME']))}, or ${elsewhere(wn('member invite', ['NAME']))} for a member’s device`,
        );
  const { name, kind, removedMs } = member;
  // An anchor has only one device, and so gets no invitation.
  const invite = kind === 'person' && removedMs === null ? wn('member invite', [name]) : null;
  if (key.endedMs !== null)
    return say`${removedMs === null ? 'this device' : name} was removed; ${askForInvitation(invite ?? elsewhere(wn('member add', ['NAME'])))}`;
  const again = invite === null ? '' : say`, or invite this device again (${invite})`;
  return say`see what ${name} may do: ${wn('member list', [name])}; an admin can change that (${change(member)})${again}; to fetch such a change: ${wn('sync')}`;
}

/** The `wn member set` that gives a member what it lacks. It names the rights if nothing is known to lack. */
function changeCommand(
  { name, kind, terms }: RosterMember,
  needed: NeededRights,
  nowMs = 0,
): UserText {
  const set = (flags: CommandFlags<'member set'>): UserText =>
    elsewhere(wn('member set', [name], flags));
  if ((terms.exp ?? Infinity) <= nowMs)
    return set({ expires: hasRights(terms.act, RIGHT_BITS.vote) ? '0' : '90d' });
  const act = terms.act | needed.act;
  const isFolderTooSmall = terms.scope.length > 1 && (act === terms.act || needed.inWholeWorkspace);
  const path = isFolderTooSmall ? '.' : null;
  if (act === terms.act && path !== null) return set({ path });
  if (act !== terms.act && hasRights(needed.act, RIGHT_BITS.admin))
    return set({ role: 'admin', path });
  const becomesWriter = terms.role === 'reader' && kind !== 'anchor' && act === ROLE_RIGHTS.writer;
  return set(becomesWriter ? { role: 'writer', path } : { act: rightsAsTyped(act), path });
}

/** A server only reads, and a new copy would lack its tag, its hooks and its link. Null for other copies. */
function howServerGetsRight(
  { config, ports }: DeviceInWorkspace,
  { name, removedMs, terms }: RosterMember,
): UserText | null {
  if (config === undefined || followedTagName(config) === null || removedMs !== null) return null;
  const isExpired = (terms.exp ?? Infinity) <= (ports?.clock.wallMs() ?? 0);
  const renew = isExpired ? say`${wn('member set', [name], { expires: '90d' })}, then ` : '';
  const commands = elsewhere(say`${renew}${wn('member invite', [name])}`);
  return say`ask an admin for a new secret (${commands}), and use it in this copy: ${wn('join', ['FILE'])}`;
}

/** A secret keeps the rights with which it was made, so a changed role needs a new secret. */
function howCiSystemGetsRight({ name, removedMs }: RosterMember, change: UserText): UserText {
  const how =
    removedMs === null
      ? say`an admin can change what ${name} may do (${change}), and make a new secret (${elsewhere(wn('member invite', [name]))})`
      : say`${name} was removed; ask an admin for a new secret (${elsewhere(wn('member add', ['NAME'], { ci: true }))})`;
  return say`${how}; then make a new copy, in a CI job: ${elsewhere(wn('join', ['FILE', 'DIR'], { as: 'NAME' }))}; on a server: ${elsewhere(wn('join', ['FILE', 'DIR']))}`;
}

function askForInvitation(command: UserText): UserText {
  return say`ask an admin for an invitation (${command}), and use it here: ${wn('join', ['FILE'])}`;
}

/** True for a runner, an agent or a browser. */
export function isUnattended(authority: Authority, device: DeviceId): boolean {
  const caps = authority.deviceOf(device).caps.flatMap((id) => authority.signedCap(id) ?? []);
  return caps.some(({ cap }) => isRunnerCap(cap)) || guestTicketOf(authority, device) !== null;
}
