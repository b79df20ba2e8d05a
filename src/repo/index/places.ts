/**
 * The places that worknodes have had. Together with the visible children of a folder, these rows name
 * every worknode that the folder showed at any frontier. A visible worknode that never moved has no row.
 */
import type { OpGroup } from '../../core/model/commit.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Placement } from '../../crdt/tree.js';
import { childrenNamed, childrenOf } from './children.js';
import { key, type Tables } from './tables.js';

export function notePlace(tables: Tables, node: NodeId, place: Omit<Placement, 'at'>): void {
  const at = key.placesNamed(place.parent, place.name) + node;
  if (!tables.has(at)) tables.setFlag(at);
}

/** Also notes moves that lose here, because they win at a frontier without their rivals. */
export function notePlacesOfMoves(tables: Tables, groups: readonly (OpGroup | null)[]): void {
  for (const group of groups) {
    for (const op of group?.ops ?? []) if (op.op === 'place') notePlace(tables, op.node, op);
  }
}

/** The worknodes that are or were in a folder, optionally only under one name. May repeat some. */
export function* nodesEverIn(tables: Tables, folder: NodeId, name?: string): Iterable<NodeId> {
  yield* nodesNowIn(tables, folder, name);
  yield* nodesOnceIn(tables, folder, name);
}

/** The visible part of `nodesEverIn`. */
export function* nodesNowIn(tables: Tables, folder: NodeId, name?: string): Iterable<NodeId> {
  const visible =
    name === undefined ? childrenOf(tables, folder) : childrenNamed(tables, folder, name);
  for (const { node } of visible) yield node;
}

/** The rest of `nodesEverIn`, which grows with the history. */
export function* nodesOnceIn(tables: Tables, folder: NodeId, name?: string): Iterable<NodeId> {
  const prefix = name === undefined ? key.placesIn(folder) : key.placesNamed(folder, name);
  for (const [at] of tables.prefix(prefix)) yield at.slice(-folder.length);
}

/** The names that worknodes have or had in a folder. May repeat some. */
export function namesEverIn(tables: Tables, folder: NodeId): readonly string[] {
  const former = tables
    .suffixes(key.placesIn(folder))
    .map((rest) => Buffer.from(rest.slice(0, -'00'.length - folder.length), 'hex').toString());
  return [...Array.from(childrenOf(tables, folder), ({ name }) => name), ...former];
}

/** `tops`, and all that is or was below them, each once. */
export function* nodesEverBelow(
  tables: Tables,
  tops: Iterable<NodeId>,
  isFolder: (node: NodeId) => boolean,
): Iterable<NodeId> {
  const found = new Set(tops);
  yield* found;
  for (const node of found) {
    for (const child of isFolder(node) ? nodesEverIn(tables, node) : []) {
      if (!found.has(child)) yield child;
      found.add(child);
    }
  }
}
