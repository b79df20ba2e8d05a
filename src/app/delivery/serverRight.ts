/** Tells a server that somebody has removed from one that has only lost its ticket. */
import { leafOf, nearestEnrolled, type CapChain } from '../../caps/attenuate.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';

export function hasRight({ authority, ports }: Replica, device: DeviceId): boolean {
  return authority.capsInForce(device, ports.clock.wallMs()).length > 0;
}

/** True if the device has no right, and its last one was itself revoked, or its member removed. */
export function wasRemoved(replica: Replica, device: DeviceId): boolean {
  if (hasRight(replica, device)) return false;
  const { revocations, roster } = replica.authority;
  const chain = chainsOf(replica, device).at(-1);
  if (chain === undefined) return true;
  if (revocations.of(chain, null, ({ cap }) => cap === leafOf(chain).id) !== null) return true;
  const enrolment = nearestEnrolled(chain)?.enrolment;
  return enrolment !== undefined && roster.member(enrolment.member)?.removedMs != null;
}

/** Null unless all rights of the device have ended. */
export function rightEndedAgoMs(replica: Replica, device: DeviceId): number | null {
  if (hasRight(replica, device)) return null;
  const endMs = Math.max(...chainsOf(replica, device).map((chain) => endOf(replica, chain)));
  const agoMs = Math.floor(replica.ports.clock.wallMs() - endMs);
  return Number.isFinite(agoMs) ? Math.max(0, agoMs) : null;
}

function chainsOf({ authority }: Replica, device: DeviceId): readonly CapChain[] {
  const chains = authority.deviceOf(device).caps.map((id) => authority.chainOf(id));
  return chains.filter((chain) => chain !== null);
}

function endOf({ authority, history }: Replica, chain: CapChain): number {
  const revocation = authority.revocations.of(chain, null, ({ byRoster }) => !byRoster);
  return Math.min(
    leafOf(chain).cap.exp ?? Infinity,
    nearestEnrolled(chain)?.enrolment?.endings[0]?.timeMs ?? Infinity,
    revocation === null ? Infinity : hlcMs(history.commit(revocation.at).header.hlc),
  );
}
