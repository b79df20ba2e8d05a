/** Opens the storage at an address. Each kind of address has one adapter in this folder. */
import type { CacheFile, FileStorage } from '../../core/ports.js';
import type { SshLocation } from '../ssh/sshArguments.js';
import { readAwsConfig } from './awsConfig.js';
import { FolderStorage } from './folderStorage.js';
import { openGitTransport, type GitTransportOptions } from './git/openGitTransport.js';
import { GitStorage, type GitFetchOptions } from './gitStorage.js';
import { S3Storage, type S3Location } from './s3Storage.js';
import { SftpStorage } from './sftpStorage.js';

interface GitBranchPrefix {
  /** What the names of the storage's branches begin with, if not `wn`. No slash at the end. */
  readonly branchPrefix?: string;
}

export type StorageAddress =
  | {
      readonly kind: 'folder';
      /** Absolute. */
      readonly folder: string;
    }
  | (GitBranchPrefix & {
      readonly kind: 'git-https';
      /** It may name a user, but no password. */
      readonly url: string;
    })
  | ({
      readonly kind: 's3';
      /** Null for those of the AWS configuration. */
      readonly endpoint: string | null;
      readonly region: string | null;
    } & S3Location)
  | ({
      readonly kind: 'git-ssh';
      /** As the user wrote it, because Git's `insteadOf` rules compare the text. */
      readonly url: string;
    } & SshLocation &
      GitBranchPrefix)
  | ({ readonly kind: 'sftp' } & SshLocation);

export interface StorageOptions extends GitTransportOptions, GitFetchOptions {
  /** Null if nothing can be kept between runs. Then more is requested. */
  readonly cache: CacheFile | null;
  /** For the files of a folder. Default: the process's. */
  readonly umask?: number | undefined;
}

/** Connects at the first request. */
export function openFileStorage(address: StorageAddress, options: StorageOptions): FileStorage {
  const { env, ssh } = options;
  if (address.kind === 'folder') return new FolderStorage(address.folder, options.umask);
  if (address.kind === 'sftp') return new SftpStorage(address, ssh);
  if (address.kind === 's3') {
    const config = readAwsConfig(env);
    const region = address.region ?? config.region;
    const endpoint = address.endpoint ?? config.endpoint;
    return new S3Storage(address, { ...config, region, endpoint }, options.pause, env);
  }
  const transport = openGitTransport(address.url, options);
  return new GitStorage(transport, options.cache, address.branchPrefix, options);
}
