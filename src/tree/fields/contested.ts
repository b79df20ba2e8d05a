/** Worknodes that several devices changed at once. */
import type { NodeId } from '../../core/model/ids.js';
import { key } from '../../repo/index/tables.js';
import type { Replica } from '../../repo/replica.js';

/**
 * Worknodes that may have conflicts of their own. Some have none, since a later date can settle a
 * conflict.
 */
export function possiblyConflictedNodes({ tables }: Replica): ReadonlySet<NodeId> {
  const keys = (['conflict', 'clashes'] as const).flatMap((name) => [
    ...tables.prefix(key.table(name)),
  ]);
  return new Set(keys.map(([at]) => at.slice(2)));
}
