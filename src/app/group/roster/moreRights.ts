/**
 * The one check before a key gets more rights in a workspace with members. Each change of the roster
 * passes it, and so does each ticket and grant. The roster's own rules can't make it: they see no
 * classic capability, and can't change within a format.
 */
import { RIGHT_BITS, hasRights } from '../../../caps/acts.js';
import { nearestEnrolled } from '../../../caps/attenuate.js';
import { isRunnerCap, type Cap } from '../../../caps/cap.js';
import { managesRole, type MemberRole } from '../../../caps/enrolment.js';
import { ANCHOR_RIGHTS, exceedsTerms } from '../../../caps/roster/terms.js';
import { WnError } from '../../../core/errors.js';
import type { CapId, DeviceId } from '../../../core/model/ids.js';
import { elsewhere, wn } from '../../../core/hints/commandLine.js';
import { say, type UserText } from '../../../core/phrase.js';
import type { Replica } from '../../../repo/replica.js';
import { guestTicketOf } from '../../../repo/rights/api.js';
import { ownNameOf } from '../../results/memberNames.js';
import { isAnchorGuestName } from '../../workspace/guest.js';

/** A key that a program or a server holds, and not a person. */
export type UnattendedKey = 'browser' | 'guest' | 'anchor' | 'runner';

const UNATTENDED_TEXT: Readonly<Record<UnattendedKey, string>> = {
  browser: 'an anchor keeps the key of a browser',
  guest: 'that key is an agent’s or a browser’s',
  anchor: 'that key is an anchor’s',
  runner: 'that key is a CI job’s',
};

/** Null for a key that may be a person's. */
export function unattendedKind(replica: Replica, key: DeviceId): UnattendedKey | null {
  const { authority } = replica;
  // Whoever types a command here is a person, whatever the device is called.
  if (key === replica.device || key === authority.genesis()?.creator) return null;
  // A key with a label has come by an invitation or a pairing, whatever it was used for before.
  const label = authority.roster.key(key)?.label;
  if (label) return isAnchorGuestName(label) ? 'browser' : null;
  const classic = authority
    .deviceOf(key)
    .caps.flatMap((id) => authority.chainOf(id)?.at(-1)?.cap ?? [])
    .filter(({ isMember }) => isMember !== true);
  if (classic.length === 0) return null;
  if (isAnchorGuestName(ownNameOf(replica, key) ?? '')) return 'browser';
  if (guestTicketOf(authority, key) !== null) return 'guest';
  if (classic.every(isRunnerCap)) return 'runner';
  const onlyVotes =
    classic.some(({ act }) => act === ANCHOR_RIGHTS) &&
    classic.every(({ act }) => hasRights(ANCHOR_RIGHTS, act));
  return onlyVotes ? 'anchor' : null;
}

export type RightsGain =
  /** The roster's rules have checked who gives it. */
  | { readonly way: 'roster'; readonly cap: Cap }
  /** To the device `cap.aud`. */
  | { readonly way: 'grant'; readonly cap: Cap }
  /** To anybody who gets the ticket, or to a browser at an anchor. `parent` is the giver's capability. */
  | { readonly way: 'ticket' | 'browser'; readonly act: number; readonly parent: CapId };

/** Throws `denied`. Does nothing in a workspace that has no members and gets none. */
export function checkMoreRights(replica: Replica, gain: RightsGain): void {
  if (gain.way !== 'roster' && !replica.authority.roster.isStarted) return;
  const isAdmin = hasRights('cap' in gain ? gain.cap.act : gain.act, RIGHT_BITS.admin);
  const named = gain.way === 'browser' ? gain.way : null;
  const unattended = 'cap' in gain ? unattendedKind(replica, gain.cap.aud) : named;
  if (isAdmin && unattended !== null) {
    throw refusal(
      `${UNATTENDED_TEXT[unattended]}, so it can’t get the rights of an admin or owner`,
      'give it at most the rights of a writer',
    );
  }
  if (gain.way === 'roster') return;
  const giver = roleBehind(replica, 'cap' in gain ? (gain.cap.prf ?? '') : gain.parent);
  if (isAdmin && giver !== 'owner') {
    throw refusal(
      'only owners can give the right admin',
      say`leave it out of --act, or ask an owner to run: ${elsewhere(wn('member add', ['NAME'], { role: 'admin' }))}`,
    );
  }
  if (gain.way === 'grant') checkGrantToMember(replica, gain.cap, giver);
}

/** Only those who could change a member's role may give one of its devices more than that role. */
function checkGrantToMember({ authority, device }: Replica, cap: Cap, giver: MemberRole): void {
  const key = cap.aud === device ? null : authority.roster.key(cap.aud);
  const member = key && authority.roster.member(key.member);
  if (key === null || member === null || managesRole(giver, member.terms.role)) return;

  if (key.endedMs !== null) {
    throw refusal(
      `that device of ${member.name} was removed, and this device can’t let it in again`,
      say`ask an admin or owner for an invitation: ${elsewhere(wn('member invite', ['NAME']))}`,
    );
  }
  if (!exceedsTerms(cap, member.terms)) return;
  throw refusal(
    `that device belongs to ${member.name}, whose role allows less`,
    say`ask an admin or owner to change that: ${elsewhere(wn('member set', [member.name], { role: 'ROLE' }))}`,
  );
}

/** The recovery key counts as an owner, and so does a right that it has given itself. */
function roleBehind({ authority }: Replica, id: CapId): MemberRole {
  const chain = authority.chainOf(id) ?? [];
  const enrolment = nearestEnrolled(chain)?.enrolment;
  if (enrolment?.kind === 'recovery' && chain.length <= 2) return 'owner';
  const key = authority.roster.key(chain.at(-1)?.cap.aud ?? '');
  return (key?.endedMs === null && authority.roster.member(key.member)?.terms.role) || 'reader';
}

function refusal(message: string, next: UserText): WnError {
  return new WnError('denied', message, { safe: 'nothing was changed', hint: next });
}
