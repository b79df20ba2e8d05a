/** Judges single paths, for callers that read or explain files on disk without a scan. */
import { orNull } from '../../core/errors.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import { joinPath } from '../paths/names.js';
import { isIgnored } from '../scan/ruleFiles.js';
import { unsyncedTest } from '../scan/unsynced.js';
import { keptNewPathTest, readPrivateRecord } from './record.js';

/** The paths that stay on this device, by an ignore rule or because they are kept back. */
export class LocalPaths {
  private readonly isKept: (path: string) => boolean;
  private readonly isUnsynced;

  constructor(
    storage: Storage,
    private readonly dir: WorkDir,
  ) {
    this.isKept = keptNewPathTest(readPrivateRecord(storage).kept);
    this.isUnsynced = unsyncedTest(dir);
  }

  /** For a path that isn't committed. */
  has(path: string, isFolder: boolean): boolean {
    return this.isKept(path) || isIgnored(this.dir, path, isFolder);
  }

  /** For a committed file. */
  hasEditsOf(path: string): boolean {
    return this.isKept(path) || this.isUnsynced({ path, type: 'file' });
  }

  /** Like `has`, but also true for a folder that holds nothing else. */
  hasAllOf(path: string): boolean {
    const entries = orNull(() => this.dir.list(path));
    if (this.has(path, entries !== null)) return true;
    const names = (entries ?? []).map(({ name }) => joinPath(path, name));
    return names.length > 0 && names.every((each) => this.hasAllOf(each));
  }
}
