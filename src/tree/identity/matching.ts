/**
 * The state of the search for which file is which. Each changed or vanished path offers its recorded
 * entry, and each changed or new path offers what is on disk now. A pair is one worknode.
 */
import type { FileStat } from '../../core/ports.js';
import { baseName, parentPath } from '../paths/names.js';
import type { ScannedItem, ScanResult } from '../scan/scan.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { StatSignature, TreeEntry } from '../snapshot/entry.js';
import { keepsLines } from './likeness.js';

export interface MatchInput {
  /** All recorded entries, including the vanished ones. */
  readonly tracked: TreeEntries;
  /** True if each save is committed at once, so that an editor's temporary file may be tracked. */
  readonly commitsEachSave: boolean;
  /** Whether whatever file is at this entry's path counts as its worknode. */
  isBoundToPath(entry: TreeEntry): boolean;
  /** The file's text when it last matched its worknode; null if it wasn't text. */
  before(entry: TreeEntry): string | null;
  /** The file's text on disk; null if it isn't text. */
  now(item: ScannedItem): string | null;
  stat(path: string): FileStat | null;
}

/** The kept texts spare a second reading. Beyond this size, memory matters more. */
const KEPT_CHARS_MAX = 64 * 2 ** 20;

export class Matching {
  /** By the path on disk. A file that kept its path has its own entry. */
  readonly pairs = new Map<string, TreeEntry>();
  /** The entries without a partner so far, by their recorded paths. */
  readonly entries = new Map<string, TreeEntry>();
  /** The files and folders on disk without a partner so far. */
  readonly items = new Map<string, ScannedItem>();
  /** Paired paths whose file may as well be another document. */
  readonly doubtful = new Set<string>();
  /** Paths that were recorded, and hold something of the same type now. */
  readonly reused = new Map<string, { readonly entry: TreeEntry; readonly item: ScannedItem }>();
  private readonly texts = new Map<TreeEntry | ScannedItem, string | null>();
  private keptChars = 0;

  constructor(
    readonly input: MatchInput,
    { added, modified, vanished, restamped }: ScanResult,
  ) {
    for (const entry of vanished) this.entries.set(entry.path, entry);
    for (const item of added) this.items.set(item.path, item);
    for (const item of modified) {
      const entry = item.type === 'folder' ? undefined : input.tracked.get(item.path);
      if (entry !== undefined && entry.hash !== item.hash) this.addReused(entry, item);
    }
    // A file with the recorded bytes may still be another one, as in two folders that were swapped.
    const inodes = new Set([...this.entries.values()].map(({ stamp }) => inodeKey(stamp)));
    const replaced = restamped.flatMap(({ path, type, stamp }) => {
      const entry = type === 'folder' ? undefined : input.tracked.get(path);
      return entry === undefined || entry.stamp?.ino === stamp?.ino ? [] : [{ entry, stamp }];
    });
    for (const { entry } of replaced) inodes.add(inodeKey(entry.stamp));
    inodes.delete(null);
    for (const { entry, stamp } of replaced) {
      const { path, type, hash } = entry;
      const stat = inodes.has(inodeKey(stamp)) ? input.stat(path) : null;
      const isAsScanned = stat !== null && stat.ctimeMs === stamp?.ctimeMs;
      if (isAsScanned) this.addReused(entry, { path, type, stat, hash });
    }
  }

  addReused(entry: TreeEntry, item: ScannedItem): void {
    this.reused.set(item.path, { entry, item });
    this.entries.set(entry.path, entry);
    this.items.set(item.path, item);
  }

  /** Pairs the two if both are still free. Returns whether it did. */
  pair(entry: TreeEntry, item: ScannedItem): boolean {
    if (!this.entries.has(entry.path) || !this.items.has(item.path)) return false;
    const paths = entry.path === item.path ? [] : [entry.path, item.path];
    const bound = paths.flatMap((path) => this.reused.get(path)?.entry ?? []);
    if (bound.some((each) => this.input.isBoundToPath(each))) return false;
    this.pairs.set(item.path, entry);
    this.entries.delete(entry.path);
    this.items.delete(item.path);
    return true;
  }

  /** The entry and the file of one path, while both are free. Without other evidence they pair. */
  atPath(path: string): { readonly entry: TreeEntry; readonly item: ScannedItem } | undefined {
    return this.entries.has(path) && this.items.has(path) ? this.reused.get(path) : undefined;
  }

  before(entry: TreeEntry): string | null {
    return this.kept(entry, () => this.input.before(entry));
  }

  now(item: ScannedItem): string | null {
    return item.type === 'file' ? this.kept(item, () => this.input.now(item)) : null;
  }

  /** Whether both are texts, and the file has the entry's title and this share of its lines. */
  continues(entry: TreeEntry, item: ScannedItem, share?: number): boolean {
    const before = this.before(entry);
    const now = before === null ? null : this.now(item);
    return before !== null && now !== null && keepsLines(item.path, before, now, share);
  }

  private kept(key: TreeEntry | ScannedItem, read: () => string | null): string | null {
    const known = this.texts.get(key);
    if (known !== undefined) return known;
    const text = read();
    this.keptChars += text?.length ?? 0;
    if (this.keptChars <= KEPT_CHARS_MAX) this.texts.set(key, text);
    return text;
  }
}

/**
 * Equal for a file before and after a rename. Inodes are reused, so a time must match, too: that of
 * birth, or on a disk without one, that of the last write. Null if there is no such time.
 */
export function inodeKey(stat: StatSignature | null): string | null {
  if (stat === null || stat.ino === 0) return null;
  if (stat.birthtimeMs > 0) return `${stat.ino} ${stat.birthtimeMs}`;
  return stat.mtimeMs > 0 ? `${stat.ino} ${stat.mtimeMs} ${stat.size}` : null;
}

/** Whether a program has written into the recorded file, instead of putting another in its place. */
export function isWrittenInPlace({ stamp }: Pick<TreeEntry, 'stamp'>, stat: FileStat): boolean {
  return stamp?.ino === stat.ino && stamp.birthtimeMs === stat.birthtimeMs;
}

const SIDE_ENDING = /\.(?:bak|backup|old|orig|new|te?mp)$/i;

/** Whether `side` is named as a backup or a temporary version of `path`, as `a.md.bak` or `a.tmp`. */
export function isSideName(side: string, path: string): boolean {
  const [name, own] = [baseName(side), baseName(path)];
  if (SIDE_ENDING.test(own)) return false;
  if (SIDE_ENDING.test(name)) return name.includes(stemOf(own));
  const isLonger = name !== own && name.replace(/^[.~#]+/, '').startsWith(own.replace(/^\./, ''));
  return isLonger && parentPath(side) === parentPath(path) && own.includes('.');
}

/** A name without its last ending. */
export function stemOf(name: string): string {
  return name.replace(/(?<=.)\.[^.]*$/, '');
}
