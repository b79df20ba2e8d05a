/**
 * Keeps two scheduled runs of a copy apart, and notes when a run has started. The system releases
 * the lock if its process dies.
 */
import { utf8 } from '../../core/bytes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { SCHEDULE_RUN_OVERDUE_MS } from '../../core/limits.js';
import type { Clock, Storage } from '../../core/ports.js';
import { timeAgoText } from '../results/counted.js';
import type { DiskPorts } from '../workspace/repository.js';

const LOCK_PATH = 'schedule.lock';
/** Has the start time of the last run. If the disk was full, it is empty, and its own time counts. */
const BEGUN_PATH = 'schedule.begun';

export class RunLock {
  private unlock: (() => void) | null = null;

  /**
   * Returns false if the previous run is still running, and throws `busy` if that run hangs. If the
   * lock can't be made, the run goes on without it: the repository has a lock of its own.
   */
  async take({ storage, clock, room }: DiskPorts, startMs: number): Promise<boolean> {
    // On a full disk, this frees the room that the records and the sync need.
    room?.updateSpareFile();
    const unlock = await storage.lock(LOCK_PATH).catch(rethrowIfBug);
    if (unlock === null) {
      await checkNotOverdue(storage, clock);
      return false;
    }
    if (!(unlock instanceof WnError)) this.unlock = unlock;
    await storage
      .replace(BEGUN_PATH, utf8(`${startMs}\n`), false)
      .catch(() => storage.replace(BEGUN_PATH, new Uint8Array(), false))
      .catch(rethrowIfBug);
    return true;
  }

  release(): void {
    this.unlock?.();
  }
}

/** Null if no scheduled sync has run yet. */
export async function lastRunStartMs(storage: Storage): Promise<number | null> {
  const begun = await storage.read(BEGUN_PATH).catch(rethrowIfBug);
  if (begun === null || begun instanceof WnError) return null;
  return Number(Buffer.from(begun).toString()) || (storage.modifiedMs?.(BEGUN_PATH) ?? null);
}

/** Calls `work` while no run can start. Null if a run is working, or if the lock can't be tried. */
export async function betweenRuns<T>(storage: Storage, work: () => Promise<T>): Promise<T | null> {
  const unlock = await storage.lock(LOCK_PATH).catch(rethrowIfBug);
  return unlock === null || unlock instanceof WnError ? null : work().finally(unlock);
}

/** Throws `busy` if a run hangs. */
export async function checkNoRunHangs(storage: Storage, clock: Clock): Promise<void> {
  const unlock = await storage.lock(LOCK_PATH);
  if (unlock === null) await checkNotOverdue(storage, clock);
  else unlock();
}

/** A hanging run would otherwise silently prevent all later ones. */
async function checkNotOverdue(storage: Storage, clock: Clock): Promise<void> {
  const workedMs = clock.wallMs() - ((await lastRunStartMs(storage)) ?? Infinity);
  if (!(workedMs > SCHEDULE_RUN_OVERDUE_MS)) return;
  throw new WnError('busy', `the run that started ${timeAgoText(workedMs)} is still running`, {
    hint: "nothing was done; if it hangs, end its process; to find it: pgrep -af 'schedule run'",
  });
}
