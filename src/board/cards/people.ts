/** Lists and revokes the devices and open invitations of a workspace, for the board. */
import type { SignedCap } from '../../caps/cap.js';
import { parseDevice, showId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import {
  rightResult,
  rightText,
  showTimeOrNull,
  whyNotInForce,
} from '../../app/results/capabilities.js';
import { allCaps, capByPrefix } from '../../app/rights/chains.js';
import { listDevices } from '../../app/rights/devices.js';
import { RevocationPlan } from '../../app/rights/revocationPlan.js';
import { CapHolderLookup } from '../../app/rights/holders.js';
import { revoke, allCapsOfDevice } from '../../app/rights/revoke.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { Invitation, DevicesAndInvitations } from './types.js';

export function loadDevicesAndInvitations(replica: Replica): DevicesAndInvitations {
  const holders = new CapHolderLookup(replica);
  const { items } = listDevices(replica, { limit: 0, after: undefined });
  const devices = items.map(({ device, name, self, right, by, byName, lastWriteAt }) => ({
    ...{ device, name, you: self },
    right: right === null ? null : rightText(right),
    valid: right?.valid === true,
    invitedBy: by === null ? null : { device: by, name: byName },
    lastWrite: lastWriteAt,
    revocable:
      !self &&
      right?.valid === true &&
      mayEnd(replica, allCapsOfDevice(replica, parseDevice(device))),
  }));
  return { devices, pending: pendingIn(replica, holders) };
}

/** Tickets that are valid, and that nobody has joined with yet. */
function pendingIn(replica: Replica, holders: CapHolderLookup): readonly Invitation[] {
  const all = allCaps(replica);
  const used = new Set(all.map(({ cap }) => cap.prf));
  return all
    .filter(({ id, cap }) => !used.has(id) && holders.kindOf(cap.aud) === 'ticket')
    .filter((signed) => whyNotInForce(replica, signed) === null)
    .map((signed) => {
      const giver = holders.giverOf(signed);
      const by = giver === null ? null : holders.show(giver);
      return {
        id: showId(signed.id),
        right: rightText({ ...rightResult(replica, signed), expires: null }),
        invitedBy: by && { device: by.device, name: by.deviceName },
        until: showTimeOrNull(signed.cap.exp),
        revocable: mayEnd(replica, [signed]),
      };
    });
}

function mayEnd(replica: Replica, caps: readonly SignedCap[]): boolean {
  const ending = new RevocationPlan(replica, new CapHolderLookup(replica), caps, null);
  return caps.some((signed) => ending.mayEnd(signed));
}

/** Ends the rights of a device (`did:key:…`), or an invitation. Throws `denied` or `invalid`. */
export async function revokeDeviceOrInvitation(
  context: Context,
  repository: Repository,
  id: string,
): Promise<void> {
  const { replica } = repository;
  const isDevice = id.startsWith('did:key:');
  const caps = isDevice ? allCapsOfDevice(replica, parseDevice(id)) : [capByPrefix(replica, id)];
  const options = { since: null, withInvited: false, withTickets: isDevice, force: false };
  await revoke(context, repository, caps, isDevice ? id : 'this invitation', options);
}
