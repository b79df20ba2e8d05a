/**
 * Opens a repository. If its index isn't valid, goes on with an interrupted build, or starts from the
 * synced copy of the index, or builds a new one.
 */
import { nullOn, rethrowIfBug, WnError } from '../core/errors.js';
import { LOCK_TIMEOUT_MS } from '../core/limits.js';
import { readConfig, readCopyIdentity, readJoinCredentials } from './config/configFiles.js';
import { isIndexFromThisBoot, removeBootId, writeBootId } from './bootId.js';
import { encodeSeq } from './index/records.js';
import { INDEX_VERSION, key, Tables } from './index/tables.js';
import { isResumable, storedIndexVersion } from './index/version.js';
import { fitsRepository, removeIndexCopies, restoreIndexCopy } from './indexCopy.js';
import { withWriterLock } from './lock.js';
import {
  catchIndexDamage,
  INDEX_REBUILT,
  openEmptyIndex,
  openValidIndex,
  stateOfIndex,
} from './openIndex.js';
import { completeIndex, meetsDamage } from './rebuild.js';
import { Replica, type ReplicaPorts } from './replica.js';

/** Opens the repository in `ports.storage`. Rebuilds the index if it is invalid. */
export async function openReplica(
  ports: ReplicaPorts,
  lockTimeoutMs = LOCK_TIMEOUT_MS,
): Promise<Replica> {
  const openOrBuild = async (): Promise<Replica> => {
    // While we waited for the lock, another process may have built the index and may still use it.
    const found = await catchIndexDamage(async () => (await openIndexed(ports)) ?? resume(ports));
    if (found instanceof Replica) return found;
    // Restoring needs room for a second file, while a build removes the index's copy first.
    const built = (await restore(ports).catch(nullOn('disk_full'))) ?? (await build(ports, false));
    if (found === 'damaged') ports.onRepair?.(INDEX_REBUILT);
    return built;
  };
  const indexed = await catchIndexDamage(() => openIndexed(ports));
  const replica =
    indexed instanceof Replica ? indexed : await withWriterLock(ports, lockTimeoutMs, openOrBuild);
  const state = await catchIndexDamage(() => Promise.resolve(stateOfIndex(replica.tables)));
  if (state === 'whole') return replica;
  const isUsable = state === 'partial';
  try {
    return await replica.transact(() => Promise.resolve(replica), isUsable ? 0 : lockTimeoutMs);
  } catch (error) {
    // The process that left a part of a long fold may still be at work, or the disk is read-only.
    if (isUsable && error instanceof WnError && error.code !== 'interrupted') return replica;
    await replica.close();
    throw error;
  }
}

/**
 * Like `openReplica`, but doesn't rely on the boot id. A disk that was cut off and mounted again has
 * lost unsynced writes without a reboot. Its index may be damaged anywhere, or be intact but older
 * than the logs and the ledger. This reads the whole index, which takes too long for a command.
 */
export async function openCheckedReplica(
  ports: ReplicaPorts,
  lockTimeoutMs = LOCK_TIMEOUT_MS,
): Promise<Replica> {
  const replica = await openReplica(ports, lockTimeoutMs);
  const check = async (): Promise<void> => {
    replica.tables.verify();
    await replica.transact(async () => {
      await replica.foldMissing();
      await replica.flush(null);
    }, lockTimeoutMs);
  };
  // A copy that is busy, read-only or full can still serve what its index has.
  await check().catch(rethrowIfBug);
  if (!replica.tables.isDamaged) return replica;
  // `repairIndex` would fold the whole history, while opening starts from the synced copy.
  await replica.close();
  return openReplica(ports, lockTimeoutMs);
}

/**
 * Opens the repository with a rebuilt index. Throws `damage` if a log isn't readable, unless
 * `tolerant`: then the index holds the readable part.
 */
export function reindexReplica(
  ports: ReplicaPorts,
  lockTimeoutMs = LOCK_TIMEOUT_MS,
  tolerant = false,
): Promise<Replica> {
  return withWriterLock(ports, lockTimeoutMs, () => build(ports, tolerant));
}

async function openIndexed(ports: ReplicaPorts): Promise<Replica | null> {
  const stored = await openValidIndex(ports);
  if (stored === null) return null;
  const tables = new Tables(stored);
  return tables.orClose(() => replicaOn(ports, tables));
}

async function replicaOn(ports: ReplicaPorts, tables: Tables): Promise<Replica> {
  const { storage } = ports;
  const [config, place] = [await readConfig(storage), await readCopyIdentity(storage)];
  return new Replica(ports, config, tables, place, await readJoinCredentials(storage));
}

/** Goes on with a build that was interrupted since the last boot. */
async function resume(ports: ReplicaPorts): Promise<Replica | null> {
  return (await isIndexFromThisBoot(ports)) ? complete(ports) : null;
}

/** Begins with the synced copy of the index. */
async function restore(ports: ReplicaPorts): Promise<Replica | null> {
  await removeBootId(ports);
  if (!(await restoreIndexCopy(ports))) return null;
  return complete(ports, ({ tables, indexCopy }) => {
    tables.removeAll(key.untilReboot(''));
    indexCopy.noteRestored();
  });
}

/** Folds what the index's file lacks. Null if that file is no sound start. */
async function complete(
  ports: ReplicaPorts,
  prepare?: (replica: Replica) => void,
): Promise<Replica | null> {
  const tables = new Tables(await ports.openIndex(false));
  const completed = await tables.orClose(async () => {
    if (storedIndexVersion(tables) !== INDEX_VERSION && !isResumable(tables)) return null;
    const replica = await replicaOn(ports, tables);
    if (!(await fitsRepository(replica))) return null;
    prepare?.(replica);
    return (await meetsDamage(buildRest(replica))) || replica.damage !== null ? null : replica;
  });
  if (completed === null) await tables.close();
  return completed;
}

async function build(ports: ReplicaPorts, tolerant: boolean): Promise<Replica> {
  const tables = new Tables(await openEmptyIndex(ports));
  return tables.orClose(async () => {
    await removeIndexCopies(ports.storage);
    const replica = await replicaOn(ports, tables);
    await buildRest(replica);
    if (replica.damage !== null && !tolerant) throw replica.damage;
    return replica;
  });
}

/** Other processes don't use an index without a version, but may go on with it after a kill. */
async function buildRest(replica: Replica): Promise<void> {
  const { tables, ports } = replica;
  tables.remove(key.meta('version'));
  tables.put(key.meta('resumable'), encodeSeq(INDEX_VERSION));
  tables.flush();
  await writeBootId(ports);
  await completeIndex(replica);
}
