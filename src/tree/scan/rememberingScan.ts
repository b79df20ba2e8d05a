/**
 * Guides one scan with a `ScanMemory`, and updates the memory afterwards. In a folder that the memory
 * knows, the scan visits only the names that lead to pending paths. It treats those names as a full
 * scan does, and in the same order, so both find the same.
 */
import { utf8 } from '../../core/bytes.js';
import { mayChangeUnnoticed } from '../../core/fileStat.js';
import type { DirEntry, FileStat, WorkDir } from '../../core/ports.js';
import { baseName, joinPath, parentPath } from '../paths/names.js';
import type { TreeEntries } from '../snapshot/entries.js';
import { statSignatureOf } from '../snapshot/entry.js';
import { IGNORE_FILES } from './ruleFiles.js';
import type { NameState, ScanResult } from './scan.js';
import type { FolderReport, KnownFolder, ScanMemory } from './scanMemory.js';
import { ST_IGNORE } from './stignore.js';

interface VisitedFolder extends KnownFolder {
  readonly wasListed: boolean;
}

export class RememberingScan {
  /** False for a full scan, which fills an empty memory. */
  readonly isPartial: boolean;
  /** By folder, the names on the way to pending paths. */
  private readonly names = new Map<string, Set<string>>();
  /** Parents come first. Null for a folder that the scan couldn't go through. */
  private readonly visited = new Map<string, VisitedFolder | null>();
  /** The paths that the next scan must visit. */
  private readonly stillPending: string[] = [];
  private readonly polled: string[] = [];
  private readonly linkedInodes: number[] = [];

  constructor(
    private readonly memory: ScanMemory,
    private readonly dir: WorkDir,
    private readonly entries: TreeEntries,
    private readonly nowMs: number,
  ) {
    this.isPartial = memory.folders.size > 0;
    for (const path of memory.pending)
      for (let at = path; at !== ''; at = parentPath(at))
        this.names.getOrInsertComputed(parentPath(at), () => new Set()).add(baseName(at));
  }

  /** By entry number: 1 if the entry is known to be on disk, so that the scan needn't meet it. */
  knownPresent(): Uint8Array {
    const marks = new Uint8Array(this.entries.bound);
    if (!this.isPartial) return marks;
    const unknown = this.pathsOnTheWay().filter((path) => !this.memory.folders.has(path));
    this.entries.markAtOrBelow(marks.fill(1), new Set(unknown), 0);
    return marks;
  }

  private pathsOnTheWay(): readonly string[] {
    return [...this.names].flatMap(([folder, names]) =>
      [...names].map((name) => joinPath(folder, name)),
    );
  }

  enter(folder: string): void {
    this.visited.set(folder, null);
  }

  /** The numbers of the entries to visit in a folder. Null for all. */
  trackedIn(folder: string): readonly number[] | null {
    if (!this.memory.folders.has(folder)) return null;
    const numbers = this.namesIn(folder).map((name) => this.entries.find(joinPath(folder, name)));
    return numbers.filter((number) => number >= 0).sort((a, b) => a - b);
  }

  /** Like `WorkDir.list`, without the tracked names that need no visit. Keeps the ignore files. */
  list(folder: string): readonly DirEntry[] | null {
    const { dir, entries } = this;
    const known = this.memory.folders.get(folder);
    if (known === undefined) return dir.list(folder);
    const ruleFiles = IGNORE_FILES.filter((name) => entries.has(joinPath(folder, name)));
    const names = new Set([...this.namesIn(folder), ...ruleFiles]);
    const isNeeded = ({ name }: DirEntry): boolean =>
      names.has(name) || entries.findIn(folder, name) < 0;
    if (known.ignored === null) return dir.list(folder)?.filter(isNeeded) ?? null;
    const named = [...names].flatMap((name) => {
      const stat = dir.stat(joinPath(folder, name));
      return stat === null ? [] : { name, kind: stat.kind };
    });
    return inListingOrder([...named, ...known.ignored.filter(({ name }) => !names.has(name))]);
  }

  private namesIn(folder: string): readonly string[] {
    return [...(this.names.get(folder) ?? [])];
  }

  /** The scan has visited only tracked names, because the folder's stamp is unchanged. */
  noteUnlisted(folder: string, { ctimeMs }: FileStat, rules: string): void {
    const before = this.memory.folders.get(folder)?.ignored ?? null;
    const names = this.names.get(folder) ?? new Set();
    const isStillRight =
      [...names].every((name) => this.entries.has(joinPath(folder, name))) &&
      before?.some(({ name }) => names.has(name)) === false;
    const ignored = isStillRight ? before : null;
    this.visited.set(folder, { rules, ctimeMs, ignored, wasListed: false });
  }

  /** `states` says what the scan found for each of `names`. */
  noteListed(
    folder: string,
    stat: FileStat,
    rules: string,
    names: readonly DirEntry[],
    states: readonly NameState[],
  ): void {
    const ignored = names.filter((_, at) => states[at] === 'ignored');
    for (const [at, state] of states.entries())
      if (state !== 'tracked' && state !== 'ignored')
        this.visitAgain(joinPath(folder, names[at]!.name));
    // The folder's stamp is too recent to be recorded now, but a later commit should record it.
    if (statSignatureOf(stat, this.nowMs).mtimeMs !== stat.mtimeMs) this.visitAgain(folder);
    const { ctimeMs } = stat;
    // No path leads to a name that isn't UTF-8.
    const needsListing = names.some(({ kind }) => kind === 'other');
    const known = { rules, ctimeMs, ignored: needsListing ? null : ignored, wasListed: true };
    this.visited.set(folder, known);
    if (needsListing) this.visitAgain(folder);
  }

  noteFile(path: string, known: number, stat: FileStat): void {
    if (stat.hasOtherNames === true) this.linkedInodes.push(stat.ino);
    if (known >= 0 && mayChangeUnnoticed(stat, this.entries.isTextAt(known)))
      this.polled.push(path);
  }

  visitAgain(path: string): void {
    this.stillPending.push(path);
  }

  /**
   * Updates the memory, and completes `found` with the reports of the folders that the scan has
   * skipped. `unseen` are the numbers of the entries that it hasn't met. Returns null if the memory
   * has turned out to be outdated, so that a full scan must follow.
   */
  finish(found: ScanResult, unseen: readonly number[]): ScanResult | null {
    const { memory, entries } = this;
    if (this.isPartial && !this.wasMemoryRight()) {
      memory.clear();
      return null;
    }
    const skipped = [...memory.reports].flatMap(([folder, report]) =>
      this.visited.has(folder) ? [] : report,
    );
    // If Ctrl-C stops the update halfway, the next scan sees that `entries` differs, and starts over.
    memory.entries = null;
    this.rememberFolders(found);
    for (const path of memory.pending) memory.polled.delete(path);
    for (const path of this.polled) memory.polled.add(path);
    for (const inode of this.linkedInodes) memory.linkedInodes.add(inode);
    memory.pending.clear();
    for (const items of [found.added, found.modified, found.restamped, found.refused])
      for (const { path } of items) memory.visitAgain(path);
    for (const number of unseen) memory.visitAgain(entries.pathAt(number));
    for (const path of [...this.stillPending, ...this.unusualRules(found)]) memory.visitAgain(path);
    memory.entries = entries;

    for (const { texts } of skipped) for (const each of texts) found.rules.texts.set(...each);
    return {
      ...found,
      ignored: found.ignored.concat(skipped.flatMap(({ ignored }) => ignored)),
      listed: found.listed.concat(skipped.flatMap(({ listed }) => listed ?? [])),
    };
  }

  private wasMemoryRight(): boolean {
    const { folders, linkedInodes } = this.memory;
    const isAsKnown = (path: string): boolean =>
      !folders.has(path) ||
      (this.isTracked(path) && this.visited.get(path)?.rules === folders.get(path)?.rules);
    // A new hard link may be the second name of a tracked file, which must be polled from now on.
    const hasNewLink = this.linkedInodes.some((inode) => !linkedInodes.has(inode));
    return !hasNewLink && ['', ...this.pathsOnTheWay()].every(isAsKnown);
  }

  private isTracked(folder: string): boolean {
    const known = this.entries.find(folder);
    return folder === '' || (known >= 0 && this.entries.typeAt(known) === 'folder');
  }

  private rememberFolders({ listed, rules }: ScanResult): void {
    const { folders, reports } = this.memory;
    const listedAt = new Map(listed.map((each) => [each.path, each]));
    for (const [folder, visited] of this.visited) {
      const hasParent = folder === '' || folders.has(parentPath(folder));
      if (visited === null || !hasParent || !this.isTracked(folder)) {
        this.visitAgain(folder);
        continue;
      }
      folders.set(folder, visited);
      const report: FolderReport = {
        ignored: (visited.wasListed ? (visited.ignored ?? []) : []).map(({ name }) =>
          joinPath(folder, name),
        ),
        listed: listedAt.get(folder),
        texts: IGNORE_FILES.map((name) => joinPath(folder, name)).flatMap((path) => {
          const text = rules.texts.get(path);
          return text === undefined ? [] : [[path, text] as const];
        }),
      };
      if (report.listed || report.ignored.length + report.texts.length > 0)
        reports.set(folder, report);
      else reports.delete(folder);
    }
  }

  /** Each scan reads again the rules that depend on other files, and those with a fault to report. */
  private unusualRules({ rules, skippedPatterns }: ScanResult): readonly string[] {
    const readsOthers = (path: string): boolean =>
      baseName(path) === ST_IGNORE || this.entries.get(path)?.type === 'symlink';
    return [
      ...[...rules.texts.keys()].filter(readsOthers),
      ...rules.unreadable.keys(),
      ...rules.pastLimit.keys(),
      // The patterns of Git's files outside the workspace are read in any case.
      ...skippedPatterns.map(({ folder }) => folder).filter((folder) => this.visited.has(folder)),
    ];
  }
}

/** Node.js lists a folder in the order of the names' bytes. */
function inListingOrder(names: readonly DirEntry[]): readonly DirEntry[] {
  return names
    .map((entry) => ({ entry, bytes: utf8(entry.name) }))
    .sort((a, b) => Buffer.compare(a.bytes, b.bytes))
    .map(({ entry }) => entry);
}
