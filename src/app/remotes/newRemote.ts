/** Checks the place of a new remote, and makes its folder. */
import { existsSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { withFileErrors } from '../../node/disk/faults.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import { gitDataAround, gitFolder } from '../../node/workDir/gitCheckout.js';
import { isIgnored } from '../../tree/scan/ruleFiles.js';
import { repositoryLocationAt } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import { gitFolderAdvice } from './connect/storageAddress.js';
import { endpointOf } from './endpoint.js';

/**
 * Creates the folder of a new `file:` remote. Exchanges never do, since a missing folder then means
 * a missing disk. Throws `usage` for a place that isn't meant for wn's files, `exists` for a file,
 * and `not_found` if the parent folder is missing.
 */
export function prepareRemote(repository: Repository, url: string): void {
  const { folder: copy, storage } = endpointOf(url, repository.location.root);
  if (copy !== null && repositoryLocationAt(copy) === null) checkNotGitData(copy);
  if (storage?.kind === 'sftp' && /\.git\/?$/.test(storage.path)) {
    throw new WnError('usage', `${storage.path} is a Git repository, not a plain folder`, {
      safe: 'nothing was changed',
      hint: `to sync through its branches, use ssh${url.slice('sftp'.length)}`,
    });
  }
  if (storage?.kind !== 'folder') return;
  const { folder } = storage;
  const stat = statSync(folder, { throwIfNoEntry: false });
  if (stat?.isDirectory() === false) {
    throw new WnError('exists', `${folder} is no folder`, {
      safe: 'nothing was changed',
      hint: 'name another',
    });
  }
  const names = stat === undefined ? [] : withFileErrors(folder, () => readdirSync(folder));
  // Other devices may use this storage already.
  if (names.some((name) => /^[0-9a-f]{32}$/.test(name))) return;
  checkNotGitData(folder);
  checkIsFree(repository, folder);
  if (stat !== undefined) return;
  if (!existsSync(dirname(folder))) {
    throw new WnError('not_found', `there is no folder ${dirname(folder)}`, {
      safe: 'nothing was changed',
      hint: 'is its disk there, and is the name right?',
    });
  }
  withFileErrors(folder, () => mkdirSync(folder));
}

function checkNotGitData(folder: string): void {
  const git = gitDataAround(folder);
  if (git === null) return;
  throw new WnError('usage', `${git} is a Git repository, not a plain folder`, {
    safe: 'nothing was changed',
    hint: say`to sync through its branches, ${gitFolderAdvice(git)}`,
  });
}

function checkIsFree({ location, work }: Repository, folder: string): void {
  if (gitFolder(folder) !== null) {
    throw new WnError('usage', `${folder} is a Git checkout, not a plain folder`, {
      safe: 'nothing was changed',
      hint: 'give the address of its Git host, or a folder of its own',
    });
  }
  // Each sync would commit the storage's files, and store them there again.
  const inside = pathInside(location.root, folder);
  const isCommitted = inside !== null && !isIgnored(work.dir, inside, true);
  if (!isCommitted && pathInside(location.data, folder) === null) return;
  throw new WnError('usage', `${folder} is inside of this workspace`, {
    safe: 'nothing was changed',
    hint: 'name a folder outside of it',
  });
}
