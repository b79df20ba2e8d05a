/**
 * A storage at the top of a disk leaves its folder behind when the disk is unmounted. A sync would fill
 * that folder, and take commits for delivered that nobody else can get.
 */
import { realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { remoteStatePath } from '../../sync/remoteFiles.js';

/** Notes whether `folder` is a mount point. Throws `unreachable` if it was one, and is none now. */
export async function refuseAbsentDisk(
  storage: Storage,
  remote: { readonly name: string; readonly url: string },
  folder: string,
): Promise<void> {
  const note = remoteStatePath(remote.name, 'mounted');
  const isMounted = tryOr(null, () => isMountPoint(folder));
  if (isMounted === null || isMounted === ((await storage.size(note)) !== null)) return;
  if (isMounted) return storage.replace(note, new Uint8Array(), false);
  const addAgain = say`${wn('remote remove', [remote.name])} && ${wn('remote add', [remote.name, remote.url])}`;
  throw new WnError('unreachable', `the disk of ${folder} isn’t mounted`, {
    safe: 'nothing was exchanged',
    hint: say`mount the disk; or to use the folder without it: ${addAgain}`,
  });
}

function isMountPoint(folder: string): boolean {
  const real = realpathSync(folder);
  return statSync(real).dev !== statSync(dirname(real)).dev;
}
