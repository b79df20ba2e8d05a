/** Errors for missing rights. */
import type { Signer } from '../../core/model/crypto.js';
import { withHint, WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Authority } from './authority.js';

/** Throws `denied` if this copy was made with another key. */
export function checkSignerOwnsCopy(
  copy: DeviceId,
  signer: Signer | null,
): asserts signer is Signer {
  if (signer?.publicKey === copy) return;
  throw new WnError('denied', "this folder is another device's copy of the workspace", {
    hint: 'nothing was written; ask a member for a ticket (wn invite), and make a copy for this device with it: wn join TICKET NEW-FOLDER; after a new installation, name this folder instead',
  });
}

export interface DeviceInWorkspace {
  readonly authority: Pick<Authority, 'roster'>;
  readonly device: DeviceId;
}

/** With `here`, a member's device gets a hint that fits. */
export function denied(why: string, here?: DeviceInWorkspace): WnError {
  const next =
    (here && howMemberGetsRight(here)) ??
    'ask a member for a ticket (wn invite --act …) and use it here (wn join TICKET), or send that member the line that wn request prints';
  return new WnError('denied', why, { hint: `nothing was written; ${next}` });
}

/** For a refusal of this device by code that knows no members, and so advises a ticket. */
export function withMemberHint(error: WnError, here: DeviceInWorkspace): WnError {
  const advisesTicket = error.code === 'denied' && error.hint?.includes('wn invite') === true;
  const next = advisesTicket ? howMemberGetsRight(here) : null;
  return next === null ? error : withHint(error, `nothing was changed; ${next}`);
}

/** Null if the device has never belonged to a member. A ticket would give it a right beside its role. */
export function howMemberGetsRight({ authority, device }: DeviceInWorkspace): string | null {
  const key = authority.roster.key(device);
  const member = key && authority.roster.member(key.member);
  if (key === null || member?.kind !== 'person') return null;
  const { name, removedMs } = member;
  if (key.endedMs === null)
    return `see what ${name} may do: wn member list ${name}; an admin can change that (wn member set ${name}), or invite this device again (wn member invite ${name}); to fetch such a change: wn sync`;
  const how = removedMs === null ? `wn member invite ${name}` : 'wn member add NAME';
  return `${removedMs === null ? 'this device' : name} was removed; ask an admin for an invitation (${how}), and use it here: wn join FILE`;
}
