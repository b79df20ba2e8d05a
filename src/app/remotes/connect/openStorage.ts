/** Opens a storage with the user's environment and settings. */
import type { FileStorage } from '../../../core/ports.js';
import type { StorageAddress } from '../../../node/storage/openFileStorage.js';
import type { Replica } from '../../../repo/replica.js';
import { remoteFile } from '../../../sync/remoteFiles.js';
import { cacheFile } from '../../../sync/storage/memory.js';
import type { Context } from '../../workspace/context.js';
import { sshCommand } from './sshCall.js';

/** `replica` keeps notes for the next time under the remote's name. Without it, there are none. */
export function openStorage(
  context: Context,
  address: StorageAddress,
  replica?: Replica,
  remote = '',
): FileStorage {
  const { env, interactive } = context;
  const ssh = sshCommand(context, replica?.config ?? null);
  const cache = replica ? cacheFile(replica.ports.storage, remoteFile(remote, 'stored')) : null;
  return context.network.openStorage(address, { env, interactive, ssh, cache });
}
