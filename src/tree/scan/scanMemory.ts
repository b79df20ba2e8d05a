/**
 * What a process knows from its earlier scans, so that the next scan visits only the paths that may
 * have changed. These are the pending paths: those that a file notification has named, those whose
 * entries have changed, and those about which the last scan had anything to say.
 *
 * Only tracked folders are remembered and watched. A scan lists an untracked folder each time.
 * In any doubt the memory is cleared, and the next scan is a full one.
 */
import { orNull } from '../../core/errors.js';
import type { DirEntry, WorkDir } from '../../core/ports.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { ListedFolder } from './listedFolders.js';

/** For more pending paths, a full scan isn't much slower than a look at each. */
const PENDING_PATHS_MAX = 4_096;
/** The same for polled files, which cost less. */
const POLLED_FILES_MAX = 20_000;

/** A tracked folder as the last scan left it. */
export interface KnownFolder {
  /** `IgnoreRules.digest` */
  readonly rules: string;
  readonly ctimeMs: number;
  /** The ignored names in it. Null if only a listing tells them. */
  readonly ignored: readonly DirEntry[] | null;
}

/** What a folder adds to the result of a scan, even if nothing in it has changed. */
export interface FolderReport {
  readonly ignored: readonly string[];
  readonly listed: ListedFolder | undefined;
  /** Its ignore files, each with its text. */
  readonly texts: readonly (readonly [path: string, text: string])[];
}

export class ScanMemory {
  /** Empty if the next scan must be a full one. */
  readonly folders = new Map<string, KnownFolder>();
  /** Only for folders that have something to report. */
  readonly reports = new Map<string, FolderReport>();
  readonly pending = new Set<string>();
  /** Files that can change without a notification. Each scan compares their stamps. */
  readonly polled = new Set<string>();
  /** The inodes of the files that have several names. */
  readonly linkedInodes = new Set<number>();
  /** The entries that the scans have compared with. */
  entries: TreeEntries | null = null;
  /** Set once the workspace has turned out to be unfit for notifications. */
  isOff = false;

  /** `watch` follows these folders and no others, and returns false if it can't. */
  constructor(private readonly watch: (folders: ReadonlySet<string>) => boolean) {}

  /** Takes a notification. A folder may have been moved or replaced, with all that is in it. */
  noteChange(path: string): void {
    // A notification replaces the bytes of a name that isn't UTF-8.
    if (this.folders.has(path) || path.includes('\uFFFD')) this.clear();
    else this.visitAgain(path);
  }

  visitAgain(path: string): void {
    if (this.folders.size === 0) return;
    this.pending.add(path);
    if (this.pending.size > PENDING_PATHS_MAX) this.clear();
  }

  clear(): void {
    for (const each of [this.folders, this.reports, this.pending, this.polled, this.linkedInodes])
      each.clear();
  }

  /** Call this before a scan looks at anything. False if the scan can't use this memory. */
  prepare(dir: WorkDir, entries: TreeEntries): boolean {
    this.isOff ||= this.polled.size > POLLED_FILES_MAX;
    // There, a change may come under another spelling than that of its entry.
    this.isOff ||= dir.traits.caseInsensitive || dir.traits.normalises;
    if (entries !== this.entries) {
      this.clear();
      this.entries = entries;
      entries.onChange = (path) => this.visitAgain(path);
    }
    for (const path of this.polled) {
      const [known, stat] = [entries.find(path), orNull(() => dir.stat(path))];
      if (known < 0 || stat === null || !entries.isUntouched(known, stat)) this.visitAgain(path);
    }
    const mayLackWatch = (path: string): boolean =>
      !this.folders.has(path) && entries.get(path)?.type === 'folder';
    if (!this.isOff && (this.folders.size === 0 || [...this.pending].some(mayLackWatch))) {
      // Parents come first, so that their watches report a folder that is replaced meanwhile.
      const paths = entries.folderNumbers().map((number) => entries.pathAt(number));
      this.isOff = !this.watch(new Set(['', ...paths.sort()]));
    }
    if (this.isOff) this.clear();
    return !this.isOff;
  }
}
