/**
 * Merges a lost race into a file whose move is uncommitted. An update of the files can't, because it
 * looks for the file at its recorded path. The entry stays at that path, so the move stays uncommitted.
 */
import type { WorkCopy } from '../commit/workCopy.js';
import { writeRaceNote, type RaceNote } from '../race/raceNotes.js';
import type { UncommittedMove } from '../scan/renames.js';
import { statSignatureOf } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { renderNode } from '../text/renderFile.js';
import { treeEntryOf } from '../write/entryOfShown.js';
import { savedCopyPath } from '../write/materialise.js';
import { fileOnDisk, statOf } from '../write/onDisk.js';
import { mergedContent, racedFile, type RacedFile } from '../write/racedFile.js';
import { disputeInputOf } from './disputes.js';

/** Needs the lock. With `mayWait`, code and settings stay as they are while a place is disputed. */
export async function mergeIntoMoved(
  work: WorkCopy,
  state: TreeState,
  { from, path }: Pick<UncommittedMove, 'from' | 'path'>,
  mayWait = true,
): Promise<void> {
  const { replica, dir } = work;
  const { storage, clock } = replica.ports;
  const known = state.entries.get(from);
  if (known?.type !== 'file' || !replica.view.record(known.node).shown) return;
  const { node } = known;
  const [stat, mine] = [statOf(dir, path), fileOnDisk(dir, path)];
  const [theirs, atOldPath] = [renderNode(replica, node, path), renderNode(replica, node, from)];
  if (stat === null || mine === null || theirs?.type !== 'file' || atOldPath === null) return;

  const input = await disputeInputOf(work, state);
  const file = racedFile(input, { known: { ...known, path }, mine, theirs });
  const merged = file && mergedContent(input, path, file, mayWait);
  const race = file && disputedNote(file, merged?.note);
  const wasExecutable = known.stamp?.executable === true;
  const keepsMode = race !== null || stat.executable !== wasExecutable;
  const executable = keepsMode ? stat.executable : theirs.executable;
  const bytes = merged?.bytes ?? mine.bytes;
  const isChanged = merged !== null && merged.note.mine !== mine.hash;
  if (bytes !== null && (isChanged || executable !== stat.executable))
    dir.write(path, bytes, { saveAs: savedCopyPath(storage, clock.wallMs(), node), executable });

  const entry = race ? known : { ...known, ...treeEntryOf(known, atOldPath, input.schema) };
  // The next scan finds the move by the file's new inode, and must read the file.
  const stamp = {
    ...statSignatureOf(statOf(dir, path) ?? stat, clock.wallMs()),
    mtimeMs: -1,
    executable: race ? wasExecutable : theirs.executable,
  };
  await state.store(replica, [{ ...entry, stamp }]);
  await writeRaceNote(storage, node, race);
  replica.markOutdated(node);
}

/** Null if the user has nothing left to decide. `merged` is the note after a merge. */
function disputedNote(
  { note, isNoted, isDisputed }: RacedFile,
  merged?: RaceNote,
): RaceNote | null {
  if (isDisputed) return merged ?? note;
  // Nothing here merges a whole content, so the user has to choose one.
  const needsChoice = !isNoted && merged === undefined && note.mine !== note.theirs;
  return needsChoice ? { ...note, race: 'unseen' } : null;
}
