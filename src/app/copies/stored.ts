/** Finds a workspace in a storage, with the keys that a device or a ticket has to its files. */
import { WnError } from '../../core/errors.js';
import type { WorkspaceId } from '../../core/model/ids.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import { openStorage } from '../remotes/connect/openStorage.js';
import type { Context } from '../workspace/context.js';
import { unsealKeysFile, withKeysFromFile } from '../../sync/storage/keys.js';
import { EMPTY_STORAGE_STATE, type KnownStorageState } from '../../sync/storage/memory.js';
import { workspaceFolderName, keyFilesIn } from '../../sync/storage/names.js';

export interface WorkspaceInStorage {
  readonly workspace: WorkspaceId;
  readonly name: string;
  readonly memory: KnownStorageState;
}

/**
 * `workspace` is null if it isn't known yet. Throws `denied` if `seed` opens no key file there, and
 * `usage` if it opens those of several workspaces.
 */
export async function findWorkspaceInStorage(
  context: Context,
  address: StorageAddress,
  seed: Uint8Array,
  workspace: WorkspaceId | null,
): Promise<WorkspaceInStorage> {
  const storage = openStorage(context, address);
  const found = new Map<WorkspaceId, WorkspaceInStorage>();
  try {
    const files = await storage.list(workspace === null ? '' : workspaceFolderName(workspace));
    for (const { name: file, writer, tag } of keyFilesIn(files)) {
      const bytes = await storage.get(file);
      const given = bytes && unsealKeysFile(bytes, seed);
      if (given === null || (workspace ?? given.workspace) !== given.workspace) continue;
      const { memory } = found.get(given.workspace) ?? { memory: EMPTY_STORAGE_STATE };
      const keyFiles = { ...memory.keyFiles, [writer]: tag };
      const known = { ...memory, keyFiles, keys: withKeysFromFile(memory.keys, given) };
      found.set(given.workspace, { workspace: given.workspace, name: given.name, memory: known });
    }
  } finally {
    await storage.close();
  }
  const [only, another] = found.values();
  if (only === undefined) throw noKey(workspace !== null);
  if (another === undefined) return only;
  throw new WnError('usage', `this storage has ${found.size} workspaces of this device`, {
    hint: 'nothing was changed; run wn invite in the one that you want, and here wn join TICKET',
  });
}

function noKey(hasTicket: boolean): WnError {
  const hint = hasTicket
    ? 'nothing was changed; run wn sync on the device that made the ticket, wait until its files have arrived, and join again'
    : 'nothing was changed; a new device joins with a ticket: run wn invite on another device, and here wn join TICKET';
  return new WnError(
    'denied',
    `this storage has no workspace for this ${hasTicket ? 'ticket' : 'device'} yet`,
    { hint },
  );
}
