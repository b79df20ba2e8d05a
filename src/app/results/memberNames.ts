/** The names of members, beside those that devices give themselves. */
import { foldedName } from '../../caps/roster/records.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { memberBehind } from '../../repo/rights/api.js';

/** The recovery key's name. No device can take it. */
export const RECOVERY_KEY_NAME = 'recovery key';

const DERIVED_NAME_CHARS_MAX = 18;

/** Undefined if the workspace has no list of members. */
export function memberNameOf(replica: Replica, device: DeviceId): string | null | undefined {
  if (!replica.authority.roster.isStarted) return undefined;
  return memberBehind(replica, device)?.name ?? null;
}

/** The name that a device has given itself, or with which it was added. */
export function ownNameOf({ authority }: Replica, device: DeviceId): string | null {
  return authority.deviceOf(device).name ?? (authority.roster.key(device)?.label || null);
}

/** True if a device has the name of a person or CI system to which it doesn't belong. */
export function isNamedLikeOtherMember(replica: Replica, device: DeviceId): boolean {
  const { roster } = replica.authority;
  const name = roster.isStarted ? ownNameOf(replica, device) : null;
  const namesake = name === null ? null : roster.memberNamed(name.trim());
  if (namesake === null || namesake.kind === 'anchor') return false;
  return namesake.number !== memberBehind(replica, device)?.number;
}

/** Makes a valid name from a device's, which `isTaken` doesn't know. */
export function freeMemberName(from: string, isTaken: (folded: string) => boolean): string {
  const letters = from.normalize('NFC').replace(/[^\p{L}\p{M}\p{N}._@-]+/gu, '-');
  const short = [...letters.replace(/^[^\p{L}\p{N}]+|-+$/gu, '')].slice(0, DERIVED_NAME_CHARS_MAX);
  const base = short.join('') || 'member';
  let name = base;
  for (let count = 2; isTaken(foldedName(name)); count++) name = `${base}-${count}`;
  return name;
}
