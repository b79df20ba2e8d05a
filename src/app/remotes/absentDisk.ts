/**
 * When a storage's disk is unmounted, a folder of the same path can remain on the disk below. A sync
 * would fill that folder, and take commits for delivered that nobody else can get.
 */
import { realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { bufferOf } from '../../core/bytes.js';
import { tryOr, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { lineage, pathInside } from '../../node/disk/nativePaths.js';
import { remoteStatePath } from '../../sync/remoteFiles.js';
import type { Repository } from '../workspace/repository.js';

/** Notes the mount point of the disk that holds `folder`. Throws `unreachable` if that disk is away. */
export async function refuseAbsentDisk(
  { replica, location }: Repository,
  remote: { readonly name: string; readonly url: string },
  folder: string,
): Promise<void> {
  const { storage } = replica.ports;
  const folders: readonly string[] = tryOr([], () => lineage(realpathSync(folder)));
  const disk = folders.findLast(isMountPoint);
  const notePath = remoteStatePath(remote.name, 'mounted');
  const note = await storage.read(notePath);
  // An empty note stands for the storage's own folder.
  const noted = note && (bufferOf(note).toString() || folders.at(-1));
  if (noted && folders.indexOf(noted) > folders.indexOf(disk ?? '')) {
    const addAgain = say`${wn('remote remove', [remote.name])} && ${wn('remote add', [remote.name, remote.url])}`;
    throw new WnError('unreachable', `the disk of ${folder} isn’t mounted`, {
      safe: 'nothing was exchanged',
      hint: say`mount the disk; or to use the folder without it: ${addAgain}`,
    });
  }
  // The workspace's own disk can't be away.
  if (disk !== undefined && disk !== noted && pathInside(disk, location.root) === null)
    await storage.replace(notePath, Buffer.from(disk), false);
}

function isMountPoint(folder: string): boolean {
  return tryOr(false, () => statSync(folder).dev !== statSync(dirname(folder)).dev);
}
