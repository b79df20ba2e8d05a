/**
 * When a storage's disk is unmounted, a folder of the same path can remain on the disk below, or
 * another disk can take its place. A sync would fill that folder, and take commits for delivered
 * that nobody else can get.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { bufferOf } from '../../core/bytes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { Mount } from '../../core/mounts.js';
import { say } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { lineage, pathInside, realPathOrNull } from '../../node/disk/nativePaths.js';
import { lastingIdOf, mountAround } from '../../node/workDir/mountPoints.js';
import type { Remote } from '../../repo/config/api.js';
import { readJsonCache, remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import { workspaceFolderName } from '../../sync/storage/names.js';
import type { Repository } from '../workspace/repository.js';

interface NotedDisk extends Mount {
  /** True once the storage on this disk has had files of this workspace. */
  readonly wasFilled: boolean;
}

/**
 * Throws `unreachable` if the storage's disk is away. A disk that has files of this workspace is
 * always right, since people rotate drives. Returns a function that notes the disk: call it after
 * an exchange.
 */
export async function refuseAbsentDisk(
  { replica, location }: Repository,
  { name, url }: Pick<Remote, 'name' | 'url'>,
  folder: string,
): Promise<() => Promise<void>> {
  const { storage } = replica.ports;
  const realFolder = realPathOrNull(folder);
  // The storage itself reports a missing folder.
  if (realFolder === null) return noteNothing;
  const folders = lineage(realFolder);
  const isFilled = (): boolean => existsSync(join(realFolder, workspaceFolderName(replica.ws)));
  const found = await loadNotedDisk(storage, name, realFolder);
  const noted = found !== null && folders.includes(found.path) ? found : null;
  const disk = mountAround(realFolder);
  const refusal = (message: string, choices: string): WnError =>
    new WnError('unreachable', message, {
      safe: 'nothing was exchanged',
      hint: say`${choices}: ${wn('remote set-url', [name, url])}`,
    });

  const isSame = noted?.id != null && lastingIdOf(noted.path) === noted.id;
  if (noted !== null && folders.indexOf(noted.path) > folders.indexOf(disk.path)) {
    // A service's sandbox may have shown this very folder as a mount of its own.
    if (isSame) return noteNothing;
    const choices = 'mount the disk; or to use the folder without it';
    throw refusal(`the disk of ${folder} isn’t mounted`, choices);
  }
  if (noted?.wasFilled === true && !(isSame && noted.path === disk.path) && !isFilled()) {
    const choices = 'mount the right disk; or to fill this one, such as a second backup drive';
    if (noted.id !== null)
      throw refusal(`${folder} is on another disk than at the last sync`, choices);
    // Without an id, only a subfolder shows that a disk is meant for the storage.
    if (disk.path === realFolder)
      throw refusal(`${folder} has none of the storage’s files, and may be another disk`, choices);
  }

  // The workspace's own disk can't be away.
  if (pathInside(disk.path, location.root) !== null) return noteNothing;
  return async () => {
    // A disk that has left during the exchange must not turn the note into that of an unused one.
    const now: NotedDisk = { ...disk, wasFilled: noted?.wasFilled === true || isFilled() };
    if (now.path === noted?.path && now.id === noted.id && now.wasFilled === noted.wasFilled)
      return;
    // An error of this disk must not hide the result of the exchange.
    await writeJsonCache(storage, remoteStatePath(name, 'disk'), now).catch(rethrowIfBug);
  };
}

/** Lets the next sync use whichever disk is there. */
export async function forgetDisk(storage: Storage, remote: string): Promise<void> {
  for (const file of ['disk', 'mounted'] as const)
    await storage.remove(remoteStatePath(remote, file));
}

function noteNothing(): Promise<void> {
  return Promise.resolve();
}

async function loadNotedDisk(
  storage: Storage,
  remote: string,
  folder: string,
): Promise<NotedDisk | null> {
  const noted = await readJsonCache<NotedDisk>(storage, remoteStatePath(remote, 'disk'));
  if (noted !== null) return noted;
  // A stored note may have only the mount point. An empty note stands for the storage's own folder.
  const point = await storage.read(remoteStatePath(remote, 'mounted'));
  return point && { path: bufferOf(point).toString() || folder, id: null, wasFilled: false };
}
