/**
 * What a scheduled run has left behind about the open conflicts. While the history stays as it was, the
 * next runs needn't list the conflicts again, which takes seconds if there are thousands.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { VERSION } from '../../core/version.js';
import { frontierNow } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { readLostNotes } from '../commit/lostNotes.js';

const PATH = 'conflict-tally';

/** It exists only if the user has been told of all conflicts, and the conflicts file has them. */
export interface ConflictTally {
  readonly count: number;
  /** When the next reminder is due. Null if there is none. */
  readonly remindAtMs: number | null;
}

export function readConflictTally(replica: Replica): ConflictTally | null {
  const stored = decodeCheckedJson(replica.ports.storage.readSync(PATH)) as
    | (ConflictTally & { readonly basis: string })
    | null;
  return stored !== null && stored.basis === basisOfConflicts(replica) ? stored : null;
}

/** `basis` must be from before the conflicts were listed. */
export async function saveConflictTally(
  { ports: { storage } }: Replica,
  basis: string | null,
  tally: ConflictTally,
): Promise<void> {
  if (basis !== null && tally.count > 0)
    await storage.replace(PATH, encodeCheckedJson({ ...tally, basis }), false);
  else if ((await storage.size(PATH)) !== null) await storage.remove(PATH);
}

/** All that decides which conflicts are open. Null while they also depend on contents or on local choices. */
export function basisOfConflicts(replica: Replica): string | null {
  const { history, strong, purges, wanted, author } = replica;
  if (
    replica.shownGeneration === null ||
    wanted.list(1).length > 0 ||
    readLostNotes(replica).size > 0
  )
    return null;
  const state = [
    [...frontierNow(history)],
    strong.index,
    strong.successions.length,
    purges.all.length,
  ];
  return JSON.stringify([VERSION, author.log, history.voided, ...state]);
}
