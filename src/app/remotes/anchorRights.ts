/** Tells an anchor from a member's device by the rights that it was given. */
import { ANCHOR_RIGHTS } from '../../caps/roster/terms.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';

/** True for a device that was let in to vote, and is neither a person's nor ever had other rights. */
export function hasOnlyAnchorRights(replica: Replica, device: DeviceId): boolean {
  const { roster } = replica.authority;
  const key = roster.key(device);
  const isOfMember = key !== null && roster.member(key.member)?.kind !== 'anchor';
  return !isOfMember && rightsOfDevice(replica, device) === ANCHOR_RIGHTS;
}

export function rightsOfDevice({ authority }: Replica, device: DeviceId | null): number {
  const caps = device === null ? [] : authority.deviceOf(device).caps;
  return caps.reduce((rights, id) => rights | (authority.signedCap(id)?.cap.act ?? 0), 0);
}
