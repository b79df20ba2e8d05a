/**
 * One exchange at a time uses a storage and the state that this copy keeps of it. A large file can
 * make that last an hour, so one more exchange may overtake it with notes, claims and renewals.
 *
 * To the storage, the overtaking exchange is another copy of this device, with a folder of its own.
 * It starts from the state of the main exchange, saves none of it, and moves no chunks.
 */
import { nullOn, WnError } from '../../core/errors.js';
import { waitForLock } from '../../repo/lock.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import { cacheFile, loadStorageState, saveStorageState } from '../../sync/storage/memory.js';
import type { StorageSyncInputs } from '../../sync/storage/session.js';

/** Most exchanges are over by then, and need no overtaking. */
const OVERTAKE_AFTER_MS = 1_000;

export interface StorageTurn {
  readonly isOvertaking: boolean;
  readonly release: () => void;
}

/** Throws `busy` after `waitMs`. */
export async function takeStorageTurn(
  { ports }: Replica,
  remote: string,
  waitMs: number,
  mayOvertake: boolean,
): Promise<StorageTurn> {
  const untilMs = ports.clock.monotonicMs() + waitMs;
  const stepMs = mayOvertake ? Math.min(waitMs, OVERTAKE_AFTER_MS) : waitMs;
  do {
    const main = await waitForLock(ports, stepMs, `remotes/${remote}.lock`).catch(nullOn('busy'));
    if (main !== null) return { isOvertaking: false, release: main };
    const second = mayOvertake
      ? await ports.storage.lock(`remotes/${remote}.overtaking.lock`)
      : null;
    if (second !== null) return { isOvertaking: true, release: second };
  } while (ports.clock.monotonicMs() < untilMs);
  throw new WnError('busy', `another wn is syncing with ${remote}`, {
    safe: 'nothing was exchanged',
    hint: 'run the command again later',
  });
}

export async function stateForTurn(
  { ports: { storage }, author }: Replica,
  remote: string,
  { isOvertaking }: StorageTurn,
): Promise<Pick<StorageSyncInputs, 'mark' | 'memory' | 'keep' | 'own'>> {
  const memory = await loadStorageState(storage, remote);
  const own = cacheFile(storage, remoteStatePath(remote, 'segments'));
  if (!isOvertaking)
    return {
      mark: () => author.copyMark,
      memory,
      own,
      keep: (now) => saveStorageState(storage, remote, now),
    };
  const path = remoteStatePath(remote, 'overtaking');
  const saved = await readJsonCache<{ readonly next: number }>(storage, path);
  return {
    mark: () => `${author.copyMark} overtaking`,
    memory: { ...memory, next: saved?.next ?? 0 },
    own: { ...own, save: () => Promise.resolve() },
    keep: ({ next }) => writeJsonCache(storage, path, { next }),
  };
}
