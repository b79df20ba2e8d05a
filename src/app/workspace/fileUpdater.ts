/**
 * Brings the files on disk up to date with the replica, in the background. Changes that arrive
 * close together share one update, because each update takes the repository's lock and syncs the
 * disk.
 */
import { BackgroundTask } from '../../core/backgroundTask.js';
import type { Clock } from '../../core/ports.js';
import { nonEmpty } from '../../core/collections.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { MaterialiseResult } from '../../tree/write/materialise.js';
import type { BlockedIncomingChange } from '../../tree/write/plan.js';
import { lacksChunks } from '../../tree/write/upToDate.js';
import { storeUnsynced } from './untoldFile.js';
import { type UnwrittenPath, UNWRITTEN } from '../../tree/paths/holds.js';

export interface FileUpdateTotals {
  /** The number of files written or removed here. */
  readonly applied: number;
  /** Paths with uncommitted edits that were merged with remote changes. */
  readonly merged: readonly string[];
  /**
   * Paths that aren't written yet because uncommitted work is in the way. The user runs `wn commit`
   * to get them.
   */
  readonly waiting: readonly string[];
  /**
   * The files in `waiting` that have both uncommitted edits and incoming changes. Absent if there
   * are none.
   */
  readonly crossings?: readonly BlockedIncomingChange[];
  /** Paths that aren't written because chunks of their content are missing. Absent if none are. */
  readonly incomplete?: readonly string[];
  /** Paths that can't be written or removed on this machine, each with the reason. */
  readonly unwritten: readonly UnwrittenPath[];
}

/**
 * A function that writes the view to the files on disk. It returns nothing if this copy keeps no
 * files, or its owner has turned their updates off.
 */
export type UpdateFiles = () => Promise<MaterialiseResult | void>;

export const IN_USE_RETRY_MS = 2_000;

export class FileUpdater {
  private readonly task: BackgroundTask;
  private applied = 0;
  private readonly merged = new Set<string>();
  private lastUpdateMs = -Infinity;

  constructor(
    private readonly shared: SharedReplica,
    private readonly clock: Clock,
    private readonly updateFiles: UpdateFiles,
    /** Receives the errors of scheduled updates. `flush` throws its own. */
    onError: (error: unknown) => void,
  ) {
    this.task = new BackgroundTask(clock, async () => void (await this.update()), onError);
  }

  /** The time since the last update began. */
  get ageMs(): number {
    return this.clock.monotonicMs() - this.lastUpdateMs;
  }

  /** Updates the files after `delayMs` at the latest. */
  schedule(delayMs = 0): void {
    this.task.schedule(delayMs);
  }

  /** No notification says that a program has closed a file, so this looks again from time to time. */
  retryIfInUse(result: MaterialiseResult | null): void {
    if (result?.unwritten.some(({ reason }) => UNWRITTEN[reason].isPolled) === true)
      this.schedule(IN_USE_RETRY_MS);
  }

  /** Finishes the scheduled update now. Does nothing if there is none. */
  drain(): Promise<void> {
    return this.task.drain();
  }

  /** Updates the files now. Returns the totals of all updates since the last call. */
  async flush(): Promise<FileUpdateTotals> {
    await this.task.cancel();
    const result = await this.update();
    const { waiting = [], crossings = [], unwritten = [] } = result ?? {};
    const lacks = (path: string): boolean => lacksChunks(this.shared.replica, path);
    const incomplete = await this.shared.read(() => result?.incomplete.filter(lacks) ?? []);
    const totals = { applied: this.applied, merged: [...this.merged], waiting, unwritten };
    this.applied = 0;
    this.merged.clear();
    return { ...totals, ...nonEmpty({ crossings, incomplete }) };
  }

  /** Finishes the scheduled update, and ignores `schedule` from then on. */
  async close(): Promise<void> {
    await this.task.drain();
    await this.task.stop();
  }

  private async update(): Promise<MaterialiseResult | null> {
    this.lastUpdateMs = this.clock.monotonicMs();
    const result = await this.shared.write(this.updateFiles);
    if (!result) return null;
    this.applied += result.written + result.removed;
    for (const path of result.merged) this.merged.add(path);
    await storeUnsynced(this.shared.replica, result.unsynced);
    return result;
  }
}
