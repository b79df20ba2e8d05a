/** Opens a storage with the user's environment and settings. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { CacheFile, FileStorage } from '../../../core/ports.js';
import type { StorageAddress, StorageOptions } from '../../../node/storage/openFileStorage.js';
import { remoteDownloadsPath, remoteStatePath } from '../../../sync/remoteFiles.js';
import { cacheFile } from '../../../sync/storage/memory.js';
import type { Context } from '../../workspace/context.js';
import { logDebug } from '../../workspace/debugLog.js';
import type { Repository } from '../../workspace/repository.js';
import { sshCommand } from './sshCall.js';
import { hash } from 'node:crypto';
import { deviceHomeFolder } from '../../../node/home.js';
import { RequestPause } from '../../../node/net/requestPause.js';
import { isSlotWriter, workspaceFolderName } from '../../../sync/storage/names.js';
import { omitsFolders } from '../../../repo/omittedFolders.js';

type Copy = Pick<Repository, 'replica' | 'location'>;

type AdapterOptions = Omit<StorageOptions, 'env' | 'folder' | 'user' | 'ssh'>;

interface StorageUse {
  readonly isCached?: boolean;
  /** See `storageTurn.ts`. */
  readonly isOvertaking?: boolean;
  readonly needsOnlySlots?: boolean;
  /** How long a request may wait if the service asks for a pause. */
  readonly waitMsMax?: number | undefined;
}

/** The adapter caches what it has read, under the name of the `remote`. */
export function openStorage(
  context: Context,
  address: StorageAddress,
  here: Copy,
  remote: string,
  { isCached = true, isOvertaking = false, needsOnlySlots = false, waitMsMax }: StorageUse = {},
): FileStorage {
  const cache = isCached ? cacheOf(here, remote) : null;
  const downloads = join(here.location.data, remoteDownloadsPath(remote));
  const pause = cacheFile(here.replica.ports.storage, remoteStatePath(remote, 'pause'));
  // An overtaking exchange must not begin the download that it overtakes once more.
  const onlySlots = needsOnlySlots || (isOvertaking && existsSync(downloads));
  const options: AdapterOptions = {
    cache: cache && isOvertaking ? { ...cache, save: () => Promise.resolve() } : cache,
    downloads: isOvertaking || onlySlots ? undefined : downloads,
    isFetched: onlySlots ? (folder) => folder.split('/').some(isSlotWriter) : undefined,
    defersLargeFiles: omitsFolders(here.replica.config),
    workspaceFolder: workspaceFolderName(here.replica.ws),
    pause: new RequestPause(pause, waitMsMax),
  };
  return openAdapter(context, address, options, here);
}

/**
 * A storage that was opened before there was a copy, to find its workspace. The new copy's first
 * exchange takes it over, since a Git storage has already fetched all files by then.
 */
export class OpenedStorage {
  readonly storage: FileStorage;
  private cache: CacheFile | null = null;

  constructor(context: Context, address: StorageAddress, defersLargeFiles = false) {
    const name = hash('sha256', JSON.stringify(address), 'hex').slice(0, 32);
    this.storage = openAdapter(context, address, {
      cache: { load: async () => null, save: async (bytes) => this.cache?.save(bytes) },
      // A clone that fails leaves no folder, so its download waits in the device's home.
      downloads: join(deviceHomeFolder(context.env), 'downloads', name),
      defersLargeFiles,
    });
  }

  /** Returns the storage at the first call, and the caller closes it. Later calls get null. */
  take(here: Copy, remote: string): FileStorage | null {
    if (this.cache !== null) return null;
    this.cache = cacheOf(here, remote);
    return this.storage;
  }

  async closeUnlessTaken(): Promise<void> {
    if (this.cache === null) await this.storage.close();
  }
}

function cacheOf({ replica }: Copy, remote: string): CacheFile {
  return cacheFile(replica.ports.storage, remoteStatePath(remote, 'stored'));
}

/** Without `here`, for a caller that has no copy. */
export function openAdapter(
  context: Context,
  address: StorageAddress,
  options: AdapterOptions,
  here?: Copy,
): FileStorage {
  if (address.kind !== 'folder') context.warm?.beforeLogin();
  const { env, umask } = context;
  const folder = here?.location.root ?? context.cwd;
  const ssh = sshCommand(context, here?.replica.config ?? null);
  logDebug(context, 'connection', () => `opening ${describeStorage(address)}`);
  return context.network.openStorage(address, {
    env,
    umask,
    folder,
    user: context,
    ssh,
    ...options,
  });
}

function describeStorage(address: StorageAddress): string {
  switch (address.kind) {
    case 'folder':
      return `the folder ${address.folder}`;
    case 'git-https':
      return address.url;
    case 's3':
      return `s3://${address.bucket}/${address.folder} at ${address.endpoint ?? 'the configured endpoint'}`;
    case 'git-ssh':
    case 'sftp':
      return `${address.path} at ${address.host} by ${address.kind}`;
  }
}
