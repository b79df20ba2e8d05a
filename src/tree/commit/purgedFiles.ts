/** Carries out purges in the working directory, and in the records that describe it. */
import { memoize } from '../../core/collections.js';
import { showId } from '../../core/model/ids.js';
import { ignoredFilesRuleOf } from '../../core/model/purge.js';
import { repositoryFinder } from '../../core/innerRepository.js';
import type { Path } from '../../core/ports.js';
import type { AcceptedOrder } from '../../repo/history/api.js';
import { baseName, parentPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { forgetReplacedVersions } from '../text/staleSave.js';
import { forgetStrongSentFiles } from '../text/strongSentFiles.js';
import { compareWithDisk, statOf } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { namedOnlyAfterEntry, unsyncedAfterWriting } from '../write/withheld.js';
import { removeStaleSaveNotes } from '../text/staleSaveNotes.js';
import { forgetPurgedEntries } from './purgedEntries.js';
import { orderOfFolderAt } from '../write/purgedFolders.js';
import { heldPointOf } from '../scan/heldDisks.js';

/** What the user of this copy must know about a purge. */
export interface PurgedFiles {
  /** The paths that the purged worknodes had here. */
  readonly paths: readonly string[];
  /** The number of files whose edits here the purge's author hadn't seen, and that are erased. */
  readonly lostEdits: number;
  /** Files with such edits that were set aside, relative to the repository's folder. */
  readonly setAside: readonly Path[];
  readonly ignored: readonly IgnoredPurgedFile[];
}

/** A purged file that stays on disk because `.wnignore` names it. */
export interface IgnoredPurgedFile {
  readonly path: string;
  /** The id of its order. If that order erases ignored files, this file isn't as `wn` has written it. */
  readonly order: string;
}

/** Has this device's edits of purged files, until the user deletes them. */
export const PURGED_EDITS_FOLDER = 'purges/edits';

/** Exists in the copy that has ordered the purge with this salt, until its files are done. */
export function ownOrderPath(salt: string): Path {
  return `purges/own/${salt}`;
}

/** The content of that file if the purge leaves its files on disk, whatever the ignore rules say. */
export const LEAVES_FILES = 'leaves files\n';

/**
 * Removes or releases the purged files. Call it within `keepingPrivate`, before the view is
 * written. `tell` runs before anything changes, so that a kill can't lose the message.
 */
export async function releasePurgedFiles(
  input: WritePlanInput,
  tell: (files: PurgedFiles) => Promise<void>,
): Promise<void> {
  const { replica, dir, state } = input;
  const { purges, ports } = replica;
  const orderOf = new Map(
    purges.all.flatMap((order) => order.targets.nodes.map((node) => [node, order] as const)),
  );
  const [isUnsynced, repositoryOf] = [unsyncedAfterWriting(input), repositoryFinder(dir)];
  // Otherwise a late file would follow its folder to the name `purged`, with all that is ignored there.
  for (const entry of state.entries.values()) {
    if (orderOf.has(entry.node) || !isUnsynced(entry)) continue;
    const order = orderOfFolderAt(replica, replica.view.pathOf(entry.node) ?? '');
    if (order !== undefined) orderOf.set(entry.node, order);
  }
  // Files on a disk that is away, or in an inner repository, stay recorded until wn may remove them.
  const isDue = (entry: TreeEntry): boolean =>
    orderOf.has(entry.node) &&
    heldPointOf(dir, entry.path) === undefined &&
    (repositoryOf(entry.path) === undefined || isUnsynced(entry));
  const entries = [...state.entries.values()].filter(isDue);
  const namedAfter = memoize(Infinity, (index: number) => namedOnlyAfterEntry(input, index));
  const staysAsIgnored = (entry: TreeEntry, { index, targets }: AcceptedOrder): boolean => {
    if (!isUnsynced(entry)) return false;
    if (repositoryOf(entry.path) !== undefined) return true;
    const rule = ignoredFilesRuleOf(targets);
    if (rule !== null) return rule === 'keep' || compareWithDisk(dir, entry).is !== 'same';
    // Whoever purges a secret often ignores it next. That rule must not keep it on a device that syncs later.
    return !namedAfter(index)(entry);
  };
  const files = entries
    .filter(({ type }) => type !== 'folder')
    .map((entry) => {
      const order = orderOf.get(entry.node)!;
      const aside = `${PURGED_EDITS_FOLDER}/${showId(entry.node).slice(0, 10)}/${baseName(entry.path)}`;
      return { ...entry, aside, fate: fateOf(input, entry, order, staysAsIgnored(entry, order)) };
    });
  const having = (fate: Fate) => files.filter((file) => file.fate === fate);
  await tell({
    paths: entries.map(({ path }) => path),
    lostEdits: having('lost').length,
    setAside: having('aside').map(({ aside }) => aside),
    ignored: having('ignored').map(({ path, node }) => ({ path, order: orderOf.get(node)!.id })),
  });
  const leaving = files.filter(({ fate }) => fate !== 'ignored' && fate !== 'left');
  await input.beforeChange?.(leaving.map(({ path }) => path));
  for (const { path, aside } of having('aside')) dir.remove(path, { saveAs: aside });
  for (const { path } of [...having('removed'), ...having('lost')]) dir.remove(path);
  const folders = releasedFolders(input, isDue);
  for (const { path, node } of folders) {
    const isKept = isOwnOrder(input, orderOf.get(node)!) && orderOf.get(node)!.targets.keeps;
    if (isKept || repositoryOf(path) !== undefined) continue;
    if (statOf(dir, path)?.kind === 'folder') dir.removeFolder(path);
  }
  const removed = [...files, ...folders].map(({ path }) => path);
  if (removed.length > 0) await state.store(replica, [], removed);
  if (!hasHeldFiles(input)) await forgetPurgedEntries(ports.storage);
  await forgetReplacedVersions(ports.storage, purges.scope.nodes);
  await removeStaleSaveNotes(ports.storage, ({ node }) => purges.scope.nodes.has(node));
  await forgetStrongSentFiles(ports.storage, purges.scope.nodes);
}

/**
 * The purged folders that hold no other tracked file, deepest first. If they stayed tracked, the next
 * commit would put their new files into a folder named `purged`.
 */
function releasedFolders(
  { state }: WritePlanInput,
  isPurged: (entry: TreeEntry) => boolean,
): readonly TreeEntry[] {
  const folders: TreeEntry[] = [];
  const needed = new Set<string>();
  for (const entry of state.entries.values()) {
    if (isPurged(entry)) {
      if (entry.type === 'folder') folders.push(entry);
      continue;
    }
    for (let at = parentPath(entry.path); at !== '' && !needed.has(at); at = parentPath(at))
      needed.add(at);
  }
  return folders.filter(({ path }) => !needed.has(path)).sort((a, b) => (a.path < b.path ? 1 : -1));
}

function hasHeldFiles({ replica, dir, state }: WritePlanInput): boolean {
  const paths = [...replica.purges.scope.nodes].flatMap((node) => state.pathOf(node) ?? []);
  const repositoryOf = repositoryFinder(dir);
  return paths.some((path) => (heldPointOf(dir, path) ?? repositoryOf(path)) !== undefined);
}

function isOwnOrder({ replica }: WritePlanInput, { targets }: AcceptedOrder): boolean {
  return replica.ports.storage.readSync(ownOrderPath(targets.salt), 0, 0) !== null;
}

function leavesFiles({ replica }: WritePlanInput, { targets }: AcceptedOrder): boolean {
  const mark = replica.ports.storage.readSync(ownOrderPath(targets.salt));
  return Buffer.from(mark ?? []).toString() === LEAVES_FILES;
}

/** `left`: the path stays as it is, because the file goes on as a new one, or isn't there. */
type Fate = 'removed' | 'lost' | 'aside' | 'ignored' | 'left';

function fateOf(
  input: WritePlanInput,
  entry: TreeEntry,
  order: AcceptedOrder,
  staysAsIgnored: boolean,
): Fate {
  const { replica, dir } = input;
  const { targets } = order;
  const isOwn = isOwnOrder(input, order);
  if ((isOwn && targets.keeps) || statOf(dir, entry.path)?.kind !== entry.type) return 'left';
  if (staysAsIgnored) return 'ignored';
  if (isOwn) return leavesFiles(input, order) ? 'ignored' : 'removed';
  // No history has an uncommitted edit, so no order covers it.
  if (compareWithDisk(dir, entry).is !== 'same') return entry.type === 'file' ? 'aside' : 'left';
  const { log } = replica.author;
  const last = replica.view.record(entry.node).touches.get(log ?? '') ?? -1;
  if (last <= (targets.seen.find((each) => each.log === log)?.seq ?? -1)) return 'removed';
  return targets.keeps && entry.type === 'file' ? 'aside' : 'lost';
}

/** Call this after the view is written. The journal still has the names of the removed files. */
export async function finishPurgedFiles(input: WritePlanInput): Promise<void> {
  if (hasHeldFiles(input)) return;
  const { replica, state } = input;
  const { purges, ports } = replica;
  await state.compact(true);
  // The report of the erasure is part of this step, and must wait for the logs.
  if (!state.isCompact || purges.isDue('logs')) return;
  await purges.noteDone('files');
  for (const { targets } of purges.all) await ports.storage.remove(ownOrderPath(targets.salt));
}
