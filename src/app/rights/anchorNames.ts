/**
 * An anchor has a device's name, and is also a remote. Plain screens call it by the remote's name, as
 * `wn sync` does. So the commands for members and devices take that name, too.
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { deviceAt, rightsOfDeviceAt } from '../remotes/learnedRemotes.js';
import type { RemoteNames } from '../remotes/remoteNames.js';
import { ownNameOf } from '../results/memberNames.js';
import { allCaps, holdersOf } from './chains.js';

/** Leaves out a name that a member or a device has, because a command would take it to mean that one. */
export function anchorNamesOf(replica: Replica): RemoteNames {
  const anchors = anchorsByRemote(replica);
  if (anchors.size === 0) return new Map();
  const { roster } = replica.authority;
  const taken = new Set([...holdersOf(allCaps(replica))].map((one) => ownNameOf(replica, one)));
  const free = [...anchors].filter(([name]) => !taken.has(name) && !roster.memberNamed(name));
  return new Map(free.reverse().map(([name, device]) => [showDevice(device), name]));
}

/** The devices of the anchors, by the names of their remotes. */
export function anchorsByRemote(replica: Replica): ReadonlyMap<string, DeviceId> {
  const isAnchor = (rights: number): boolean =>
    hasRights(rights, RIGHT_BITS.vote) && !hasRights(rights, RIGHT_BITS.write);
  return new Map(
    replica.config.remotes
      .filter(({ url }) => isAnchor(rightsOfDeviceAt(replica, url)))
      .map(({ name, url }) => [name, deviceAt(url)!]),
  );
}
