/**
 * Tells a renamed file from another one with similar content. Notes from one template share most of
 * their lines. If those lines counted as a sign of a rename, edits of a deleted note would land in the
 * next one.
 */
import { fractionOfLinesKept } from '../../crdt/diff/diff.js';
import { hasWords } from '../../crdt/merge/outline/syntax.js';
import { baseName, parentPath } from '../paths/names.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { isProse } from '../text/content.js';
import { bodyText } from '../text/readFile.js';
import { RENAME_SHARE_MIN, titleOf } from './likeness.js';
import { stemOf, type Matching } from './matching.js';

/** Whether a file with the same or similar content is the recorded file, and no other. */
export type Recognise = (entry: TreeEntry, item: ScannedItem) => boolean;

export function recogniser(matching: Matching): Recognise {
  const { tracked } = matching.input;
  const distinctiveLinesOf = distinctiveLinesReader(tracked, (entry) => matching.before(entry));
  return (entry, item) => {
    const [name, formerName] = [baseName(item.path), baseName(entry.path)];
    const hasName = stemOf(name) === stemOf(formerName);
    if (entry.base === null || (hasName && item.hash === entry.hash)) return true;
    if (haveDifferentDates(name, formerName)) return false;
    const now = matching.now(item) ?? '';
    if (hasName && titleOf(now) === titleOf(matching.before(entry) ?? '')) return true;
    return fractionOfLinesKept(distinctiveLinesOf(entry), now) >= RENAME_SHARE_MIN;
  };
}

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
    return Map.groupBy(lines, ({ line }) => line);
  };
  let folders: ReadonlyMap<string, readonly string[]> | undefined;
  let inTemplates: PathsByLine | undefined;
  const inFolders = new Map<string, PathsByLine>();
  return (entry) => {
    const folder = parentPath(entry.path);
    folders ??= Map.groupBy(tracked.keys(), parentPath);
    inTemplates ??= linesOf([...tracked.keys()].filter((path) => TEMPLATE_PATH.test(path)));
    const inFolder = inFolders.getOrInsertComputed(folder, () =>
      linesOf(folders?.get(folder) ?? []),
    );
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
