/**
 * Entries of the working directory by path. Those of the snapshot stay packed until they are read;
 * later changes are kept beside them.
 *
 * A scan marks the entries that it has met by number. Snapshot entries come first, in tree order;
 * later ones follow in the order in which they were added.
 */
import type { NodeType } from '../../core/model/op.js';
import type { FileStat, PackedFileStats } from '../../core/ports.js';
import { isUntouched, packEntry, type TreeEntry } from './entry.js';
import { isBelowAnyFolder, joinPath, parentPath } from '../paths/names.js';
import { compareInTreeOrder, PackedEntries, type SkipFiles } from './packedEntries.js';

export class TreeEntries {
  private snapshot = PackedEntries.none();
  /** By number in the snapshot: 1 if the entry was replaced or removed since. */
  private replaced = new Uint8Array();
  private replacedCount = 0;
  /** Entries added since, by number minus `snapshot.count`; null if removed again. */
  private readonly later: (TreeEntry | null)[] = [];
  private laterCount = 0;
  private readonly laterByPath = new Map<string, number>();
  /** Built when first needed; null again after each new path. */
  private laterByFolder: ReadonlyMap<string, readonly string[]> | null = null;
  private readonly invalid = new Set<string>();
  /** Called for each path that is set or deleted. */
  onChange: ((path: string) => void) | null = null;

  get size(): number {
    return this.snapshot.count - this.replacedCount + this.laterCount;
  }

  /** More than any entry's number. */
  get bound(): number {
    return this.snapshot.count + this.later.length;
  }

  /** Replaces all entries by those of a snapshot. */
  adopt(snapshot: PackedEntries): void {
    this.snapshot = snapshot;
    this.replaced = new Uint8Array(snapshot.count);
    this.replacedCount = 0;
    this.later.length = this.laterCount = 0;
    this.laterByPath.clear();
    this.laterByFolder = null;
    this.invalid.clear();
    for (const path of snapshot.invalid) this.invalid.add(path);
  }

  /** The number of the entry at a path; -1 if there is none. */
  find(path: string): number {
    return this.laterNumber(path) ?? this.kept(this.snapshot.find(path));
  }

  /** Like `find`, by folder and name. Fast for lookups in tree order. */
  findIn(folder: string, name: string): number {
    const later = this.laterByPath.size > 0 ? this.laterNumber(joinPath(folder, name)) : undefined;
    return later ?? this.kept(this.snapshot.findIn(folder, name));
  }

  /** Numbers of a folder's direct entries, without the snapshot's files that `skip` passes over. */
  within(folder: string, skip?: SkipFiles): readonly number[] {
    const kept = this.snapshot.within(folder, skip).filter((number) => this.replaced[number] === 0);
    this.laterByFolder ??= Map.groupBy(this.laterByPath.keys(), parentPath);
    const later = (this.laterByFolder.get(folder) ?? []).map((path) => this.find(path));
    return [...kept, ...later.filter((number) => number >= 0)];
  }

  private laterNumber(path: string): number | undefined {
    const number = this.laterByPath.get(path);
    return number === undefined || this.putAt(number) !== undefined ? number : -1;
  }

  private kept(number: number): number {
    return this.replaced[number] === 1 ? -1 : number;
  }

  *numbers(): Generator<number> {
    for (let number = 0; number < this.snapshot.count; number++) {
      if (this.replaced[number] === 0) yield number;
    }
    for (const number of this.laterByPath.values()) {
      if (this.putAt(number) !== undefined) yield number;
    }
  }

  /** The numbers of the entries that have 0 in `marks`. Fast if there are few. */
  unmarked(marks: Uint8Array): readonly number[] {
    const numbers: number[] = [];
    for (let at = marks.indexOf(0); at >= 0; at = marks.indexOf(0, at + 1)) {
      if (this.replaced[at] === 0 || this.putAt(at) !== undefined) numbers.push(at);
    }
    return numbers;
  }

  /** Sets the marks of the entries at or below these paths. */
  markAtOrBelow(marks: Uint8Array, paths: ReadonlySet<string>, mark: 0 | 1): void {
    for (const path of paths) marks.fill(mark, ...this.snapshot.rangeOf(path));
    for (const [path, number] of this.laterByPath)
      if (paths.has(path) || isBelowAnyFolder(path, paths)) marks[number] = mark;
  }

  folderNumbers(): readonly number[] {
    const { snapshot } = this;
    const kept = snapshot.folderNumbers().filter((number) => this.replaced[number] === 0);
    const later = [...this.laterByPath.values()].filter((at) => this.putAt(at)?.type === 'folder');
    return kept.concat(later);
  }

  /** The paths whose entries `shared` lacks, or has in an outdated form. */
  pathsSinceSnapshot(): readonly string[] {
    return [...this.laterByPath.keys()];
  }

  /** `number`: from `find` or `numbers`. */
  at(number: number): TreeEntry {
    return this.putAt(number) ?? this.snapshot.entry(number);
  }

  pathAt(number: number): string {
    return this.putAt(number)?.path ?? this.snapshot.path(number);
  }

  hashAt(number: number): string {
    return this.putAt(number)?.hash ?? this.snapshot.hash(number);
  }

  typeAt(number: number): NodeType {
    return this.putAt(number)?.type ?? this.snapshot.type(number);
  }

  isTextAt(number: number): boolean {
    const put = this.putAt(number);
    return put === undefined ? this.snapshot.hasBase(number) : put.base !== null;
  }

  /** Whether a file or link is unchanged since its entry was recorded. */
  isUntouched(number: number, now: FileStat): boolean {
    const put = this.putAt(number);
    return put === undefined ? this.snapshot.isUntouched(number, now) : isUntouched(put, now);
  }

  private putAt(number: number): TreeEntry | undefined {
    if (number < this.snapshot.count) return undefined; // an index below 0 would be slow
    return this.later[number - this.snapshot.count] ?? undefined;
  }

  has(path: string): boolean {
    return this.find(path) >= 0;
  }

  get(path: string): TreeEntry | undefined {
    const number = this.find(path);
    return number < 0 ? undefined : this.at(number);
  }

  /** Like `get`, for a pass over many entries. It may return a new object each time. */
  peek(path: string): TreeEntry | undefined {
    const number = this.find(path);
    return number < 0 ? undefined : (this.putAt(number) ?? this.snapshot.unpack(number));
  }

  *keys(): Generator<string> {
    for (const number of this.numbers()) yield this.pathAt(number);
  }

  *values(): Generator<TreeEntry> {
    for (const number of this.numbers()) yield this.at(number);
  }

  /**
   * Makes the next scan list the parent folders of these paths again. Call it when entries were
   * added or removed, since a folder's unchanged time then no longer proves that it has nothing
   * new.
   */
  unlist(names: readonly string[]): void {
    for (const folder of new Set(names.map(parentPath))) {
      const entry = this.get(folder);
      if (entry?.type === 'folder' && entry.hash !== '') this.set(folder, { ...entry, hash: '' });
    }
  }

  /** The entries with one of these hashes. Compares the snapshot in place, so it is quick. */
  withHashes(hashes: ReadonlySet<string>): readonly TreeEntry[] {
    const starts = new Set([...hashes].map((hash) => parseInt(hash.slice(0, 8), 16) | 0));
    const found = this.later.flatMap((entry) => entry ?? []);
    for (const number of this.snapshot.withHashStarts(starts))
      if (this.replaced[number] === 0) found.push(this.at(number));
    return found.filter(({ hash }) => hashes.has(hash));
  }

  /** Paths of the entries that are marked as invalid. */
  invalidPaths(): readonly string[] {
    return [...this.invalid];
  }

  /** The snapshot's entries by number, in a form that threads can read. */
  shared(): PackedFileStats {
    return this.snapshot.shared();
  }

  set(path: string, entry: TreeEntry): void {
    this.delete(path);
    const known = this.laterByPath.get(path);
    const number = known ?? this.bound;
    if (known === undefined) {
      this.laterByPath.set(path, number);
      this.laterByFolder = null;
    }
    this.later[number - this.snapshot.count] = entry;
    this.laterCount += 1;
    if (entry.invalid) this.invalid.add(path);
  }

  delete(path: string): void {
    this.onChange?.(path);
    this.invalid.delete(path);
    const number = this.find(path);
    if (number < 0) return;
    if (number < this.snapshot.count) {
      this.replaced[number] = 1;
      this.replacedCount += 1;
    } else {
      this.later[number - this.snapshot.count] = null;
      this.laterCount -= 1;
    }
  }

  /** Packs all entries for a snapshot, together with `added` ones at new paths, in tree order. */
  packed(added: readonly Buffer[] = []): readonly Buffer[] {
    const kept: Buffer[] = [];
    for (let number = 0; number < this.snapshot.count; number++) {
      if (this.replaced[number] === 0) kept.push(this.snapshot.packed(number));
    }
    const put = this.later.flatMap((entry) => (entry === null ? [] : [packEntry(entry)]));
    // Takes about linear time, because `kept` is in order already.
    return kept.concat(put, added).sort(compareInTreeOrder);
  }
}
