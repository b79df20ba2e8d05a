/** A machine has a device's name, and may also be a remote. A screen calls it by the remote's name. */
import { showDevice } from '../../core/model/ids.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import type { Repository } from '../workspace/repository.js';
import { endpointOrNull } from './endpoint.js';

/** By the `did:key:…` of the device. */
export type RemoteNames = ReadonlyMap<string, string>;

/** An SSH address or a folder names no device, so its last session does. */
export function remoteNamesOf({ replica, location }: Repository): RemoteNames {
  const names = new Map<string, string>();
  for (const remote of replica.config.remotes.toReversed()) {
    const device =
      endpointOrNull(remote, location.root)?.device ??
      lastDeviceAtRemote(replica.ports.storage, remote.name);
    if (device !== null && device !== replica.device) names.set(showDevice(device), remote.name);
  }
  return names;
}
