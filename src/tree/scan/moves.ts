/**
 * Pairs vanished paths with new ones that are the same worknode, moved. Compares inode and birth
 * time, then exact content, then similarity. An ambiguous match isn't a move: it stays a delete and
 * a create, and is reported. Neither is a match of content that other files have, too
 * (`distinctiveLinesReader`), nor a move into a trash folder.
 */
import { groupBy, getOrInsert } from '../../core/collections.js';
import { Counts } from '../../core/counts.js';
import { SIMILARITY_CANDIDATES_MAX } from '../../core/limits.js';
import { fractionOfLinesKept, lineSimilarity } from '../../crdt/diff/diff.js';
import { hasWords } from '../../crdt/merge/outline/syntax.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { StatSignature, TreeEntry } from '../snapshot/entry.js';
import { baseName, joinPath, parentPath, byPath } from '../paths/names.js';
import { isProse } from '../text/content.js';
import { bodyText } from '../text/readFile.js';
import type { ScannedItem, ScanResult } from './scan.js';
import { isInRecycleBin } from './temporaryNames.js';

export interface DetectedMoves {
  /** New path to the entry that moved there. */
  readonly moved: ReadonlyMap<string, TreeEntry>;
  /** New paths that match several vanished ones. */
  readonly ambiguous: readonly string[];
}

export interface MoveTextReader {
  /** All recorded entries, including the vanished ones. */
  readonly tracked: TreeEntries;
  /** The file's text when it last matched its worknode; null if it wasn't text. */
  before(entry: TreeEntry): string | null;
  /** The new file's text; null if it isn't text. */
  now(found: ScannedItem): string | null;
}

/** A new file with at least this share of a vanished file's lines counts as the same file. */
export const MOVE_SIMILARITY_MIN = 0.6;

/** Obsidian, Logseq and a NAS delete a file by moving it to such a folder. */
export function isInTrash(path: string): boolean {
  return /(?:^|\/)\.trash(?:\/|$)/i.test(path) || isInRecycleBin(path);
}

export function findMoves(result: ScanResult, texts: MoveTextReader): DetectedMoves {
  const pairs = new MovePairs(result);
  const { moved, take } = pairs;
  const isRecognised = recogniser(texts);
  pairBy(pairs, inodeKey, take);
  const ambiguous = pairBy(pairs, contentKey, (found, entry) => {
    if (isRecognised(found, entry)) take(found, entry);
  });
  pairFolders(pairs);
  pairInFolders(pairs);
  pairSimilar(pairs, texts, isRecognised);
  pairFolders(pairs);
  // As a move, it would take others' concurrent edits into the trash. As a delete, it loses to them.
  for (const [path, entry] of moved) {
    if (isInTrash(path) && !isInTrash(entry.path)) moved.delete(path);
  }
  return { moved, ambiguous: ambiguous.filter((path) => !moved.has(path)) };
}

type Take = (found: ScannedItem, entry: TreeEntry) => void;

/** The moves that are found so far. `added` and `vanished` have no partner yet. */
class MovePairs {
  readonly moved = new Map<string, TreeEntry>();
  readonly vanished: Set<TreeEntry>;

  constructor(private readonly result: ScanResult) {
    this.vanished = new Set(result.vanished);
  }

  get added(): ScannedItem[] {
    return this.result.added.filter(({ path }) => !this.moved.has(path));
  }

  readonly take: Take = (found, entry) => {
    this.moved.set(found.path, entry);
    this.vanished.delete(entry);
  };
}

/** Whether a new file with the same or similar content is the vanished file, and no other. */
type Recognise = (found: ScannedItem, entry: TreeEntry) => boolean;

function recogniser(texts: MoveTextReader): Recognise {
  const distinctiveLinesOf = distinctiveLinesReader(texts.tracked, (entry) => texts.before(entry));
  return (found, entry) => {
    const [name, formerName] = [baseName(found.path), baseName(entry.path)];
    if (entry.base === null || (name === formerName && found.hash === entry.hash)) return true;
    if (haveDifferentDates(name, formerName)) return false;
    const now = texts.now(found) ?? '';
    if (name === formerName && titleOf(now) === titleOf(texts.before(entry) ?? '')) return true;
    return fractionOfLinesKept(distinctiveLinesOf(entry), now) >= MOVE_SIMILARITY_MIN;
  };
}

/** An item's key, for comparing what vanished with what is new. Null if it has none. */
type KeyOf = (
  item: Pick<ScannedItem, 'type' | 'hash'>,
  stat: StatSignature | null,
) => string | null;

/**
 * Pairs items whose key occurs once on each side. Returns the new paths whose keys occur more
 * often.
 */
function pairBy({ added, vanished }: MovePairs, keyOf: KeyOf, take: Take): string[] {
  const entriesByKey = groupBy(vanished, (entry) => keyOf(entry, entry.stamp));
  const ambiguous: string[] = [];
  for (const [key, founds] of groupBy(added, (found) => keyOf(found, found.stat))) {
    const entries = key === null ? [] : (entriesByKey.get(key) ?? []);
    if (entries.length === 0) continue;
    const pairs =
      founds.length === 1 && entries.length === 1
        ? [[founds[0], entries[0]] as const]
        : sameNames(founds, entries);
    for (const [found, entry] of pairs) if (found && entry) take(found, entry);
    if (pairs.length === 0) ambiguous.push(...founds.map((found) => found.path));
  }
  return ambiguous;
}

/**
 * Of several files with the same content, pairs those that kept a name which is unique among them.
 */
function sameNames(
  founds: readonly ScannedItem[],
  entries: readonly TreeEntry[],
): (readonly [ScannedItem, TreeEntry])[] {
  const nameOf = ({ path }: { readonly path: string }): string => baseName(path);
  const named = groupBy(entries, nameOf);
  return [...groupBy(founds, nameOf)].flatMap(([name, rivals]) => {
    const same = named.get(name);
    return same?.length === 1 && rivals.length === 1 ? [[rivals[0]!, same[0]!] as const] : [];
  });
}

const inodeKey: KeyOf = ({ type }, stat) =>
  stat !== null && stat.birthtimeMs > 0 ? `${type} ${stat.ino} ${stat.birthtimeMs}` : null;

const contentKey: KeyOf = ({ type, hash }, stat) =>
  type === 'folder' || stat?.size === 0 ? null : `${type} ${hash}`;

/** Pairs items that kept their name in a folder that moved, whatever their content is now. */
function pairInFolders({ added, vanished, moved, take }: MovePairs): void {
  const entries = new Map([...vanished].map((entry) => [entry.path, entry]));
  // In the order of paths, so that a folder comes before what is in it.
  for (const found of added.sort(byPath)) {
    const folder = moved.get(parentPath(found.path));
    const entry = folder && entries.get(joinPath(folder.path, baseName(found.path)));
    if (entry?.type === found.type && vanished.has(entry)) take(found, entry);
  }
}

/**
 * Pairs files that were moved and edited: those with the same name first, then the most similar.
 */
function pairSimilar(
  { added, vanished, take }: MovePairs,
  texts: MoveTextReader,
  isRecognised: Recognise,
): void {
  const files = added.filter((found) => found.type === 'file');
  const gone = [...vanished].filter((entry) => entry.type === 'file' && entry.base !== null);
  if (files.length === 0 || gone.length === 0) return;
  const candidates: { found: ScannedItem; entry: TreeEntry; likeness: number }[] = [];
  let tried = 0;
  for (const sameName of [true, false]) {
    for (const found of files) {
      for (const entry of gone) {
        if ((baseName(found.path) === baseName(entry.path)) !== sameName) continue;
        if (tried++ >= SIMILARITY_CANDIDATES_MAX) break;
        const before = texts.before(entry);
        const now = before === null || before === '' ? null : texts.now(found);
        if (before === null || now === null) continue;
        // Added text doesn't count against a match: otherwise the old text would exist twice.
        if (fractionOfLinesKept(before, now) < MOVE_SIMILARITY_MIN) continue;
        const likeness = lineSimilarity(before, now);
        candidates.push({ found, entry, likeness: likeness + (sameName ? 1 : 0) });
      }
    }
  }
  candidates.sort((a, b) => b.likeness - a.likeness);
  const taken = new Set<string>();
  for (const { found, entry } of candidates) {
    if (taken.has(found.path) || !vanished.has(entry) || !isRecognised(found, entry)) continue;
    taken.add(found.path);
    take(found, entry);
  }
}

/** Pairs a vanished folder with the new folder that got most of the items moved out of it. */
function pairFolders({ added, vanished, moved, take }: MovePairs): void {
  const votes = new Map<string, Counts>();
  for (const [path, entry] of moved) {
    let [from, to] = [parentPath(entry.path), parentPath(path)];
    while (from !== '' && to !== '') {
      getOrInsert(votes, from, () => new Counts()).add(to);
      if (baseName(from) !== baseName(to)) break;
      [from, to] = [parentPath(from), parentPath(to)];
    }
  }
  const folders = new Map(
    added.filter(({ type }) => type === 'folder').map((found) => [found.path, found]),
  );
  for (const entry of [...vanished].filter(({ type }) => type === 'folder')) {
    const targets = [...(votes.get(entry.path) ?? [])].sort((a, b) => b[1] - a[1]);
    const all = targets.reduce((sum, [, count]) => sum + count, 0);
    const [target] = targets;
    const found = target === undefined ? undefined : folders.get(target[0]);
    if (found === undefined || target === undefined || target[1] * 2 <= all) continue;
    folders.delete(found.path);
    take(found, entry);
  }
}

// Finds the lines that tell a file from others. Notes from one template share most of their lines.
// If those lines counted as a sign of a rename, edits of a deleted note would land in the next one.

/** A file is compared with at most this many files of its folder, and this many templates. */
const COMPARED_FILES_MAX = 32;
const COMPARED_BYTES_MAX = 64 * 1024;

const TEMPLATE_PATH = /template/i;
/** What templates consist of: headings, labels and questions. */
const PROMPT = /^#{1,6}\s|[:?][*_]{0,2}\s*$/;
const DATE = /(?<!\d)(\d{4})[-_.]?(\d\d|W\d\d)(?:[-_.]?(\d\d))?(?!\d)/;

/** Notes that are named after different days, weeks or months are different notes. */
function haveDifferentDates(name: string, other: string): boolean {
  const [one, two] = [name, other].map((each) => DATE.exec(each)?.slice(1).join(''));
  return one !== undefined && two !== undefined && one !== two;
}

/** A note's first heading, or the title in its front matter. */
function titleOf(text: string): string | undefined {
  return /^(?:#|title:) .*/m.exec(text)?.[0];
}

/** The files that have each line. */
type PathsByLine = ReadonlyMap<string, readonly { readonly path: string }[]>;

/**
 * Returns a function that gives the distinctive lines of a tracked file as one text. It reads other
 * files only when it is called, and once for each folder.
 */
function distinctiveLinesReader(
  tracked: TreeEntries,
  textOf: (entry: TreeEntry) => string | null,
): (entry: TreeEntry) => string {
  const linesOf = (paths: readonly string[]): PathsByLine => {
    const lines = paths
      .toSorted()
      .slice(-COMPARED_FILES_MAX)
      .flatMap((path) => {
        const entry = tracked.get(path);
        if (entry === undefined || (entry.stamp?.size ?? 0) > COMPARED_BYTES_MAX) return [];
        return [...new Set(textOf(entry)?.split('\n'))].map((line) => ({ line, path }));
      });
    return groupBy(lines, ({ line }) => line);
  };
  let folders: ReadonlyMap<string, readonly string[]> | undefined;
  let inTemplates: PathsByLine | undefined;
  const inFolders = new Map<string, PathsByLine>();
  return (entry) => {
    const folder = parentPath(entry.path);
    folders ??= groupBy(tracked.keys(), parentPath);
    inTemplates ??= linesOf([...tracked.keys()].filter((path) => TEMPLATE_PATH.test(path)));
    const inFolder = getOrInsert(inFolders, folder, () => linesOf(folders?.get(folder) ?? []));
    const compared = [inFolder, inTemplates];
    const isShared = (line: string): boolean =>
      compared.some((lines) => lines.get(line)?.some(({ path }) => path !== entry.path));
    return contentLines(entry.path, textOf(entry) ?? '')
      .filter((line) => !isShared(line))
      .join('\n');
  };
}

/** Leaves out a note's prompts, and its front matter unless the note has nothing else. */
function contentLines(path: string, text: string): readonly string[] {
  const body = bodyText(path, text);
  const lines = (body.trim() === '' ? text : body).split('\n').filter(hasWords);
  return isProse(path) ? lines.filter((line) => !PROMPT.test(line)) : lines;
}
