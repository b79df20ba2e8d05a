/** The files that stay as they are until a conflict is decided or merged. `../hold/heldFiles.ts` finds them. */
import type { NodeId } from '../../core/model/ids.js';
import type { WritePlanInput } from './plan.js';
import type { UnwrittenPath } from '../paths/holds.js';

export interface HeldFiles {
  readonly nodes: ReadonlySet<NodeId>;
  /** Takes the path after the incoming changes, or for a deleted file the one on disk. */
  readonly reasonAt: (path: string) => UnwrittenPath | undefined;
  /** The path of the conflict for which such a file waits. */
  readonly conflictAt: (path: string) => string | undefined;
  /** A folder stands for its contents. */
  readonly reasons: readonly UnwrittenPath[];
  /** The held files, without a reason, that wait for the content of a concurrent version. */
  readonly incomplete?: readonly string[];
  /** True if a file from before the dispute is missing, as in a copy that was made during it. */
  readonly lacksOlderFiles: boolean;
  /** Writes missing files as they were before the conflict, and returns their number. */
  readonly addMissing: (input: WritePlanInput) => Promise<number>;
}

export const NOTHING_HELD: HeldFiles = {
  nodes: new Set(),
  reasonAt: () => undefined,
  conflictAt: () => undefined,
  reasons: [],
  lacksOlderFiles: false,
  addMissing: () => Promise.resolve(0),
};
