/** Checks the names of members, and finds a member by one. */
import { type RosterMember } from '../../caps/roster/records.js';
import type { Roster } from '../../caps/roster/roster.js';
import { orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { anchorsByRemote } from '../rights/anchorNames.js';
import { memberBehind } from '../../repo/rights/api.js';

export const NAME_CHARS_MAX = 40;
/** Without spaces and brackets, so that no name reads like the rest of a line in `wn log`. */
const NAME = /^[\p{L}\p{N}][\p{L}\p{M}\p{N}._@-]*$/u;

/** Returns the name in its normal form. Throws `invalid`. */
export function checkedMemberName(typed: string): string {
  const name = typed.normalize('NFC');
  if (NAME.test(name) && name.length <= NAME_CHARS_MAX) return name;
  const shown = JSON.stringify(typed.slice(0, NAME_CHARS_MAX));
  throw new WnError('invalid', `${shown} can’t be a member’s name`, {
    safe: 'nothing was changed',
    hint: `a name has up to ${NAME_CHARS_MAX} letters, digits and the signs . _ @ -, such as ann.lee`,
  });
}

/** Throws `not_found` before `wn member init`. */
export function startedRoster({ authority: { roster } }: Replica): Roster {
  if (roster.isStarted) return roster;
  throw new WnError('not_found', 'this workspace has no list of members yet', {
    safe: 'nothing was changed',
    hint: say`to see what it would be, and to begin it: ${wn('member init')}`,
  });
}

/** Throws `not_found`. */
export function findMember(
  replica: Replica,
  name: string,
  { orRemoved = false } = {},
): RosterMember {
  const member =
    startedRoster(replica).memberNamed(name.normalize('NFC')) ?? anchorAt(replica, name);
  if (member !== null && (orRemoved || member.removedMs === null)) return member;
  const message = member === null ? `no member is called ${name}` : `${member.name} was removed`;
  throw new WnError('not_found', message, {
    safe: 'nothing was changed',
    hint: say`see the names with ${wn('member list')}, or add a member: ${wn('member add', ['NAME'])}`,
  });
}

/** The anchor that answers at the remote with this name. */
function anchorAt(replica: Replica, remote: string): RosterMember | null {
  const device = anchorsByRemote(replica).get(remote);
  const member = device === undefined ? null : memberBehind(replica, device);
  return member?.kind === 'anchor' ? member : null;
}

/**
 * Call this before a fetch, and the returned function after it. Members can rename themselves, so a
 * name keeps the meaning that it had in the user's list.
 */
export function pinMember(
  replica: Replica,
  name: string,
  options: { readonly orRemoved?: boolean } = {},
): () => RosterMember {
  const known = orNull(() => findMember(replica, name));
  return () => {
    const now = known && replica.authority.roster.member(known.number);
    return now?.removedMs === null ? now : findMember(replica, name, options);
  };
}

/** The member to which this device belongs now. Null for a device with only a ticket's right. */
export function ownMember({ authority: { roster }, device }: Replica): RosterMember | null {
  const key = roster.key(device);
  return key?.endedMs === null ? roster.member(key.member) : null;
}

/** The owners, whom one command can't remove, and this device's own member. */
export function namesOfOwnersAndSelf(replica: Replica): readonly string[] {
  const { roster } = replica.authority;
  const owners = (roster.head?.owners ?? []).map((number) => roster.member(number));
  return [...owners, ownMember(replica)].flatMap((member) => member?.name ?? []);
}
