/**
 * Records how far a copy has written its logs. The record is outside of the copy, so that a backup
 * doesn't restore it. If a log ends earlier, an old backup was restored over the copy. Others may
 * have the lost entries, so the copy must not write different ones in their place.
 */
import type { WorkspaceId } from '../../core/model/ids.js';

export interface LogHighWaterMarks {
  /** The last entry of a log; -1 for none. */
  readonly last: (log: string) => number;
  /** Never throws. Call it once the entry is durable. */
  readonly note: (log: string, last: number) => void;
}

/**
 * The key under which the strong log's last index is recorded: `alone` for entries that this copy
 * decided as the only voter, `others` for entries that it has seen since others vote. (An ordinary
 * log's key is its epoch.) The key includes the workspace, because a new workspace can get the
 * place mark of a deleted one.
 */
export function strongLogHighWaterKey(ws: WorkspaceId, by: 'alone' | 'others'): string {
  return `strong ${by} ${ws}`;
}

/** The key of the last entry in which this copy, as the only voter, has written a number to a field. */
export function numberEntryHighWaterKey(ws: WorkspaceId): string {
  return `numbers ${ws}`;
}

/** The key under which the latest fencing token that this device knows is recorded. */
export function tokenHighWaterKey(ws: WorkspaceId): string {
  return `tokens ${ws}`;
}
