/**
 * Finds the worknodes that may look different on disk after a change of the view, and what each
 * shows now. Besides the changed ones, this covers everything in a folder that moved, and files that
 * share a name with one that came, went or changed. A new `wn.yaml` may also settle concurrent
 * writes otherwise (`latestDate.ts`). And files may have stayed behind in a moved folder's old place.
 */
import { lowerBound } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import type { NodeRecord } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { SCHEMA_PATH } from '../fields/committedSchema.js';
import { baseName, parentPath, parseSuffixedName } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';

/** Null for a worknode that is hidden, is in an omitted folder, or shows as a part of another. */
export type WriteTargets = ReadonlyMap<NodeId, ViewEntry | null>;

/** Adds to `targets`, which may have files that are known to affect no others. */
export function writeTargetsOf(
  replica: Replica,
  state: TreeState,
  dirty: readonly NodeId[],
  targets = new Map<NodeId, ViewEntry | null>(),
): WriteTargets {
  const { view, root } = replica;
  const queue = dirty.filter((node) => !targets.has(node));
  if (queue.some((node) => isSchema(view.record(node), root)))
    queue.push(...replica.index.contestedNodes());
  const omitted = new OmittedFolders(replica);
  let sorted: readonly string[] | null = null;
  const queueBelow = (folder: string): void => {
    sorted ??= [...state.entries.keys()].sort();
    for (const path of pathsBelow(sorted, folder)) {
      const child = state.entries.get(path)?.node;
      if (child !== undefined) queue.push(child);
    }
  };
  for (const path of state.leftovers)
    if (state.entries.get(path)?.type === 'folder') queueBelow(path);
  for (let node = queue.pop(); node !== undefined; node = queue.pop()) {
    if (targets.has(node) || node === root) continue;
    const shown = view.entryOf(node);
    const entry = shown !== null && omitted.has(shown) ? null : shown;
    targets.set(node, entry?.node === node ? entry : null);
    const oldPath = state.pathOf(node);
    queue.push(...(entry?.united ?? []));
    for (const path of new Set([entry?.path ?? null, oldPath])) {
      if (path !== null) queue.push(...namesakes(view, path, view.record(node).placed?.name));
    }
    if (view.typeOf(node) !== 'folder' || (oldPath !== null && oldPath === entry?.path)) continue;
    for (const child of entry === null ? [] : (view.children(entry.path) ?? []))
      queue.push(...child.united);
    if (oldPath !== null) queueBelow(oldPath);
  }
  return targets;
}

/** Whether a worknode is `wn.yaml`, or was. */
function isSchema({ created, placed }: NodeRecord, root: NodeId): boolean {
  return [created, placed].some((at) => at?.name === SCHEMA_PATH && at.parent === root);
}

/** Worknodes beside `path` whose names decide which of them shows with a suffix. */
export function namesakes(
  view: Replica['view'],
  path: string,
  placedName: string | undefined,
): readonly NodeId[] {
  const shown = baseName(path);
  const names = new Set([shown, placedName ?? shown]);
  for (const name of [...names]) {
    const parsed = parseSuffixedName(name);
    if (parsed !== null) names.add(parsed.name);
  }
  return [...names].flatMap((name) => view.namedIn(parentPath(path), name));
}

/** The paths below a folder, from a sorted list. */
function pathsBelow(sorted: readonly string[], folder: string): readonly string[] {
  const indexOf = (path: string): number => lowerBound(sorted.length, (at) => sorted[at]! < path);
  // `0` is the character after the slash.
  return sorted.slice(indexOf(`${folder}/`), indexOf(`${folder}0`));
}
