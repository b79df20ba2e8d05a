/** Fills the tables of the index that the fold doesn't read. */
import { stampedOps, type Commit, type OpGroup } from '../core/model/commit.js';
import { entryMarkOf } from '../core/model/entryMark.js';
import { hlcMs } from '../core/model/hlc.js';
import { nodeAffectedByOp } from './fold/ops.js';
import { recordEntryMark, strongIndexDeclaredIn } from './fold/seen.js';
import { AUTOSAVE_MESSAGE } from './history/autosave.js';
import { putAutosave, type Autosave } from './index/autosaves.js';
import { notePlacesOfMoves } from './index/places.js';
import type { ReplicaState } from './replicaState.js';
import { indexVoidNotes } from './strong/voidNotes.js';

type Groups = readonly (OpGroup | null)[];

export function addToHistoryTables(
  { tables, history, strong }: ReplicaState,
  commit: Commit,
  groups: Groups,
  isLive: boolean,
): void {
  const { log, header } = commit;
  notePlacesOfMoves(tables, groups);
  indexVoidNotes(tables, commit, groups);
  if (isLive && groups.some((group) => group?.msg === AUTOSAVE_MESSAGE))
    putAutosave(tables, history.log(log)!.number, autosaveOf(commit, groups));
  const index = strongIndexDeclaredIn(groups);
  const ref = { log, seq: header.seq };
  const mark = entryMarkOf(commit, groups);
  if (mark !== null) recordEntryMark(history, ref, mark);
  if (index > 0 && header.kind !== 'part' && history.record(ref)?.ops === 1)
    strong.history.noteMessage(index, header.dev, ref);
}

export function autosaveOf(commit: Commit, groups: Groups): Autosave {
  const { seq, hlc, kind } = commit.header;
  const nodes = new Set(
    stampedOps(commit, groups).flatMap((op) => nodeAffectedByOp(commit, op) ?? []),
  );
  return { seq, timeMs: hlcMs(hlc), part: kind === 'part', nodes: [...nodes] };
}
