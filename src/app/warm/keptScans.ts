/**
 * What the scans of one workspace keep between the commands of a warm process: the tree state, and
 * in a large workspace a `ChangeMonitor`. Each command opens a repository of its own, and nothing
 * here refers to it afterwards.
 */
import type { ScanKeeper } from '../../tree/commit/treeStateCache.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import type { RepositoryLocation } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import { ChangeMonitor, type MonitorWorld } from './changeMonitor.js';

/** Fewer entries take a few tens of milliseconds to scan, and a full scan misses nothing. */
const LARGE_WORKSPACE_ENTRIES = 10_000;

export class KeptScans {
  /** Replaced by `close`, so that a command which is still running can't leave anything here. */
  private kept: { state: TreeState | null; readonly monitor: ChangeMonitor } | null = null;

  /** `cookieFolder` is a local folder of this user, outside the workspace. */
  constructor(
    private readonly world: MonitorWorld,
    private readonly location: Pick<RepositoryLocation, 'root'>,
    private readonly cookieFolder: string,
    private readonly largeEntries = LARGE_WORKSPACE_ENTRIES,
  ) {}

  /** Runs one command. The recheck in the background waits for its end. */
  async during<T>(command: () => Promise<T>): Promise<T> {
    this.kept?.monitor.pauseRecheck();
    try {
      return await command();
    } finally {
      this.kept?.monitor.scheduleRecheck();
    }
  }

  /** Lets the command's repository use what is kept. */
  attach(repository: Repository): void {
    const kept = (this.kept ??= {
      state: null,
      monitor: new ChangeMonitor(this.world, this.location.root, this.cookieFolder),
    });
    repository.own.keeper = {
      kept,
      recall: async (entries, isFull) =>
        entries.size < this.largeEntries
          ? void kept.monitor.stopWatching()
          : kept.monitor.recall(repository, entries, isFull),
    } satisfies ScanKeeper;
  }

  /** Drops all that is kept. A later command starts afresh. */
  close(): void {
    this.kept?.monitor.close();
    this.kept = null;
  }
}
