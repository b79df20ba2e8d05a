/**
 * Pairs the folders that were renamed, and what kept its name in them. A folder was renamed only if
 * most of its files went along, because others' new files follow it: one file that moves from
 * `internal` to `public` must not take them there.
 */
import { Counts } from '../../core/counts.js';
import { baseName, byPath, joinPath, parentPath } from '../paths/names.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { keepsWords, RENAME_SHARE_MIN } from './likeness.js';
import type { Matching } from './matching.js';

/** A name that more new files have doesn't show where a folder went. */
const NAMESAKES_MAX = 4;

export function pairFolders(matching: Matching): void {
  addReplacedFolders(matching);
  const folders = [...matching.entries.values()].filter(isFolder).sort(byPath);
  const targets = [...matching.items.values()].filter(isFolder);
  if (folders.length === 0 || targets.length === 0) return;
  const byInode = new Map(targets.map((item) => [matching.inodeKey(item.stat), item]));
  byInode.delete(null);
  const newPaths = new Map([...matching.pairs].map(([path, entry]) => [entry.path, path]));
  const needsVotes = folders.some(({ stamp }) => !byInode.has(matching.inodeKey(stamp)));
  const votes = needsVotes ? votesForFolders(matching) : null;
  const renamed: (readonly [TreeEntry, ScannedItem])[] = [];
  for (const folder of folders) {
    const sameInode = byInode.get(matching.inodeKey(folder.stamp));
    const [voted] = [...(votes?.get(folder.path) ?? [])].sort((a, b) => b[1] - a[1]);
    const target = sameInode ?? matching.items.get(voted?.[0] ?? '');
    if (target?.type !== 'folder') continue;
    // A folder at its old path may have been emptied, or written again by Git.
    const isReused = matching.reused.has(folder.path) || matching.reused.has(target.path);
    if (isReused && sameInode === undefined) continue;
    const lead = filesAlong(matching, newPaths, folder, target);
    if (lead < 0 || (lead === 0 && sameInode === undefined)) continue;
    if (matching.pair(folder, target)) renamed.push([folder, target]);
  }
  for (const [folder, target] of renamed) pairByName(matching, folder, target);
}

function isFolder({ type }: TreeEntry | ScannedItem): boolean {
  return type === 'folder';
}

/** A scan doesn't report a folder whose name another folder has taken, as after a swap. */
function addReplacedFolders(matching: Matching): void {
  const { tracked } = matching.input;
  const above = new Set<string>();
  for (const [to, { path: from }] of matching.pairs) {
    for (const path of from === to ? [] : [from, to])
      for (let at = parentPath(path); at !== '' && !above.has(at); at = parentPath(at))
        above.add(at);
  }
  const paired = new Set([...matching.pairs.values()].map(({ path }) => path));
  for (const path of above) {
    if (matching.entries.has(path) || matching.reused.has(path) || paired.has(path)) continue;
    const entry = tracked.get(path);
    const stat = entry?.type === 'folder' && entry.stamp !== null && matching.input.stat(path);
    if (entry && stat && stat.kind === 'folder' && !matching.hasInodeOf(entry, stat))
      matching.addReused(entry, { path, type: 'folder', stat, hash: '' });
  }
}

/** For each recorded folder, counts the files that may have gone from it to each other folder. */
function votesForFolders({ pairs, entries, items }: Matching): ReadonlyMap<string, Counts> {
  const votes = new Map<string, Counts>();
  const vote = (from: string, to: string, weight: number): void => {
    let [left, entered] = [parentPath(from), parentPath(to)];
    while (left !== '' && entered !== '' && left !== entered) {
      votes.getOrInsertComputed(left, () => new Counts()).add(entered, weight);
      [left, entered] = [parentPath(left), parentPath(entered)];
    }
  };
  for (const [path, entry] of pairs) vote(entry.path, path, 1);
  const byName = Map.groupBy(items.keys(), baseName);
  for (const from of entries.keys()) {
    const namesakes = byName.get(baseName(from)) ?? [];
    if (namesakes.length > NAMESAKES_MAX) continue;
    for (const to of namesakes) vote(from, to, 1 / (namesakes.length + 1));
  }
  return votes;
}

/** The number of a folder's files that are in `target` now, minus that of the others. */
function filesAlong(
  matching: Matching,
  newPaths: ReadonlyMap<string, string>,
  folder: TreeEntry,
  target: ScannedItem,
): number {
  const isSameFolder = matching.hasInodeOf(folder, target.stat);
  const wentAlong = (entry: TreeEntry): boolean => {
    const paired = newPaths.get(entry.path);
    if (paired !== undefined) return paired.startsWith(`${target.path}/`);
    if (!matching.entries.has(entry.path) || matching.keepsWorknode(entry.path)) return false;
    const path = target.path + entry.path.slice(folder.path.length);
    const item = matching.items.get(path);
    if (item !== undefined)
      return item.type === entry.type && (isSameFolder || resembles(matching, entry, item));
    // An ignore rule keeps even a tracked file out of the scan at its new path.
    const stat = matching.pairs.has(path) ? null : matching.input.stat(path);
    return stat !== null && (isSameFolder || matching.hasInodeOf(entry, stat));
  };
  let lead = 0;
  for (const entry of entriesBelow(matching.input.tracked, folder.path))
    if (!isFolder(entry)) lead += wentAlong(entry) ? 1 : -1;
  return lead;
}

function resembles(matching: Matching, entry: TreeEntry, item: ScannedItem): boolean {
  if (entry.hash === item.hash) return true;
  const [before, now] = [matching.before(entry), matching.now(item)];
  if (before === null || now === null) return false;
  return matching.continues(entry, item) || keepsWords(item.path, before, now);
}

/** Pairs what kept its name in a renamed folder, whatever its content is now. */
function pairByName(matching: Matching, folder: TreeEntry, target: ScannedItem): void {
  const { tracked } = matching.input;
  const isSameFolder = matching.hasInodeOf(folder, target.stat);
  for (const number of tracked.within(folder.path)) {
    const entry = matching.entries.get(tracked.pathAt(number));
    const item = entry && matching.items.get(joinPath(target.path, baseName(entry.path)));
    if (!entry || item?.type !== entry.type || !matching.pair(entry, item)) continue;
    if (isFolder(entry)) pairByName(matching, entry, item);
    // Nothing but the name says that this is the same file.
    else if (
      !isSameFolder &&
      entry.hash !== item.hash &&
      !matching.continues(entry, item, RENAME_SHARE_MIN)
    )
      matching.doubtful.add(item.path);
  }
}

/** All that is recorded in a folder, at any depth. */
export function* entriesBelow(tracked: TreeEntries, folder: string): Iterable<TreeEntry> {
  for (const number of tracked.within(folder)) {
    const entry = tracked.at(number);
    yield entry;
    if (isFolder(entry)) yield* entriesBelow(tracked, entry.path);
  }
}
