/**
 * The state of the search for which file is which. Each changed or vanished path offers its recorded
 * entry, and each changed or new path offers what is on disk now. A pair is one worknode.
 */
import type { FileStat } from '../../core/ports.js';
import { baseName, parentPath } from '../paths/names.js';
import type { ScannedItem, ScanResult } from '../scan/scan.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { StatSignature, TreeEntry } from '../snapshot/entry.js';
import { inodeKey, isWrittenInPlace, surveyInodes } from './inodes.js';
import { differInOneLine, isAnotherDocument, keepsLines } from './likeness.js';

export interface MatchInput {
  /** All recorded entries, including the vanished ones. */
  readonly tracked: TreeEntries;
  /** True if each save is committed at once, so that an editor's temporary file may be tracked. */
  readonly commitsEachSave: boolean;
  /** True if the result is only shown to the user, so that speed matters more than a rare swap. */
  readonly isGlance?: boolean;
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
  readonly hasStableInodes: boolean;

  constructor(
    readonly input: MatchInput,
    found: ScanResult,
  ) {
    const { added, modified, vanished } = found;
    for (const entry of vanished) this.entries.set(entry.path, entry);
    for (const item of added) this.items.set(item.path, item);
    for (const item of modified) {
      const entry = item.type === 'folder' ? undefined : input.tracked.get(item.path);
      if (entry !== undefined && entry.hash !== item.hash) this.addReused(entry, item);
    }
    const { isStable, broughtAlong } = surveyInodes(found, input.tracked, (path) =>
      input.stat(path),
    );
    this.hasStableInodes = isStable;
    // Any other file with its recorded bytes is that file, and takes no part in the search.
    for (const { path, type, hash, stamp } of broughtAlong) {
      const [entry, stat] = [input.tracked.get(path), input.stat(path)];
      if (entry && stat && stat.ctimeMs === stamp?.ctimeMs)
        this.addReused(entry, { path, type, stat, hash });
    }
  }

  /** Null if the inode proves nothing. */
  inodeKey(stat: StatSignature | null): string | null {
    return this.hasStableInodes ? inodeKey(stat) : null;
  }

  /** Whether the inode proves that this is the recorded file or folder. */
  hasInodeOf(entry: TreeEntry, stat: FileStat): boolean {
    return this.hasStableInodes && isWrittenInPlace(entry, stat);
  }

  /** Whether a path keeps its worknode, whatever other files have the old or the new content. */
  keepsWorknode(path: string): boolean {
    const both = this.reused.get(path);
    if (both === undefined) return false;
    return this.hasInodeOf(both.entry, both.item.stat) || this.input.isBoundToPath(both.entry);
  }

  addReused(entry: TreeEntry, item: ScannedItem): void {
    this.reused.set(item.path, { entry, item });
    this.entries.set(entry.path, entry);
    this.items.set(item.path, item);
  }

  /** Pairs the two if both are still free. Returns whether it did. */
  pair(entry: TreeEntry, item: ScannedItem): boolean {
    if (!this.entries.has(entry.path) || !this.items.has(item.path)) return false;
    const isMove = entry.path !== item.path;
    if (isMove && (this.keepsWorknode(entry.path) || this.keepsWorknode(item.path))) return false;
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

  /** Whether the file at a recorded path may be an edit of its former text. */
  mayBeEdited({ path }: TreeEntry, before: string | null): boolean {
    const item = this.reused.get(path)?.item;
    const now = item === undefined || before === null ? null : this.now(item);
    if (before === null || now === null) return false;
    return differInOneLine(before, now) || !isAnotherDocument(path, before, now);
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

const SIDE_ENDING = /\.(?:bak|backup|old|orig|new|te?mp)$/i;

/** Whether `side` is named as a backup or a temporary version of `path`, as `a.md.bak` or `a.tmp`. */
export function isSideName(side: string, path: string): boolean {
  const [name, own] = [baseName(side), baseName(path)];
  if (SIDE_ENDING.test(own)) return false;
  if (SIDE_ENDING.test(name)) return name.includes(stemOf(own));
  const isLonger = name !== own && name.replace(/^[.~#]+/, '').startsWith(own.replace(/^\./, ''));
  return isLonger && parentPath(side) === parentPath(path) && own.includes('.');
}

/**
 * Whether `other` is beside the document at `path`, and has a name that a program may have made up
 * for a save: one without an ending, such as Excel's `7A3B1000`, or with one such as `.tmp`.
 */
export function isMadeUpName(other: string, path: string): boolean {
  const [name, own] = [baseName(other), baseName(path)];
  const isMadeUp = (each: string): boolean => stemOf(each) === each || /\.te?mp$/i.test(each);
  return parentPath(other) === parentPath(path) && isMadeUp(name) && !isMadeUp(own);
}

/** A name without its last ending. */
export function stemOf(name: string): string {
  return name.replace(/(?<=.)\.[^.]*$/, '');
}
