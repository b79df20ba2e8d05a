/**
 * What the scans of one workspace keep between the commands of a warm process: the tree state, and
 * in a large workspace a `ChangeMonitor`. Each command opens a repository of its own, and nothing
 * here refers to it afterwards.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { SYSTEM } from '../../node/system/current.js';
import type { FolderWatch } from '../../node/workDir/folderWatch.js';
import { openWorkDir } from '../../node/workDir/workDir.js';
import { settingOf } from '../../repo/config/api.js';
import type { ScanKeeper } from '../../tree/commit/treeStateCache.js';
import { Recheck } from '../../tree/scan/recheck.js';
import { ScanMemory } from '../../tree/scan/scanMemory.js';
import type { TreeEntries } from '../../tree/snapshot/entries.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';

/** Fewer entries take under ten milliseconds to scan, and a full scan misses nothing. */
const LARGE_WORKSPACE_ENTRIES = 1_000;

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

export type MonitorWorld = Pick<Context, 'clock' | 'watchFolders'>;

const COOKIE_TIMEOUT_MS = 50;
/** The recheck waits this long after a command, because another often follows at once. */
export const RECHECK_DELAY_MS = 300;
/** A command that arrives during the recheck waits about this long. */
const RECHECK_SLICE_MS = 1;

/** Several workspaces share the cookie folder. */
let cookieCount = 0;

/**
 * Feeds the `ScanMemory` of a large workspace with file notifications, and says when a scan may
 * trust it.
 *
 * A notification arrives some time after its change. So before each scan, the monitor writes a cookie
 * file and waits for that file's notification: Linux reports all changes to a process in order. Some
 * writes cause no notification, so a `Recheck` follows each command in the background.
 */
class ChangeMonitor {
  private readonly memory = new ScanMemory((folders) => this.follow(folders));
  private readonly recheck: Recheck;
  private cancelRecheck: (() => void) | null = null;
  private watch: FolderWatch | null = null;
  private isFollowing = false;
  /** The disk and the settings with which the memory was filled. */
  private conditions: string | null = null;

  constructor(
    private readonly world: MonitorWorld,
    private readonly root: string,
    private readonly cookieFolder: string,
  ) {
    this.recheck = new Recheck(this.memory, openWorkDir(root));
  }

  /** See `ScanKeeper.recall`. */
  async recall(
    repository: Repository,
    entries: TreeEntries,
    isFull: boolean,
  ): Promise<ScanMemory | undefined> {
    const conditions = this.memory.isOff ? null : conditionsOf(repository, entries);
    if (conditions !== this.conditions) this.stopWatching();
    this.conditions = conditions;
    if (conditions === null) return undefined;
    // Also before a full scan, or old notifications would cause another one.
    const isCaughtUp = this.watch !== null && (await this.passCookie());
    if (isFull || !isCaughtUp) this.memory.clear();
    return this.memory;
  }

  scheduleRecheck(): void {
    this.pauseRecheck();
    // Frees the watches for other programs, if the system has run out of them.
    if (this.memory.isOff) this.stopWatching();
    if (this.watch === null) return;
    const { clock } = this.world;
    const round = this.recheck.round();
    const slice = (): void => {
      const endMs = clock.monotonicMs() + RECHECK_SLICE_MS;
      let isDone = false;
      do isDone = round.next().done === true;
      while (!isDone && clock.monotonicMs() < endMs);
      this.cancelRecheck = isDone ? null : clock.after(0, slice);
    };
    this.cancelRecheck = clock.after(RECHECK_DELAY_MS, slice);
  }

  pauseRecheck(): void {
    this.cancelRecheck?.();
    this.cancelRecheck = null;
  }

  stopWatching(): void {
    this.pauseRecheck();
    this.watch?.close();
    this.watch = null;
    this.memory.clear();
  }

  close(): void {
    this.memory.isOff = true;
    this.stopWatching();
  }

  /** Resolves once all earlier notifications have arrived. False if that isn't certain. */
  private async passCookie(): Promise<boolean> {
    const { clock, watchFolders } = this.world;
    const name = `cookie-${process.pid}-${++cookieCount}`;
    const file = join(this.cookieFolder, name);
    const { promise: arrival, resolve: settle } = Promise.withResolvers<boolean>();
    const watch = watchFolders(this.cookieFolder, (path) => path === name && settle(true));
    // A busy machine may run the timer before the event loop has read any notification.
    const giveUp = (): void => void (cancelTimer = clock.after(0, () => settle(false)));
    let cancelTimer = clock.after(COOKIE_TIMEOUT_MS, giveUp);
    try {
      watch.follow(new Set(['']));
      writeFileSync(file, '');
      rmSync(file);
      return await arrival;
    } catch {
      return false;
    } finally {
      cancelTimer();
      watch.close();
    }
  }

  private follow(folders: ReadonlySet<string>): boolean {
    this.watch ??= this.world.watchFolders(this.root, (path) => {
      // A new watch announces its folder, which the scan has yet to look at.
      if (this.isFollowing) return;
      // The watch of the root reports a change of the root itself under the root's name.
      if (path === basename(this.root)) this.stopWatching();
      else this.memory.noteChange(path);
    });
    this.isFollowing = true;
    try {
      this.watch.follow(folders);
    } finally {
      this.isFollowing = false;
    }
    return this.watch.isWhole;
  }
}

/** What may change without a notification. Null if notifications may leave out ordinary changes. */
function conditionsOf({ own, replica, location }: Repository, entries: TreeEntries): string | null {
  const { mounts } = own.dir;
  if (mounts === undefined || !tryOr(false, () => SYSTEM.files.reportsChanges(location.root)))
    return null;
  // Another disk that syncs, whether it is there or away.
  if (mounts.guard?.signature() || mounts.list([]).some(({ path }) => entries.has(path)))
    return null;
  return JSON.stringify([mounts.signature(''), settingOf(replica.config, 'commit.privateBit')]);
}
