/** A new member's device asks the group to enrol it. So it must reach whatever decides. */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { loneRepositoryOf } from '../group/sshVoter.js';
import { storageAddressOf } from '../remotes/decidingStorage.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';
import type { Remote } from '../../repo/config/api.js';

/** Null if nothing is missing. */
export async function commandToLetRemoteDecide(
  repository: Repository,
  addresses?: readonly string[],
): Promise<UserText | null> {
  const name = await remoteThatShouldDecide(repository, addresses);
  return name === null ? null : wn('anchors add', [name]);
}

/**
 * The name of the remote at which the others meet, if this device still decides alone. With
 * `addresses`, only those remotes count.
 */
export async function remoteThatShouldDecide(
  { replica, location }: Repository,
  addresses?: readonly string[],
): Promise<string | null> {
  const { configuration } = (await openLedger(replica)).state;
  if (loneRepositoryOf(configuration)?.device !== replica.device) return null;
  const canDecide = (remote: Remote): boolean => {
    const { ssh = null, storage = null } = endpointOrNull(remote, location.root) ?? {};
    if (storage !== null) return storage.kind !== 'folder';
    const device = lastDeviceAtRemote(replica.ports.storage, remote.name);
    return ssh !== null && device !== null && device !== replica.device;
  };
  const remote = replica.config.remotes
    .filter(({ url }) => addresses?.includes(url) ?? true)
    .find(canDecide);
  return remote?.name ?? null;
}

/** A `file:` folder never decides. A device whose key is known needs no decision when it joins. */
export async function onlyFoldersWarning(
  { replica }: Repository,
  member: string,
  addresses: readonly string[],
): Promise<readonly UserText[]> {
  if (!addresses.every((url) => storageAddressOf(url)?.kind === 'folder')) return [];
  if (loneRepositoryOf((await openLedger(replica)).state.configuration) === null) return [];
  return [
    say`an invitation doesn’t work through a file: folder alone; instead run ${elsewhere(wn('id'))} on the new device, then here: ${wn('member invite', [member], { key: 'KEY' })}`,
  ];
}

export function decidingPlaceText(command: UserText): UserText {
  return say`only this copy decides on members, so nobody can join through your remote yet; first run: ${command}`;
}
