/**
 * Finds deleted files that are back at their path with the same bytes, as from the trash. The commit
 * revives their worknodes. A new worknode would show beside the old one if somebody has edited that.
 */
import { unlessDamaged } from '../../core/errors.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { momentOfCommit, nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { staleEntry } from './revival.js';
import { isUntitled } from '../identity/untitledNotes.js';
import { baseName, byPath, parentPath } from '../paths/names.js';
import { isInTrash, type Findings } from '../scan/moves.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { recordedFolderNode } from '../write/conflictingDeletes.js';
import type { WritePlanInput } from '../write/plan.js';

type Places = Pick<WritePlanInput, 'replica' | 'state'>;

export interface FindingsWithReturned extends Findings {
  /** For added paths: the entry as it was before its delete. */
  readonly returned: ReadonlyMap<string, TreeEntry>;
}

/** A program may have created and deleted one path thousands of times. */
const COMPARED_FILES_MAX = 8;
/** For more new names in a folder, one list of its former names is faster than a look-up of each. */
const LOOKED_UP_NAMES_MAX = 64;

/** A folder returns only with one of its files, so that a name alone brings no old rights back. */
export function withReturned(places: Places, { found, moves }: Findings): FindingsWithReturned {
  const { replica } = places;
  const { view, author } = replica;
  const formerAt = formerNodesFinder(places, moves.moved);
  const mayHaveReturned = ({ path, stat }: ScannedItem): boolean => {
    // All placeholders have the same name and bytes, so this one is no earlier one.
    if (stat.size === 0 && isUntitled(path)) return false;
    const from = moves.moved.get(path);
    if (from === undefined) return true;
    // The move into `.trash` was a delete and a new file, so the move back is the reverse.
    return isInTrash(from.path) && !isInTrash(path) && author.may(['delete'], [from.node]);
  };
  const returned = new Map<string, TreeEntry>();
  const holders = new Set<NodeId>();
  const candidates = found.added.filter(
    (item) => mayHaveReturned(item) && formerAt(item.path).length > 0,
  );
  const deletedAt = (item: ScannedItem): readonly NodeId[] =>
    newestFirst(
      replica,
      formerAt(item.path).filter((node) => isRevivableAs(places, node, item)),
    );
  for (const item of candidates.filter(({ type }) => type !== 'folder')) {
    replica.progress.show('looking', returned.size);
    const entry = deletedAt(item)
      .slice(0, COMPARED_FILES_MAX)
      .map((node) => unlessDamaged(() => entryBeforeDelete(replica, node, item)))
      .find((each) => each?.hash === item.hash);
    if (!entry || entry.hash === '') continue;
    returned.set(item.path, entry);
    for (const folder of foldersAbove(replica, entry.node)) holders.add(folder);
  }
  for (const item of candidates.filter(({ type }) => type === 'folder').sort(byPath)) {
    const [nodes, parent] = [deletedAt(item), returned.get(parentPath(item.path))?.node];
    const node =
      nodes.find((each) => holders.has(each)) ??
      nodes.find((each) => view.record(each).placed?.parent === parent);
    if (node !== undefined) returned.set(item.path, staleEntry(replica, { ...item, node }));
  }
  if (returned.size === 0) return { found, moves, returned };
  const moved = new Map([...moves.moved].filter(([path]) => !returned.has(path)));
  return { found, moves: { ...moves, moved }, returned };
}

export function* foldersAbove({ view }: Replica, node: NodeId): Iterable<NodeId> {
  for (let at = view.record(node).placed; at !== null; at = view.record(at.parent).placed)
    yield at.parent;
}

/** Finds the worknodes whose last place is a path. Below a folder that never existed, it reads nothing. */
function formerNodesFinder(
  places: Places,
  moved: ReadonlyMap<string, TreeEntry>,
): (path: string) => readonly NodeId[] {
  const { view, index } = places.replica;
  const folders = new Map<string, { nodes: NodeId[]; lookUps: number; names?: Set<string> }>();
  const foldersAt = (path: string): NodeId[] => {
    const known = moved.get(path)?.node ?? recordedFolderNode(places, path);
    const all = new Set([known ?? [], path === '' ? [] : formerAt(path)].flat());
    // A folder that the user has renamed takes its deleted files along.
    const isHere = (node: NodeId): boolean => node === moved.get(path)?.node || !leaving.has(node);
    return [...all].filter((node) => view.typeOf(node) === 'folder' && isHere(node));
  };
  const leaving = new Set(Array.from(moved.values(), ({ node }) => node));
  const formerAt = (path: string): readonly NodeId[] => {
    const [above, name] = [parentPath(path), baseName(path)];
    const folder = folders.getOrInsertComputed(above, () => ({
      nodes: foldersAt(above),
      lookUps: 0,
    }));
    if (folder.lookUps++ === LOOKED_UP_NAMES_MAX)
      folder.names = new Set(folder.nodes.flatMap((node) => index.namesEverIn(node)));
    if (folder.names?.has(name) === false) return [];
    return folder.nodes.flatMap((parent) =>
      [...new Set(index.nodesEverNamed(parent, name))].filter((node) => {
        const { placed } = view.record(node);
        return placed?.parent === parent && placed.name === name;
      }),
    );
  };
  return formerAt;
}

function isRevivableAs({ replica, state }: Places, node: NodeId, item: ScannedItem): boolean {
  const { view, author, purges } = replica;
  const { created, deletes } = view.record(node);
  if (created?.type !== item.type || deletes.length === 0 || state.pathOf(node) !== null)
    return false;
  // As the older worknode, it would take the name from somebody's new file.
  if (view.entry(item.path)?.united.includes(node) === false) return false;
  const hidden = [...foldersAbove(replica, node)].filter((folder) => isDeleted(replica, folder));
  return [node, ...hidden].every(
    (each) =>
      view.record(each).strong?.deleted !== true &&
      !purges.scope.nodes.has(each) &&
      author.may(['write'], [each]),
  );
}

export function isDeleted({ view }: Replica, node: NodeId): boolean {
  return node !== view.root && !view.record(node).shown;
}

/** Of equal files that showed as one, the oldest comes first, because others' edits go to it. */
function newestFirst({ view, history }: Replica, nodes: readonly NodeId[]): readonly NodeId[] {
  const deletedAt = (node: NodeId): Hlc =>
    history.record(view.record(node).deletes.at(-1)!)?.hlc ?? 0n;
  return nodes
    .map((node) => ({ node, deleted: deletedAt(node), created: view.record(node).created!.at }))
    .sort((a, b) => Number(b.deleted - a.deleted) || (a.created < b.created ? -1 : 1))
    .map(({ node }) => node);
}

/** A worknode shows already if somebody's edit has arrived, and waits behind the returned file. */
function entryBeforeDelete(replica: Replica, node: NodeId, item: ScannedItem): TreeEntry {
  const { shown, deletes } = replica.view.record(node);
  const folded = shown
    ? nodeAtFrontier(replica, node, momentOfCommit(replica, deletes.at(-1)!).frontier)
    : replica;
  const entry = staleEntry(folded, { node, path: item.path, type: item.type });
  // The hash of a large file is known even if only a remote has its content.
  return { ...entry, hash: entry.hash || (folded.view.blobOf(node)?.hash ?? '') };
}
