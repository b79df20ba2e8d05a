/**
 * Makes a committed edit that has lost a race an uncommitted one again: the file gets the user's
 * version, and its entry names the version before. From there, every loser takes the same way.
 */
import type { Replica } from '../../repo/replica.js';
import { closeSaves } from '../commit/saveRecord.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { parentPath } from '../paths/names.js';
import { lastKnownPath } from '../paths/lastPath.js';
import type { TreeState } from '../snapshot/state.js';
import { fileBytesOf } from '../text/fileBytes.js';
import { renderNode, type RenderedFile } from '../text/renderFile.js';
import { forgetReplacedVersions } from '../text/staleSave.js';
import { treeEntryOf } from '../write/entryOfShown.js';
import { compareWithDisk, statOf } from '../write/onDisk.js';
import { racedFile, raceRulesOf, type RaceInput, type RaceVersions } from '../write/racedFile.js';
import { statesAround, type LostCommits } from '../race/lostCommits.js';
import { readLostNotes, writeLostNotes } from '../commit/lostNotes.js';
import { withEachChangeAsPlace } from '../race/mergeRace.js';
import { DELETE_NOTE, writeRaceNote, type RaceNote } from '../race/raceNotes.js';

/** Null unless the file was there before and after these commits, and can be read. */
export function filesAround(
  replica: Replica,
  lost: LostCommits,
  path: string,
): { readonly base: RenderedFile; readonly mine: Uint8Array; readonly executable: boolean } | null {
  const [base, after] = statesAround(replica, lost).map((state) =>
    state.view.record(lost.node).shown ? renderNode(state, lost.node, path) : null,
  );
  if (base?.type !== 'file' || after?.type !== 'file' || base.hash === after.hash) return null;
  const mine = after.read();
  return mine && { base, mine, executable: after.executable };
}

/** Leaves files with uncommitted changes alone. Their lost edits stay listed. */
export async function reopenEdits(work: WorkCopy, all: readonly LostCommits[]): Promise<void> {
  if (all.length === 0) return;
  const { replica } = work;
  await work.transact(async (state) => {
    const notes = readLostNotes(replica);
    const paths: string[] = [];
    for (const lost of all) {
      const path = lastKnownPath(replica.view, lost.node);
      if (!(await reopenEdit(work, state, lost, path))) continue;
      notes.set(lost.node, { ...lost, isReopened: true });
      paths.push(path);
    }
    await writeLostNotes(replica, notes);
    await closeSaves(replica, paths);
  });
  await work.updateFiles();
}

async function reopenEdit(
  work: WorkCopy,
  state: TreeState,
  lost: LostCommits,
  path: string,
): Promise<boolean> {
  const { replica, dir } = work;
  const [{ node }, { storage }, schema] = [lost, replica.ports, work.schemaInForce()];
  const { shown } = replica.view.record(node);
  const [current, folder] = [state.entries.get(path), parentPath(path)];
  const mayWrite = shown
    ? current?.node === node && compareWithDisk(dir, current).is === 'same'
    : !current && statOf(dir, path) === null && (folder === '' || state.entries.has(folder));
  const files = mayWrite ? filesAround(replica, lost, path) : null;
  const theirs = renderNode(replica, node, path);
  if (files === null || theirs?.type !== 'file') return false;
  const { base, mine, executable } = files;
  // No file has this signature, so the next scan reads the content.
  const stamp = {
    size: 0,
    mtimeMs: -1,
    ctimeMs: 0,
    birthtimeMs: 0,
    ino: 0,
    executable: base.executable,
  };
  const known = { ...current, ...treeEntryOf({ path, node, type: 'file' }, base, schema), stamp };
  const input = { replica, dir, schema, sent: new Map() };
  const note = shown ? firstNote(input, { known, mine: fileBytesOf(mine), theirs }) : DELETE_NOTE;
  // The entry comes first: after a crash, the old text must not count as an edit of the winner's.
  await state.store(replica, [known]);
  replica.markOutdated(node);
  dir.write(path, mine, { executable });
  await writeRaceNote(storage, node, note);
  await forgetReplacedVersions(storage, new Set([node]));
  return true;
}

/** If the group has decided the very version that the edit began from, it contradicts each change. */
function firstNote(input: RaceInput, versions: RaceVersions): RaceNote {
  const raced = racedFile(input, versions);
  if (raced !== null) return raced.note;
  const { note } = racedFile(input, { ...versions, olderBase: versions.theirs.read() })!;
  if (typeof note.race === 'string') return note;
  return { ...note, race: withEachChangeAsPlace(raceRulesOf(input, versions.known), note.race) };
}
