/**
 * Notices changes in chosen folders, by the system's file notifications. Doesn't look into their
 * subfolders: the caller names each folder, and leaves out ignored ones. Some file systems send no
 * notifications, so callers also have to poll.
 */
import { watch, type FSWatcher } from 'node:fs';
import { join } from 'node:path';
import type { Path } from '../../core/ports.js';

export interface FolderWatch {
  /** False if the system refused to watch some folder, so that the caller must poll. */
  readonly isWhole: boolean;
  /** Watches these folders and no others. `''` is the root. */
  follow(folders: ReadonlySet<Path>): void;
  close(): void;
}

export class NodeFolderWatch implements FolderWatch {
  private readonly watchers = new Map<Path, FSWatcher>();
  isWhole = true;

  constructor(
    private readonly root: string,
    private readonly changed: () => void,
  ) {}

  follow(folders: ReadonlySet<Path>): void {
    this.isWhole = true;
    for (const folder of [...this.watchers.keys()]) if (!folders.has(folder)) this.leave(folder);
    for (const folder of folders) if (!this.watchers.has(folder)) this.enter(folder);
  }

  close(): void {
    for (const folder of [...this.watchers.keys()]) this.leave(folder);
  }

  private enter(folder: Path): void {
    try {
      const watcher = watch(join(this.root, folder), { persistent: false }, this.changed);
      // Files may have changed before the watch began.
      this.changed();
      watcher.on('error', () => this.leave(folder));
      this.watchers.set(folder, watcher);
    } catch {
      this.isWhole = false;
    }
  }

  private leave(folder: Path): void {
    this.watchers.get(folder)?.close();
    this.watchers.delete(folder);
  }
}
