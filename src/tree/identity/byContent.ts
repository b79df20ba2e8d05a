/**
 * Pairs files by their content, where the inode says nothing: after Git, an archive or an editor has
 * written them again. Equal bytes count first, then shared lines. A path that is still in use keeps
 * its worknode unless its text no longer continues the recorded one.
 */
import { pushTo } from '../../core/collections.js';
import { Counts } from '../../core/counts.js';
import { fractionOfLinesKept } from '../../crdt/diff/diff.js';
import { baseName } from '../paths/names.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { Recognise } from './distinctiveLines.js';
import { hasSeveralLines, MOVE_SIMILARITY_MIN, RENAME_SHARE_MIN } from './likeness.js';
import { isSideName, stemOf, type Matching } from './matching.js';

/** A line or a name that more files have doesn't help to find one of them. */
const FILES_PER_KEY_MAX = 16;
/** Each file is compared with this many others of its name, and this many that share its lines. */
const CANDIDATES_MAX = 4;
/** A file that shares so many times fewer lines than the best candidate isn't compared. */
const RUNNER_UP_FACTOR = 8;
/** If more files were saved under their old paths, a glance takes each for an edit without reading it. */
const GLANCE_EDITS_MAX = 64;

type Pair = readonly [TreeEntry, ScannedItem];

/** Returns the new paths that have the bytes of several vanished files, or share them with others. */
export function pairByEqualBytes(matching: Matching, isRecognised: Recognise): readonly string[] {
  const { pairs, ambiguous } = equalFiles(matching);
  const wentTo = new Map(pairs.map(([entry, item]) => [entry.path, item]));
  const entered = new Set(pairs.map(([, item]) => item.path));
  /** Whether the entry and the file of a path are two documents. */
  const isParted = (path: string): boolean => {
    const both = matching.atPath(path);
    if (both === undefined) return true;
    const { entry, item } = both;
    const before = matching.before(entry);
    // Two switches that are flipped look like a swap.
    if (before !== null && !hasSeveralLines(before)) return false;
    // So does a failover, which changes one line in the files of two hosts. A text that is stored
    // whole has no recorded lines, but the other file has them now.
    const copy = wentTo.get(path);
    if (copy !== undefined && entered.has(path))
      return !matching.mayBeEdited(entry, before ?? matching.now(copy));
    return before !== null && !matching.continues(entry, item);
  };
  const certain = pairs.filter(([entry, item]) => {
    const isSide = isSideName(item.path, entry.path) && matching.reused.has(entry.path);
    if (isSide || (isSideName(entry.path, item.path) && matching.reused.has(item.path)))
      return false;
    return isParted(entry.path) && isParted(item.path) && isRecognised(entry, item);
  });
  for (const [entry, item] of certain) matching.pair(entry, item);
  for (const [entry, item] of pairs) {
    if (matching.atPath(item.path) !== undefined) matching.doubtful.add(item.path);
    if (mayHaveLeft(matching, entry, item)) matching.doubtful.add(entry.path);
  }
  return ambiguous;
}

/** Whether a document may have gone to `copy`, although its path still has a file. */
function mayHaveLeft(matching: Matching, entry: TreeEntry, copy: ScannedItem): boolean {
  const successor = matching.atPath(entry.path)?.item;
  if (successor === undefined || successor.stat.size === 0) return false;
  if (isSideName(copy.path, entry.path)) return false;
  if (!matching.continues(entry, successor)) return true;
  // Usually a new copy was made, and the original was edited. But only inodes rule out a rename.
  if (!matching.hasStableInodes) return true;
  return matching.reused.has(copy.path) && !matching.hasInodeOf(entry, successor.stat);
}

/** Of several files with the same bytes, pairs those that kept a name which is unique among them. */
function equalFiles(matching: Matching): { pairs: Pair[]; ambiguous: string[] } {
  const entries = [...matching.entries.values()].filter(
    ({ type, stamp }) => type !== 'folder' && stamp?.size !== 0,
  );
  // The hash of a new file costs a reading. The size of a vanished file may be outdated.
  const sizes = new Set(entries.map(({ stamp }) => stamp?.size));
  const isAnySize = entries.some(({ path }) => !matching.reused.has(path));
  const items = [...matching.items.values()].filter(
    ({ type, stat }) => type !== 'folder' && stat.size > 0 && (isAnySize || sizes.has(stat.size)),
  );
  const keyOf = ({ type, hash }: TreeEntry | ScannedItem): string => `${type} ${hash}`;
  const nameOf = ({ path }: TreeEntry | ScannedItem): string => baseName(path);
  const entriesByKey = Map.groupBy(entries, keyOf);
  const found = { pairs: [] as Pair[], ambiguous: [] as string[] };
  for (const [key, now] of Map.groupBy(items, keyOf)) {
    const before = entriesByKey.get(key) ?? [];
    const isUnique = before.length === 1 && now.length === 1;
    const named = Map.groupBy(before, isUnique ? () => '' : nameOf);
    const count = found.pairs.length;
    for (const [name, [item, ...rivals]] of Map.groupBy(now, isUnique ? () => '' : nameOf)) {
      const [entry, ...others] = named.get(name) ?? [];
      if (entry && item && rivals.length + others.length === 0) found.pairs.push([entry, item]);
    }
    const isLost =
      found.pairs.length === count && before.some(({ path }) => !matching.atPath(path));
    for (const { path } of isLost ? now : [])
      if (!matching.atPath(path)) found.ambiguous.push(path);
  }
  return found;
}

/** Pairs files that were moved and edited: those with the same name first, then the most similar. */
export function pairBySharedLines(matching: Matching, isRecognised: Recognise): void {
  const isText = ({ type, base }: TreeEntry): boolean => type === 'file' && base !== null;
  const allEntries = [...matching.entries.values()].filter(isText);
  const allItems = [...matching.items.values()].filter(({ type }) => type === 'file');
  if (new Set([...allEntries, ...allItems].map(({ path }) => path)).size < 2) return;
  const trustsPaths = matching.input.isGlance === true && matching.reused.size > GLANCE_EDITS_MAX;
  const isFree = ({ path }: TreeEntry | ScannedItem): boolean =>
    trustsPaths ? matching.atPath(path) === undefined : isRewritten(matching, path);
  const entries = allItems.length === 0 ? [] : allEntries.filter(isFree);
  const items = entries.length === 0 ? [] : allItems.filter(isFree);
  if (items.length === 0) return;
  const candidatesOf = candidateFinder(matching, entries);
  const scored = items.flatMap((item) => {
    const now = matching.now(item);
    if (now === null) return [];
    return candidatesOf(item, now).flatMap((entry) => {
      const before = matching.before(entry) ?? '';
      // Added text doesn't count against a match: otherwise the old text would exist twice.
      const kept = fractionOfLinesKept(before, now);
      const likeness = (kept * before.length) / Math.max(before.length, now.length, 1);
      if (kept < MOVE_SIMILARITY_MIN && likeness < RENAME_SHARE_MIN) return [];
      if (matching.reused.has(entry.path) && isSideName(item.path, entry.path)) return [];
      const hasName = baseName(item.path) === baseName(entry.path);
      return [{ entry, item, score: likeness + (hasName ? 1 : 0) }];
    });
  });
  for (const { entry, item } of scored.sort((a, b) => b.score - a.score)) {
    const isOpen = matching.entries.has(entry.path) && matching.items.has(item.path);
    if (isOpen && isRecognised(entry, item)) matching.pair(entry, item);
  }
}

/**
 * Finds similar files that may have been swapped, and then saved by an editor that replaces the inode.
 * Each looks like an edit of its path's former text, but is closer to the former text of another.
 */
export function doubtExchangedFiles(matching: Matching): void {
  if (matching.input.isGlance === true) return;
  const replaced = [...matching.reused.values()].filter(
    ({ entry: { path, type, base } }) =>
      type === 'file' && base !== null && matching.atPath(path) && !matching.keepsWorknode(path),
  );
  if (replaced.length < 2) return;
  const candidatesOf = candidateFinder(
    matching,
    replaced.map(({ entry }) => entry),
  );
  const closerPaths = new Map<string, readonly string[]>();
  for (const { entry, item } of replaced) {
    const now = matching.now(item);
    if (now === null) continue;
    const lines = lineHashes(now);
    const likenessTo = (other: TreeEntry): number =>
      shareInCommon(lines, lineHashes(matching.before(other) ?? ''));
    const own = likenessTo(entry);
    const closer = candidatesOf(item, now).filter(
      (other) => other !== entry && likenessTo(other) > own,
    );
    if (closer.length > 0)
      closerPaths.set(
        item.path,
        closer.map(({ path }) => path),
      );
  }
  // Lines that were moved from one file to another change only the target in that way.
  for (const [path, others] of closerPaths)
    if (others.some((other) => closerPaths.has(other))) matching.doubtful.add(path);
}

function shareInCommon(one: ReadonlySet<number>, other: ReadonlySet<number>): number {
  const shared = [...one].filter((line) => other.has(line)).length;
  return shared / Math.max(1, one.size + other.size - shared);
}

/** True unless the path's file may be an edit of its entry. */
function isRewritten(matching: Matching, path: string): boolean {
  const both = matching.atPath(path);
  if (both === undefined) return true;
  if (matching.keepsWorknode(path)) return false;
  const before = matching.before(both.entry);
  const areTexts = before !== null && matching.now(both.item) !== null;
  return areTexts && !matching.mayBeEdited(both.entry, before);
}

/**
 * Returns a function that finds the few entries with which a file is worth comparing. An index of
 * lines keeps the time in proportion to the size of the files, however many there are.
 */
function candidateFinder(
  matching: Matching,
  entries: readonly TreeEntry[],
): (item: ScannedItem, text: string) => readonly TreeEntry[] {
  const stem = ({ path }: TreeEntry | ScannedItem): string => stemOf(baseName(path));
  const byStem = Map.groupBy(entries, stem);
  const byLine = new Map<number, TreeEntry[]>();
  for (const entry of entries) {
    for (const line of lineHashes(matching.before(entry) ?? '')) {
      if ((byLine.get(line)?.length ?? 0) <= FILES_PER_KEY_MAX) pushTo(byLine, line, entry);
    }
  }
  return (item, text) => {
    const votes = new Counts<TreeEntry>();
    for (const line of lineHashes(text)) {
      const having = byLine.get(line) ?? [];
      if (having.length <= FILES_PER_KEY_MAX) votes.addAll(having, 1 / having.length);
    }
    const ranked = [...votes].sort((a, b) => b[1] - a[1]).slice(0, CANDIDATES_MAX);
    const best = ranked.filter(([, count]) => count * RUNNER_UP_FACTOR >= (ranked[0]?.[1] ?? 0));
    const named = byStem.get(stem(item)) ?? [];
    const all = [...best.map(([entry]) => entry), ...(named.length > CANDIDATES_MAX ? [] : named)];
    return [...new Set(all)];
  };
}

const NEWLINE = 10;
const [FNV_BASIS, FNV_PRIME] = [0x811c9dc5, 0x01000193];

/** Numbers take less memory than the lines. A collision only costs a comparison. */
function lineHashes(text: string): ReadonlySet<number> {
  const hashes = new Set<number>();
  let hash = FNV_BASIS;
  for (let at = 0; at <= text.length; at++) {
    const code = at < text.length ? text.charCodeAt(at) : NEWLINE;
    if (code !== NEWLINE) hash = Math.imul(hash ^ code, FNV_PRIME);
    else {
      if (hash !== FNV_BASIS) hashes.add(hash >> 1);
      hash = FNV_BASIS;
    }
  }
  return hashes;
}
