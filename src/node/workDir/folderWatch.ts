/**
 * Notices changes in chosen folders, by the system's file notifications. Doesn't look into their
 * subfolders: the caller names each folder, and leaves out ignored ones. Some file systems send no
 * notifications, and all drop some under load without saying so. So callers also have to poll.
 */
import { realpathSync, watch, type FSWatcher } from 'node:fs';
import { join, sep } from 'node:path';
import { tryOr } from '../../core/errors.js';
import type { Path } from '../../core/ports.js';
import { errnoOf } from '../disk/faults.js';
import { parentOf } from '../disk/paths.js';
import { SYSTEM } from '../system/current.js';

export interface FolderWatch {
  /** False if the system refused to watch some folder, so that the caller must poll. */
  readonly isWhole: boolean;
  /** True if a write may be reported only when its file is closed, as on macOS and Windows. */
  readonly missesOpenFiles?: boolean;
  /** Watches these folders and no others. `''` is the root. */
  follow(folders: ReadonlySet<Path>): void;
  close(): void;
}

/** Receives the path of a changed file, or of a folder in which anything may have changed. */
export type FolderListener = (path: Path) => void;

export function watchFolders(root: string, changed: FolderListener): FolderWatch {
  return SYSTEM.files.watchesTrees
    ? new TreeWatch(root, changed)
    : new EachFolderWatch(root, changed);
}

/**
 * All watches of a process share one queue in the kernel, which drops events once it has 16,384.
 * libuv hides that, but reads the whole queue in one turn of the event loop. So this many events in
 * one turn mean that any watch may have lost some.
 */
const FLOOD_EVENTS = 4_096;
const openWatches = new Set<EachFolderWatch>();
const thisTurn = { events: 0, closedWatches: 0 };

function countInTurn(what: keyof typeof thisTurn): void {
  if (thisTurn.events + thisTurn.closedWatches === 0) setImmediate(endTurn);
  thisTurn[what] += 1;
  if (what === 'events' && thisTurn.events % FLOOD_EVENTS === 0) reportFlood();
}

function endTurn(): void {
  // Each closed watch adds an event to the queue, which no listener gets.
  const isFlood = thisTurn.closedWatches >= FLOOD_EVENTS;
  thisTurn.events = thisTurn.closedWatches = 0;
  if (isFlood) reportFlood();
}

function reportFlood(): void {
  for (const each of openWatches) each.assumeLostEvents();
}

/** One watch for each folder, as Linux needs it. */
export class EachFolderWatch implements FolderWatch {
  private readonly watchers = new Map<Path, FSWatcher>();
  /** Folders that were moved, removed or replaced. Their watches follow the old inodes. */
  private readonly moved = new Set<Path>();
  isWhole = true;

  constructor(
    private readonly root: string,
    private readonly changed: FolderListener,
  ) {}

  follow(folders: ReadonlySet<Path>): void {
    this.isWhole = true;
    openWatches.add(this);
    for (const folder of [...this.watchers.keys()]) if (!folders.has(folder)) this.leave(folder);
    for (const folder of folders) {
      const old = this.watchers.get(folder);
      if (old !== undefined && !this.hasMoved(folder)) continue;
      this.watchers.delete(folder);
      this.enter(folder);
      // If it is still the same folder, the kernel keeps its watch, and adds no event to the queue.
      old?.close();
    }
    this.moved.clear();
  }

  close(): void {
    openWatches.delete(this);
    for (const folder of [...this.watchers.keys()]) this.leave(folder);
  }

  assumeLostEvents(): void {
    this.moved.add('');
    this.changed('');
  }

  private hasMoved(folder: Path): boolean {
    if (this.moved.size === 0) return false;
    return this.moved.has(folder) || (folder !== '' && this.hasMoved(parentOf(folder)));
  }

  private enter(folder: Path): void {
    try {
      const watcher = watch(join(this.root, folder), { persistent: false }, (event, name) => {
        countInTurn('events');
        const path = name === null ? folder : folder === '' ? name : `${folder}/${name}`;
        if (event === 'rename' && this.watchers.has(path)) this.moved.add(path);
        this.changed(path);
      });
      watcher.on('error', () => {
        this.leave(folder);
        this.changed(folder);
      });
      this.watchers.set(folder, watcher);
      // Files may have changed before the watch began.
      this.changed(folder);
    } catch (error) {
      // A watch further up reports when a folder comes back or becomes readable.
      if (!this.watchers.has('') || !UNREADABLE.has(errnoOf(error) ?? '')) this.isWhole = false;
    }
  }

  private leave(folder: Path): void {
    countInTurn('closedWatches');
    this.watchers.get(folder)?.close();
    this.watchers.delete(folder);
  }
}

const UNREADABLE: ReadonlySet<string> = new Set(['ENOENT', 'ENOTDIR', 'EACCES']);

/** One watch for the whole tree. On Windows, a watch on a subfolder would block moves above it. */
export class TreeWatch implements FolderWatch {
  readonly missesOpenFiles = true;
  private watcher: FSWatcher | null = null;
  private folders: ReadonlySet<Path> = new Set();

  constructor(
    private readonly root: string,
    private readonly changed: FolderListener,
  ) {}

  get isWhole(): boolean {
    return this.watcher !== null;
  }

  follow(folders: ReadonlySet<Path>): void {
    const before = this.watcher === null ? new Set() : this.folders;
    this.folders = folders;
    this.watcher ??= this.start();
    if (this.watcher === null) return;
    for (const folder of folders) if (!before.has(folder)) this.changed(folder);
  }

  close(): void {
    this.watcher?.close();
    this.watcher = null;
  }

  private start(): FSWatcher | null {
    return tryOr(null, () => {
      const options = { persistent: false, recursive: true };
      // Some versions of libuv abort the process if the path has a short name, such as RUNNER~1.
      const root = realpathSync.native(this.root);
      return watch(root, options, (event, name) => this.take(event, name)).on('error', () => {
        this.close();
        this.changed('');
      });
    });
  }

  private take(event: string, name: string | null): void {
    // Windows gives no name after its buffer has overflowed.
    if (name === null) return this.changed('');
    const path = name.split(sep).join('/');
    // Windows also reports a folder as changed whenever a file in it is replaced.
    if (event === 'change' && this.folders.has(path)) return;
    if (this.folders.has(parentOf(path))) this.changed(path);
  }
}
