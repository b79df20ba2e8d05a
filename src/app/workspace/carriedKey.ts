/**
 * A user without a home folder has only a temporary one, which the system may empty at any time. So
 * each of that user's copies carries the device's key.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { createFileIfAbsent } from '../../node/disk/durable.js';
import { deviceHomeFolder, deviceKeyFiles, hasDeviceKey } from '../../node/home.js';
import type { ReplicaPorts } from '../../repo/replica.js';
import type { Context } from './context.js';
import { ownDeviceFolder, type RepositoryLocation } from './location.js';

/** This empty file tells the user's key from that of an agent, which is in the same place. */
const CARRIED = 'device/carried';

/** Gives a new copy the key from the temporary home. Throws `unsafe_mode` on a disk like FAT. */
export async function carryKey(
  { env, stderr, quiet }: Context,
  { storage, isOthers }: ReplicaPorts,
): Promise<void> {
  const home = deviceHomeFolder(env);
  if (!hasDeviceKey(home) || (await storage.size(CARRIED)) !== null) return;
  if (isOthers === true) {
    throw new WnError(
      'unsafe_mode',
      'this user has no home folder, and this disk can’t keep a key private',
      {
        hint: 'set WN_HOME to a lasting folder that only this user can write',
      },
    );
  }
  for (const [name, bytes] of deviceKeyFiles(home)) await storage.create(`device/${name}`, bytes);
  await storage.create(CARRIED, new Uint8Array());
  if (quiet) return;
  await stderr.write(
    'wn can’t write to a home folder, so the device’s key is kept in .wn/device, and whoever copies .wn gets it; WN_HOME names another place\n',
  );
}

/** Refills an emptied temporary home, so that further copies belong to the same device. */
export async function restoreCarriedKey(
  home: string,
  from: RepositoryLocation | null,
): Promise<void> {
  if (from === null || !existsSync(join(from.data, CARRIED))) return;
  for (const [name, bytes] of deviceKeyFiles(ownDeviceFolder(from)))
    await createFileIfAbsent(join(home, name), bytes);
}

/** A new key would be no use in such a copy, and would hide that the user's home is out of reach. */
export function unreachableHomeError(known: string): WnError {
  return new WnError('unreadable', `this copy’s key is in ${known}, but HOME doesn’t lead there`, {
    safe: 'nothing was changed',
    hint: say`set WN_HOME to that folder; if the key is lost, set WN_HOME to a new folder, and join again here: ${wn('join', ['TICKET', '.'])}`,
  });
}
