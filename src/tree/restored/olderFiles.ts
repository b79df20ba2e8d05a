/**
 * Finds the differences between a restored folder and its tree state that nobody has made: the files
 * are merely older. A commit would take them for edits and deletes, and undo newer work. Only reads.
 */
import { unlessDamaged } from '../../core/errors.js';
import { isDatedBefore } from '../../core/fileStat.js';
import type { NodeId } from '../../core/model/ids.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { FormerPaths } from '../paths/formerPath.js';
import { isAnotherDocument } from '../identity/likeness.js';
import { parentPath } from '../paths/names.js';
import type { Findings } from '../scan/moves.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { textOfEntry } from '../text/editedBase.js';
import { textOnDisk } from '../text/fileBytes.js';
import { wordDistance } from '../text/nearestBase.js';
import { statOf, unlessPathFault } from '../write/onDisk.js';
import { CopyAge } from './copyAge.js';
import { findDisplacedEdits, type DisplacedEdit } from './displacedEdits.js';
import { HeldVersions } from './heldVersions.js';
import type { RestoredFolder } from './placeNote.js';

export interface ModifiedFile {
  readonly item: ScannedItem;
  readonly entry: TreeEntry;
}

/** An edit of an older version. `merged` has it in the recorded version; null if the two clash. */
export interface EditOfOlder extends ModifiedFile {
  readonly merged: Uint8Array | null;
}

export interface OlderFiles {
  /** Files that hold an earlier version, unchanged. */
  readonly outdated: readonly ModifiedFile[];
  readonly edited: readonly EditOfOlder[];
  /** Edited files whose document has left their path after the copy was made. */
  readonly displaced: readonly DisplacedEdit[];
  /** Unchanged files that were deleted or moved after the copy was made. */
  readonly leftOver: readonly ScannedItem[];
  /** Entries that got their path after the copy was made. */
  readonly missing: readonly TreeEntry[];
  /** Paths whose change counts as the user's, although it may come from the copy's age. */
  readonly doubtful: readonly string[];
  /** The other changed files that came with the copy. They may be newer than its `.wn`. */
  readonly unexplained: readonly ScannedItem[];
}

interface Comparison extends RestoredFolder, Findings {
  readonly age: CopyAge;
  readonly versions: HeldVersions;
  readonly former: FormerPaths;
  readonly doubtful: string[];
}

/** `found` takes each file at a known path for an edit. `moves` has the moves that a commit would find. */
export function findOlderFiles(input: RestoredFolder, findings: Findings): OlderFiles {
  const age = new CopyAge(input, findings.found);
  const versions = new HeldVersions(input.replica);
  const former = new FormerPaths(input.replica);
  const all: Comparison = { ...input, ...findings, age, versions, former, doubtful: [] };
  const suspects = suspectEdits(all);
  const outdated = outdatedFiles(all, suspects);
  const leftOver = leftOverFiles(all);
  const olderNodes = new Set([...outdated.values(), ...leftOver.values()]);
  const isOlder = olderNodes.size + missingEntries({ ...all, doubtful: [] }, olderNodes).length > 0;
  const older = new Set([...[...outdated.keys()].map(({ item }) => item), ...leftOver.keys()]);
  const mayLack = lackTest(all, suspects, older);
  const displaced = findDisplacedEdits(
    { ...all, changed: age.changed, isOlder, mayLack },
    [...modifiedFiles(all).map(({ item }) => item), ...untrackedFiles(all)].filter(
      (item) => !older.has(item),
    ),
    new Set([...older].map(({ path }) => path)),
  );
  const missing = missingEntries(
    all,
    new Set([...olderNodes, ...displaced.flatMap(({ origins }) => origins)]),
  );
  const explained = new Set([...older, ...displaced.map(({ item }) => item)]);
  const edited = modifiedFiles(all)
    .filter(({ item }) => !explained.has(item) && !findings.moves.moved.has(item.path))
    .filter(({ entry }) => mayLack(entry))
    .flatMap(
      (file) => tolerantly(() => editOfOlder(all, file, isOlder || displaced.length > 0)) ?? [],
    );
  for (const { item } of edited) explained.add(item);
  const unexplained = [...findings.found.modified, ...findings.found.added].filter(
    (item) => item.type === 'file' && !explained.has(item) && age.cameWithCopy(item.stat),
  );
  const { doubtful } = all;
  return {
    outdated: [...outdated.keys()],
    edited,
    displaced,
    leftOver: [...leftOver.keys()],
    missing,
    doubtful,
    unexplained,
  };
}

/** A file or a version that can't be read stays as it is. */
function tolerantly<T>(read: () => T): T | null {
  return unlessDamaged(() => unlessPathFault(read));
}

function predatesEntry({ item, entry }: ModifiedFile): boolean {
  return isDatedBefore(item.stat, entry.stamp?.ctimeMs ?? 0);
}

function modifiedFiles({ found, state }: Comparison): readonly ModifiedFile[] {
  return found.modified.flatMap((item) => {
    const entry = state.entries.get(item.path);
    if (entry?.type !== 'file' || entry.stamp === null || entry.hash === item.hash) return [];
    return [{ item, entry }];
  });
}

/** Leaves out paths of the view, which may be ahead of the files, or in a folder that the copy omits. */
function untrackedFiles({ replica, found }: Comparison): readonly ScannedItem[] {
  return found.added.filter(
    ({ type, path }) => type === 'file' && replica.view.entry(path) === null,
  );
}

/**
 * Returns a test of whether an entry's recorded version may never have been in this copy. If a copy
 * is put over the old folder, newer files stay there, so an older file counts more than a newer one.
 */
function lackTest(
  { age }: Comparison,
  suspects: readonly ModifiedFile[],
  older: ReadonlySet<ScannedItem>,
): (entry: TreeEntry) => boolean {
  const paths = new Set(suspects.map(({ item }) => item.path));
  const folders = new Set([...older].map(({ path }) => parentPath(path)));
  return ({ path, stamp }) =>
    paths.has(path) || folders.has(parentPath(path)) || age.mayLack(path, stamp?.ctimeMs ?? 0);
}

/** The changed files that may be older, by their own time or that of their neighbours. */
function suspectEdits(all: Comparison): readonly ModifiedFile[] {
  return modifiedFiles(all).filter((file) => mayBeOlder(all, file));
}

function mayBeOlder({ age }: Comparison, file: ModifiedFile): boolean {
  return predatesEntry(file) || age.mayLack(file.item.path, file.entry.stamp?.ctimeMs ?? 0);
}

/** The files that are a version of their worknode, or of one that had their path before. */
function outdatedFiles(
  { age, versions, former }: Comparison,
  suspects: readonly ModifiedFile[],
): ReadonlyMap<ModifiedFile, NodeId> {
  return new Map(
    suspects.flatMap((file) => {
      // An earlier version with a new time is one to which the user has gone back.
      if (age.hasKeptTimes && !predatesEntry(file)) return [];
      const { item, entry } = file;
      const isHeld = (node: NodeId): boolean => versions.has(node, item);
      const node = isHeld(entry.node) ? entry.node : former.at(item.path).findLast(isHeld);
      return node === undefined ? [] : [[file, node] as const];
    }),
  );
}

/** The new files that are a version of a worknode which once had their path. */
function leftOverFiles(all: Comparison): ReadonlyMap<ScannedItem, NodeId> {
  const { age, versions, former } = all;
  return new Map(
    untrackedFiles(all).flatMap((item) => {
      const { path, stat } = item;
      const node = former.at(path).findLast((each) => {
        const lastMs = Math.max(versions.lastChangeMs(each), recordedMs(all, each));
        const mayBeLeft = isDatedBefore(stat, lastMs) || !age.hasKeptTimes;
        return mayBeLeft && versions.has(each, item);
      });
      return node === undefined ? [] : [[item, node] as const];
    }),
  );
}

function recordedMs({ state }: Comparison, node: NodeId): number {
  return state.entryOf(node)?.stamp?.ctimeMs ?? 0;
}

/** A folder that is gone counts as a whole: if the copy had one of its files, the user has deleted it. */
function missingEntries(all: Comparison, olderNodes: ReadonlySet<NodeId>): readonly TreeEntry[] {
  const { dir, found, moves, age } = all;
  const movedByUser = new Set([...moves.moved.values()].map(({ node }) => node));
  const gone = found.vanished.filter(({ path }) => tolerantly(() => statOf(dir, path)) === null);
  const gonePaths = new Set(gone.map(({ path }) => path));
  const topOf = (path: string): string =>
    gonePaths.has(parentPath(path)) ? topOf(parentPath(path)) : path;
  return [...Map.groupBy(gone, ({ path }) => topOf(path))].flatMap(([top, entries]) => {
    // The copy has the file where it was before a move.
    if (entries.some(({ node }) => olderNodes.has(node))) return entries;
    if (entries.some(({ node }) => movedByUser.has(node))) return [];
    const arrivedMs = firstArrivalMs(entries);
    if (arrivedMs !== null && age.surelyLacks(top, arrivedMs)) return entries;
    if (arrivedMs === null || !age.mayLack(top, arrivedMs)) return [];
    if (entries.some(({ node }) => age.cameBeforeNeighbour(top, node))) return [];
    if (olderNodes.size > 0 || !age.hasLostName(parentPath(top))) return entries;
    all.doubtful.push(top);
    return [];
  });
}

function firstArrivalMs(entries: readonly TreeEntry[]): number | null {
  const files = entries.filter(({ type }) => type !== 'folder');
  const times = (files.length > 0 ? files : entries).flatMap(({ stamp }) => stamp?.ctimeMs ?? []);
  return times.length === 0 ? null : times.reduce((a, b) => Math.min(a, b));
}

/**
 * A file that is nearer to an earlier version may be an edit of that version, or the user may have
 * removed the newest lines. The first counts only if the file's time, or other files, show an old copy.
 */
function editOfOlder(all: Comparison, file: ModifiedFile, isOlder: boolean): EditOfOlder | null {
  const { item, entry } = file;
  const [mine, recorded] = [textOnDisk(all.dir, item.path), textOfEntry(all.replica, entry)];
  const isText = mine !== null && recorded !== null;
  const base = isText ? nearerVersion(all, file, mine.text, recorded) : null;
  // The user has gone back to that version.
  if (isText && base === mine.text) return null;
  // A binary or rewritten file doesn't tell which version it began from, so it replaces none.
  const isUnknown = !isText || (base === null && isAnotherDocument(item.path, recorded, mine.text));
  if (isUnknown && isOlder && mayBeOlder(all, file)) return { ...file, merged: null };
  if (!isText || base === null || !(isOlder || predatesEntry(file))) {
    if (isOlder || base !== null) all.doubtful.push(item.path);
    return null;
  }
  const { text, clashes } = mergeFile(item.path, { base, earlier: recorded, later: mine.text });
  return { ...file, merged: clashes.length > 0 ? null : encodeText(text, mine) };
}

/** The version that differs least from `text`; null if that is the recorded one, or if none is like it. */
function nearerVersion(
  { versions }: Comparison,
  { item, entry }: ModifiedFile,
  text: string,
  recorded: string,
): string | null {
  const limit = Math.min(wordDistance(recorded, text), wordDistance('', text));
  return versions.nearest([entry.node], item, text, limit)?.text ?? null;
}
