/**
 * Keeps a commit from deleting what is still on disk, in a place that the commit leaves out: under a
 * refused or ignored name, or behind a link. Other devices keep such files at their old paths.
 */
import { orNull } from '../../core/errors.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { baseName, joinPath, linkDestination, parentPath, isAtOrBelow } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { hashOfFile } from '../text/fileBytes.js';
import { isInTrash, unchangedItem, type DetectedMoves, type Findings } from './moves.js';
import type { ScannedItem, ScanResult } from './scan.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** The vanished entries that haven't moved. */
export function deletedEntries({ found, moves }: Findings): readonly TreeEntry[] {
  const sources = new Set([...moves.moved.values()].map(({ path }) => path));
  return found.vanished.filter(({ path }) => !sources.has(path));
}

/** Vanished entries, each with the path where it is now. */
type Whereabouts = Map<TreeEntry, string>;

/** NFS, FUSE, SMB and AFS give such a name to a deleted file that is still open. */
const DELETED_BUT_OPEN = /^\.(?:nfs|fuse_hidden|smbdelete|__afs)[0-9a-f.]+$/i;

export function withoutLeftOutDeletes(
  { dir, replica }: { readonly dir: WorkDir; readonly replica: Replica },
  { found, moves }: Findings,
  findMoves: (found: ScanResult) => DetectedMoves,
): Findings {
  const gone = deletedEntries({ found, moves }).filter(
    ({ node }) => replica.view.record(node).shown,
  );
  if (gone.length === 0) return { found, moves };
  const pathAfterMoves = pathsAfter(moves);

  const renamed = findUnderIgnoredNames(dir, found, gone);
  const added = refusedItems(dir, found.refused, gone);
  const changedMs = new Map(added.map(({ path, stat }) => [path, stat.ctimeMs]));
  for (const [path, entry] of findMoves({ ...found, added, modified: [], vanished: gone }).moved) {
    // An older file with the same content is a copy that was there before.
    if ((changedMs.get(path) ?? 0) >= (entry.stamp?.ctimeMs ?? 0)) renamed.set(entry, path);
  }
  for (const [entry, path] of findRefusedFolders(dir, added, gone)) renamed.set(entry, path);

  const leftOut = [...found.refused.map(({ path }) => path), ...found.ignored];
  const places = new Set([
    ...leftOut,
    ...[...renamed.keys()].map(({ path }) => pathAfterMoves(path)),
  ]);
  const staying = gone.filter(({ path }) => isAtOrBelow(pathAfterMoves(path), places));
  if (staying.length === 0) return { found, moves };
  const refused = withRenamesExplained(found.refused, renamed, pathAfterMoves);
  return withoutDeletes({ found: { ...found, refused }, moves }, gone, staying);
}

/** Keeps the `staying` part of the entries that are `gone`, and their folders, from being deleted. */
export function withoutDeletes(
  { found, moves }: Findings,
  gone: readonly TreeEntry[],
  staying: readonly TreeEntry[],
): Findings {
  const kept = new Set<string>();
  for (const { path } of staying) for (let at = path; at !== ''; at = parentPath(at)) kept.add(at);
  const entries = gone.filter(({ path }) => kept.has(path));
  const pathAfterMoves = pathsAfter(moves);
  const taken = new Set(entries.map(({ path }) => pathAfterMoves(path)));
  const added = found.added.filter(({ path }) => !isAtOrBelow(path, taken));
  const waiting = found.added.filter(({ path, isAtKnownPath }) => isAtKnownPath && taken.has(path));
  const vanished = new Set(found.vanished);
  const moved = new Map<string, TreeEntry>();
  for (const [path, entry] of moves.moved) {
    if (isAtOrBelow(path, taken)) vanished.delete(entry);
    else moved.set(path, entry);
  }
  // An entry whose folder has moved goes along unchanged. The others stay as they are.
  for (const entry of entries) {
    const path = pathAfterMoves(entry.path);
    if (path === entry.path) vanished.delete(entry);
    else {
      moved.set(path, entry);
      added.push(unchangedItem(entry, path));
    }
  }
  // The next scan must list the folders again, to find the same.
  const refused = withWaitingPaths(found.refused, waiting);
  const rest = { ...found, listed: [], added, vanished: [...vanished], refused };
  return { found: rest, moves: { ...moves, moved } };
}

/**
 * Adds holds to a scan's result, and takes out the new and edited items that they concern. By default,
 * those are the items at the held paths. Moves and deletes stay; `withoutChanges` holds those, too.
 */
export function withoutHeld(
  found: ScanResult,
  held: readonly HeldPath[],
  isHeld?: (item: ScannedItem) => boolean,
): ScanResult {
  if (held.length === 0) return found;
  const paths = new Set(held.map(({ path }) => path));
  const isTaken = (item: ScannedItem): boolean => !(isHeld?.(item) ?? paths.has(item.path));
  return {
    ...found,
    // The next scan must list the folders again, to find the same.
    listed: [],
    added: found.added.filter(isTaken),
    modified: found.modified.filter(isTaken),
    refused: [...found.refused, ...held],
  };
}

/** Moves changes of any kind to `refused`. The rename of a folder waits for each file in it. */
export function withoutChanges(findings: Findings, skipped: readonly HeldPath[]): Findings {
  if (skipped.length === 0) return findings;
  const { found, moves } = findings;
  const held = new Set(skipped.map(({ path }) => path));
  const pathAfterMoves = pathsAfter(moves);
  const folders = new Map<string, string>();
  for (const path of held) {
    const isMoved = moves.moved.has(path);
    const top = isMoved ? outermostMovedFolder(moves, path) : undefined;
    if (top !== undefined) folders.set(top, path);
  }
  const tops = new Set(folders.keys());
  const isHeld = (path: string): boolean => isAtOrBelow(path, held) || isAtOrBelow(path, tops);
  const staying = [
    ...deletedEntries(findings).filter(
      ({ path }) => held.has(path) || isAtOrBelow(pathAfterMoves(path), tops),
    ),
    ...[...moves.moved].flatMap(([path, entry]) => (isHeld(path) ? entry : [])),
  ];
  const waitingFolders = [...folders].map(([folder, file]) =>
    heldPath('waits_for_path', folder, `its rename waits for ${file}`),
  );
  const rest = {
    found: withoutHeld(found, [...skipped, ...waitingFolders], ({ path }) => isHeld(path)),
    moves: { ...moves, moved: new Map([...moves.moved].filter(([path]) => !isHeld(path))) },
  };
  return withoutDeletes(rest, deletedEntries(rest), staying);
}

export function outermostMovedFolder({ moved }: DetectedMoves, path: string): string | undefined {
  let top: string | undefined;
  for (let at = parentPath(path); at !== ''; at = parentPath(at)) if (moved.has(at)) top = at;
  return top;
}

/** Keeps the moves, and the new folders that they lead into. A moved file may still have edits. */
export function onlyMoves(findings: Findings): Findings {
  const gone = deletedEntries(findings);
  const { found, moves } = withoutDeletes(findings, gone, gone);
  const needed = new Set<string>();
  for (const path of moves.moved.keys())
    for (let at = path; at !== ''; at = parentPath(at)) needed.add(at);
  const added = found.added.filter(({ path }) => needed.has(path));
  return { found: { ...found, added, modified: [] }, moves };
}

/**
 * Leaves out what has taken the path of a file whose own move or delete is left out. Otherwise two
 * worknodes would have that path. Call it after all other filters.
 */
export function withoutTakenPaths(findings: Findings): Findings {
  const { found, moves } = findings;
  const reusing = new Map(
    found.added.flatMap((item) => (item.isAtKnownPath ? [[item.path, item]] : [])),
  );
  if (reusing.size === 0) return findings;
  const sourceOf = ({ path }: ScannedItem): string[] => {
    const entry = moves.moved.get(path);
    return entry === undefined ? [] : [entry.path];
  };
  const deleted = deletedEntries(findings).map(({ path }) => path);
  const left = new Set([...deleted, ...found.added.flatMap(sourceOf)]);
  const taken = new Set([...reusing.keys()].filter((path) => !left.has(path)));
  if (taken.size === 0) return findings;
  // A move that is left out keeps its old path taken, too. The loop also visits what it adds.
  for (const path of taken) {
    const source = moves.moved.get(path)?.path;
    if (source !== undefined && reusing.has(source)) taken.add(source);
  }
  const added = found.added.filter(({ path }) => !isAtOrBelow(path, taken));
  const refused = withWaitingPaths(
    found.refused,
    [...taken].flatMap((path) => reusing.get(path) ?? []),
  );
  return withoutTakenPaths({ ...findings, found: { ...found, listed: [], added, refused } });
}

function withWaitingPaths(
  refused: readonly HeldPath[],
  waiting: readonly ScannedItem[],
): readonly HeldPath[] {
  const explained = new Set(refused.map(({ path }) => path));
  const message = 'the file that had this name is left out, so the new one waits for it';
  const more = waiting.filter(({ path }) => !explained.has(path));
  return [
    ...refused,
    ...more.map(({ path }) =>
      heldPath('waits_for_path', path, { message, repair: say`see: ${wn('status')}` }),
    ),
  ];
}

/** Returns a function that gives a recorded path's place after the moves. */
export function pathsAfter({ moved }: DetectedMoves): (path: string) => string {
  const movedTo = new Map([...moved].map(([to, { path }]) => [path, to]));
  const pathAfterMoves = (path: string): string =>
    path && (movedTo.get(path) ?? joinPath(pathAfterMoves(parentPath(path)), baseName(path)));
  return pathAfterMoves;
}

/** All that is at or below the refused paths. Hashes only files that have a vanished file's size. */
function refusedItems(
  dir: WorkDir,
  refused: readonly HeldPath[],
  gone: readonly TreeEntry[],
): readonly ScannedItem[] {
  const sizes = new Set(gone.map(({ stamp }) => stamp?.size));
  const items = new Map<string, ScannedItem>();
  const list = (folder: string) => orNull(() => dir.list(folder)) ?? [];
  const visit = (path: string): void => {
    const stat =
      orNull(() => dir.stat(path)) ??
      list(parentPath(path)).find(({ name }) => name === baseName(path))?.stat;
    if (stat === undefined || stat.kind === 'other' || items.has(path)) return;
    const mayMatch = stat.kind === 'file' && sizes.has(stat.size);
    const hash = (mayMatch ? orNull(() => hashOfFile(dir, path)) : null) ?? '';
    items.set(path, { path, type: stat.kind, stat, hash });
    for (const { name } of stat.kind === 'folder' ? list(path) : [])
      if (name !== '.git' && name !== '.wn') visit(joinPath(path, name));
  };
  for (const { path } of refused) visit(path);
  return [...items.values()];
}

/**
 * Finds entries that got an ignored name, or to which a new link leads. Only inodes count, because
 * backups and build results often have the content of a tracked file. Ignored folders aren't
 * searched: they can be huge, and a move into one is how a trash folder deletes.
 */
function findUnderIgnoredNames(
  dir: WorkDir,
  { ignored, added }: ScanResult,
  gone: readonly TreeEntry[],
): Whereabouts {
  const links = added.filter(({ type }) => type === 'symlink');
  const linked = links.flatMap(({ path }) => linkDestination(path, dir.readLink(path) ?? '') ?? []);
  const byInode = Map.groupBy(gone, ({ stamp }) => stamp?.ino);
  const samples = sampleFiles(gone);
  const whereabouts: Whereabouts = new Map();
  for (const path of [...ignored.toSorted(), ...linked]) {
    if (isInTrash(path) || DELETED_BUT_OPEN.test(baseName(path))) continue;
    const stat = orNull(() => dir.stat(path));
    const entry = byInode.get(stat?.ino)?.find((each) => isSameFile(each, stat));
    // An editor leaves the old inode behind as its backup.
    if (entry !== undefined && path !== `${entry.path}~`) whereabouts.set(entry, path);
    for (const [folder, file] of stat?.kind === 'folder' ? samples : []) {
      const inside = orNull(() => dir.stat(path + file.path.slice(folder.path.length)));
      if (isSameFile(file, inside)) whereabouts.set(folder, path);
    }
  }
  return whereabouts;
}

/**
 * Finds folders by their inodes, however few of their files show. Nothing says what is in a folder
 * that can't be listed, as when its name isn't UTF-8. If it has changed lately, it may be any folder
 * without a recorded inode that has vanished beside it.
 */
function findRefusedFolders(
  dir: WorkDir,
  refused: readonly ScannedItem[],
  gone: readonly TreeEntry[],
): Whereabouts {
  const closed = refused.filter(
    ({ type, path }) => type === 'folder' && orNull(() => dir.list(path)) === null,
  );
  const whereabouts: Whereabouts = new Map();
  const byInode = new Map(refused.map((item) => [item.stat.ino, item]));
  for (const entry of gone.filter(({ type }) => type === 'folder')) {
    const now = byInode.get(entry.stamp?.ino ?? -1);
    if (now !== undefined && isSameFile(entry, now.stat)) whereabouts.set(entry, now.path);
  }
  for (const [folder, file] of sampleFiles(gone)) {
    const now = closed.find(
      ({ path, stat }) =>
        parentPath(path) === parentPath(folder.path) && stat.ctimeMs >= (file.stamp?.ctimeMs ?? 0),
    );
    if (now !== undefined && folder.stamp === null) whereabouts.set(folder, now.path);
  }
  return whereabouts;
}

/** A folder that came from another device has no recorded inode, so one of its files stands for it. */
function sampleFiles(gone: readonly TreeEntry[]): ReadonlyMap<TreeEntry, TreeEntry> {
  const byPath = new Map(gone.map((entry) => [entry.path, entry]));
  const topOf = (entry: TreeEntry): TreeEntry => {
    const folder = byPath.get(parentPath(entry.path));
    return folder === undefined ? entry : topOf(folder);
  };
  const files = gone.filter(({ type, path }) => type === 'file' && byPath.has(parentPath(path)));
  return new Map(files.map((file) => [topOf(file), file]));
}

/** Inodes are reused, so a time must match, too. */
export function isSameFile({ stamp }: TreeEntry, stat: FileStat | null): boolean {
  if (stamp === null || stamp.ino !== stat?.ino) return false;
  const time = stat.birthtimeMs > 0 ? 'birthtimeMs' : 'mtimeMs';
  return stat[time] > 0 && stat[time] === stamp[time];
}

/** Reports the renames to ignored names. A refused name has its reason already. */
function withRenamesExplained(
  refused: readonly HeldPath[],
  renamed: Whereabouts,
  pathAfterMoves: (path: string) => string,
): readonly HeldPath[] {
  const explained = new Set(refused.map(({ path }) => path));
  const more = [...renamed].flatMap(([entry, now]): HeldPath[] => {
    const path = pathAfterMoves(entry.path);
    if (path === now || isAtOrBelow(now, explained)) return [];
    const repair = say`rename it, or delete it there with: ${wn('rm', [workspacePath(path)])}`;
    const message = `is now ${now}, which wn ignores, so other devices keep it`;
    return [{ ...heldPath('renamed_to_ignored', path, { message, repair }), renamedTo: now }];
  });
  return [...refused, ...more];
}
