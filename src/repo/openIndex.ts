/** Finds out whether the index on disk can be used. */
import { isDamagedIndexError, WnError } from '../core/errors.js';
import { commandName } from '../core/hints/commandName.js';
import type { KeyValue } from '../core/ports.js';
import { isIndexFromThisBoot, removeBootId } from './bootId.js';
import { INDEX_VERSION, key, Tables } from './index/tables.js';
import { INDEX_VERSION_REBUILDING, storedIndexVersion } from './index/version.js';
import { fitsRepository } from './indexCopy.js';
import type { Replica } from './replica.js';
import type { ReplicaState, ReplicaStatePorts } from './replicaState.js';

export const INDEX_REBUILT = 'rebuilt the index, which was damaged; nothing is lost';

/** Null if there is no valid index. One that is being rebuilt in place is valid. Throws `damage`. */
export async function openValidIndex(ports: ReplicaStatePorts): Promise<KeyValue | null> {
  // After a reboot the index may lack its last writes, so it isn't even opened.
  if (!(await isIndexFromThisBoot(ports))) return null;
  const stored = await ports.openIndex(false);
  const tables = new Tables(stored);
  const version = await tables.orClose(async () => storedIndexVersion(tables));
  if (version === INDEX_VERSION || version === INDEX_VERSION_REBUILDING) return stored;
  await stored.close();
  return null;
}

/** `partial` if a long fold has written only a part of its commits. */
export function stateOfIndex(tables: Tables): 'whole' | 'partial' | 'rebuilding' {
  if (storedIndexVersion(tables) !== INDEX_VERSION) return 'rebuilding';
  return tables.has(key.meta('partial')) ? 'partial' : 'whole';
}

/** True from before another process changes the logs, until this replica has the rebuilt index. */
export function isBeingRebuilt({ tables }: ReplicaState): boolean {
  return tables.isWiped || storedIndexVersion(tables) === INDEX_VERSION_REBUILDING;
}

/** Needs the writer lock. No other process opens the new index until `writeBootId`. */
export async function openEmptyIndex(ports: ReplicaStatePorts): Promise<KeyValue> {
  await removeBootId(ports);
  return ports.openIndex(true);
}

/**
 * Opens the index that replaces a running replica's: the one that another process has built, or else
 * an empty one. Needs the writer lock. Throws `failed` if the repository itself was replaced.
 */
export async function openSuccessor(
  replica: ReplicaState,
): Promise<{ stored: KeyValue; isEmpty: boolean; wasDamaged: boolean }> {
  const { tables, ports, purges } = replica;
  purges.refresh();
  // A purge rewrites the logs, and a damaged index can't be compared with them.
  if (purges.isEmpty && !(await fitsRepository(replica)) && !tables.isDamaged)
    throw replacedRepositoryError();
  const found = tables.isWiped ? await catchIndexDamage(() => openValidIndex(ports)) : 'damaged';
  if (found !== null && found !== 'damaged')
    return { stored: found, isEmpty: false, wasDamaged: false };
  return { stored: await openEmptyIndex(ports), isEmpty: true, wasDamaged: found === 'damaged' };
}

/** Like `Replica.catchUp`. Returns false if the index is damaged; call `repairIndex` then. */
export function tryCatchUp(replica: Replica): boolean {
  try {
    replica.catchUp();
  } catch (error) {
    if (!isDamagedIndexError(error)) throw error;
  }
  return !replica.tables.isDamaged;
}

/** Reads the whole index, and rebuilds it if it is damaged. */
export async function verifyIndex(replica: Replica): Promise<void> {
  const verify = (): Promise<void> => Promise.resolve(replica.tables.verify());
  if ((await catchIndexDamage(verify)) === 'damaged') await replica.repairIndex();
}

export async function catchIndexDamage<T>(work: () => Promise<T>): Promise<T | 'damaged'> {
  try {
    return await work();
  } catch (error) {
    if (isDamagedIndexError(error)) return 'damaged';
    throw error;
  }
}

/** For a process whose repository was removed, or replaced by a backup or by another copy. */
export function replacedRepositoryError(): WnError {
  return new WnError('failed', 'the index was rebuilt or removed while this process used it', {
    safe: 'nothing is lost',
    hint: `${commandName('up')} goes on by itself, and other commands must be started again`,
  });
}
