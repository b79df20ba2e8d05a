/** Keeps the tree state in memory between the calls of one process, and never returns a damaged one. */
import { rethrowIfBug } from '../../core/errors.js';
import type { CommitId } from '../../core/model/ids.js';
import { holdsCommit } from '../../repo/forks/movesFile.js';
import { withWriterLock } from '../../repo/lock.js';
import { MountedDisks } from '../disks/mountedDisks.js';
import type { ScanMemory } from '../scan/scanMemory.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { TreeState } from '../snapshot/state.js';
import {
  catchUpOutdatedIndex,
  isAsNoted,
  isSound,
  noteLastRecord,
  repairTreeState,
} from './repairTreeState.js';
import type { WorkCopy } from './workCopy.js';

/** Gives a work copy what earlier ones of this process have learnt about the same folder. */
export interface ScanKeeper {
  /** The tree state that was loaded last. */
  readonly kept: { state: TreeState | null };
  /**
   * The memory for a scan that follows at once, or nothing if the scan is to do without. With `isFull`,
   * the memory is empty, so that the scan relies on no notification.
   */
  recall(entries: TreeEntries, isFull: boolean): Promise<ScanMemory | undefined>;
}

export class TreeStateCache {
  /** Null until the state is needed. */
  loaded: TreeState | null = null;

  private hasLoaded = false;

  /** Null before the state is loaded, and for a working directory that can have no mounts. */
  private disks: MountedDisks | null = null;

  constructor(private readonly work: WorkCopy) {}

  /** Takes the lock only to repair the state. */
  async current(): Promise<TreeState> {
    const { replica, dir, lockTimeoutMs } = this.work;
    replica.knownDamage.refuseCutHistory();
    // The second try is for a reader that has met another process's compaction.
    for (let tries = 0; tries < 2; tries++) {
      const state = await this.load();
      if (isSound(replica, state)) return state;
      this.loaded = null;
    }
    await this.work.syncGroup();
    return replica.transact(async () => {
      const state = await this.load();
      if (!isSound(replica, state)) await repairTreeState({ replica: this.work.shown, dir, state });
      return state;
    }, lockTimeoutMs);
  }

  /** Like `current`. The threads of a scan can start while the state is read. */
  async forFullScan(): Promise<TreeState> {
    const { replica, dir, keeper } = this.work;
    if (this.loaded === null && !keeper?.kept.state)
      dir.prepareLookAhead?.(await TreeState.estimateSize(replica.ports.storage));
    return this.current();
  }

  /** Gives the state to the holder of the lock, whose `work` adds records. */
  async change<T>(work: (state: TreeState) => Promise<T>): Promise<T> {
    const { replica } = this.work;
    if (await catchUpOutdatedIndex(replica, await this.current())) this.loaded = null;
    const state = this.loaded ?? (await this.current());
    await state.cutTornEnd();
    await this.disks?.remember();
    const result = await work(state).catch((error: unknown) => {
      // The state may have the record of a commit that wasn't stored. Its edits would pass for committed.
      this.loaded = null;
      throw error;
    });
    await state.compact();
    noteLastRecord(replica, state);
    await this.disks?.remember();
    return result;
  }

  /**
   * Stores a reader's entries that only save later work. Does nothing if the state has changed since
   * its record `seen`, or if a writer has left work: only the next writer may finish that. Nor does
   * it mind a busy lock, a full disk, or another user's folder, whose lock can't be taken.
   */
  async tryStore(state: TreeState, seen: number, put: readonly TreeEntry[]): Promise<void> {
    if (put.length === 0) return;
    const { replica } = this.work;
    const store = async (): Promise<void> => {
      const isAsSeen = (await state.catchUp(this.holds)) && state.lastNumber === seen;
      if (!isAsSeen || !isAsNoted(replica, state) || state.intents.size + state.removals.size > 0)
        return;
      // After a failure, the state has a record that the journal lacks.
      this.loaded = null;
      await state.cutTornEnd();
      await replica.ports.storage.appendAll(state.records({ put, removed: [] }, null));
      noteLastRecord(replica, state);
      await state.compact();
      this.loaded = state;
    };
    await withWriterLock(replica.ports, 0, store).catch(rethrowIfBug);
  }

  async invalidPaths(): Promise<readonly string[]> {
    if (this.loaded !== null) return (await this.current()).entries.invalidPaths();
    return TreeState.invalidPaths(this.work.replica.ports.storage, this.holds);
  }

  private async load(): Promise<TreeState> {
    const { replica, dir, keeper } = this.work;
    const { storage } = replica.ports;
    // Only the first time, so that a state which this cache has dropped doesn't come back.
    const kept = this.hasLoaded ? null : keeper?.kept.state;
    this.hasLoaded = true;
    if (kept && (await kept.resume(storage, this.holds))) this.loaded = kept;
    if (this.loaded === null || !(await this.loaded.catchUp(this.holds)))
      this.loaded = await TreeState.load(storage, this.holds);
    if (keeper !== null) keeper.kept.state = this.loaded;
    if (dir.mounts !== undefined) {
      this.disks ??= new MountedDisks(replica, dir, dir.mounts);
      this.disks.entries = this.loaded.entries;
      this.disks.look();
    }
    return this.loaded;
  }

  private readonly holds = (commit: CommitId): boolean => holdsCommit(this.work.replica, commit);
}
