/**
 * Plans the update of a file whose uncommitted edit has raced with a decision. While a place is
 * disputed, the file keeps its entry. Otherwise it would count as an edit of the winner's version, and
 * the loser's strong commit would succeed, too.
 */
import { storedPendingCommits } from '../race/pendingCommits.js';
import { findOldBuffer } from '../text/oldBuffer.js';
import { nodesWithRaceNotes, writeRaceNote, type RaceNote } from '../race/raceNotes.js';
import { mergedContent, racedFile } from './racedFile.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { editsOwnedField } from '../text/editedFields.js';
import { fileBytesOf, type FileBytes } from '../text/fileBytes.js';
import type { RenderedFile } from '../text/renderFile.js';
import {
  readStrongSentFiles,
  showsOwnStrongContent,
  type StrongSentFiles,
} from '../text/strongSentFiles.js';
import type { NodeId } from '../../core/model/ids.js';
import type { PlanState, WritePlanInput, WriteStep } from './plan.js';

/** What this copy remembers of its strong commits. */
export interface OpenRequests {
  readonly sent: StrongSentFiles;
  /** The worknodes with a `RaceNote`. */
  readonly raced: ReadonlySet<NodeId>;
  /** The worknodes of pending commits, whose edits no autosave takes. */
  readonly pending: ReadonlySet<NodeId | undefined>;
}

/** Removes the notes of files that are gone. Call it under the writer lock. */
export async function readOpenRequests({ replica, state }: WritePlanInput): Promise<OpenRequests> {
  const { storage } = replica.ports;
  const raced = await nodesWithRaceNotes(storage);
  for (const node of raced)
    if (state.pathOf(node) === null) await writeRaceNote(storage, node, null);
  const pending = (await storedPendingCommits(storage)).flatMap(({ files }) => files);
  const sent = await readStrongSentFiles(storage);
  return { sent, raced, pending: new Set(pending.map(({ node }) => node)) };
}

/** Call it once the steps are done. */
export async function noteRaces(
  { replica, raced }: Pick<PlanState, 'replica' | 'raced'>,
  steps: readonly WriteStep[],
): Promise<void> {
  for (const { entry, race = null } of steps)
    if (race !== null || raced.has(entry.node))
      await writeRaceNote(replica.ports.storage, entry.node, race);
}

type RaceStep = Pick<WriteStep, 'entry' | 'mine' | 'writes' | 'merged' | 'race'>;

/** Null if the edit has lost no race, and merges like any other. `arrived` is the entry of `theirs`. */
export function raceStep(
  planning: PlanState,
  known: TreeEntry,
  arrived: TreeEntry,
  theirs: RenderedFile,
  mine: FileBytes,
): RaceStep | null {
  const { replica, sent, raced, isExact = false } = planning;
  const { node, path } = known;
  if (isExact || showsOwnStrongContent(replica, sent, arrived)) return null;
  const isMoved = path !== arrived.path;
  const kept = isMoved ? { ...known, path: arrived.path, stamp: null } : known;
  const waiting = (race?: RaceNote): RaceStep => {
    planning.unmerged.push(path);
    return { entry: kept, mine, writes: isMoved, merged: false, race };
  };
  if (!raced.has(node)) {
    if (replica.view.record(node).strong === null || !editsOwnedField(planning, known)) return null;
    // After a merge, the commit could no longer tell that the editor has overwritten an arrival.
    if (findOldBuffer(planning, known, planning.replaced(), true) !== null) return waiting();
  }
  const file = racedFile(planning, { known, mine, theirs });
  if (file === null || !(file.isNoted || file.isDisputed)) return null;
  const content = mergedContent(planning, path, file);
  if (content === null && file.isDisputed) return waiting(file.note);
  const bytes = content === null ? mine : fileBytesOf(content.bytes);
  const isChanged = bytes.hash !== mine.hash;
  const step = { mine: bytes, writes: isMoved || isChanged, merged: isChanged || !file.isNoted };
  return file.isDisputed
    ? { ...step, entry: kept, race: content?.note }
    : { ...step, entry: arrived };
}
