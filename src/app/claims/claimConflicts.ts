/** Finds the open conflicts that concern a claim's command: for a copy, and for a job without one. */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { listConflicts } from '../../tree/conflicts/conflicts.js';
import { conflictsInProgramFiles } from '../../tree/conflicts/programConflicts.js';
import { findConflictHidingWork } from './hiddenByConflict.js';
import { HoldersWork } from './holdersWork.js';

/** Anchors send this to jobs as JSON, so its fields must stay. */
export interface ClaimConflicts {
  /** The path of a conflict that may hide an earlier holder's work. The command must not start then. */
  readonly hiding: string | null;
  /** The files of code or settings that have conflicts. */
  readonly open: readonly string[];
}

export const NO_CLAIM_CONFLICTS: ClaimConflicts = { hiding: null, open: [] };

/** `lastRun` is the entry of the claim under which this copy last ran a command. A job has none. */
export function conflictsOfClaim(
  replica: Replica,
  ledger: Ledger,
  claimed: NodeId,
  lastRun = 0,
): ClaimConflicts {
  const conflicts = listConflicts(replica);
  if (conflicts.length === 0) return NO_CLAIM_CONFLICTS;
  const holders = new HoldersWork(replica, ledger, claimed, lastRun);
  const hiding =
    conflicts.find((each) => holders.isSideOf(each)) ??
    findConflictHidingWork(replica, ledger, claimed, conflicts);
  const open = new Set(conflictsInProgramFiles(replica).map(({ path }) => path));
  return { hiding: hiding?.path ?? null, open: [...open] };
}

/** Reads an anchor's answer, which is JSON of any shape. */
export function asClaimConflicts(sent: unknown): ClaimConflicts {
  const { hiding, open } = (sent ?? {}) as Partial<Record<keyof ClaimConflicts, unknown>>;
  return {
    hiding: typeof hiding === 'string' ? hiding : null,
    open: Array.isArray(open) ? open.filter((path) => typeof path === 'string') : [],
  };
}
