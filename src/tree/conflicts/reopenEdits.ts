/**
 * Makes a committed edit that has lost a race an uncommitted one again: the file gets the user's
 * version, and its entry names the version before. From there, every loser takes the same way.
 */
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { pathKey } from '../../crdt/registry.js';
import type { Replica } from '../../repo/replica.js';
import { closeSaves, noteReopenedFields } from '../commit/saveRecord.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { parentPath } from '../paths/names.js';
import { lastKnownPath } from '../paths/lastPath.js';
import type { NodeId } from '../../core/model/ids.js';
import { unreadSignature, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { fileBytesOf } from '../text/fileBytes.js';
import { fileHash, renderNode, type RenderedFile } from '../text/renderFile.js';
import { forgetReplacedVersions } from '../text/staleSave.js';
import { treeEntryOf } from '../write/entryOfShown.js';
import { compareWithDisk, fileOnDisk, statOf } from '../write/onDisk.js';
import { racedFile, raceRulesOf, type RaceInput, type RaceVersions } from '../write/racedFile.js';
import { statesAround, type LostCommits } from '../race/lostCommits.js';
import { ownOverruledCommits, readLostNotes, writeLostNotes } from '../commit/lostNotes.js';
import { withEachChangeAsPlace, withLaterEdit, type TextRace } from '../race/mergeRace.js';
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

/** The race of a committed edit, with the file's uncommitted one. Null unless that is a text, too. */
export function withEditOnDisk(
  input: RaceInput,
  known: TreeEntry,
  theirs: RenderedFile,
  race: TextRace,
): { readonly race: TextRace; readonly bytes: Uint8Array } | null {
  const mine = fileOnDisk(input.dir, known.path);
  if (mine === null) return null;
  const { note, encode } =
    racedFile(input, { known, mine, theirs }) ??
    racedFile(input, { known, mine, theirs, olderBase: theirs.read() })!;
  if (typeof note.race === 'string') return null;
  const both = withLaterEdit(raceRulesOf(input, known), race, note.race);
  return { race: both, bytes: encode(both.text) };
}

/**
 * Keeps the uncommitted edits of the files. At `knownLosses`, the user had the winner's version before
 * this command. If the winner had the user's, too, then an edit of her version is no race.
 */
export async function reopenEdits(
  work: WorkCopy,
  all: readonly LostCommits[],
  knownLosses?: ReadonlySet<NodeId>,
): Promise<void> {
  if (all.length === 0) return;
  const { replica } = work;
  await work.transact(async (state) => {
    const notes = readLostNotes(replica);
    const paths: string[] = [];
    for (const lost of all) {
      const path = lastKnownPath(replica.view, lost.node);
      const isOverruled = notes.has(lost.node) || ownOverruledCommits(replica, lost.node);
      if (knownLosses?.has(lost.node) && !isOverruled && isEdited(work, state.entries.get(path)))
        continue;
      if (!(await reopenEdit(work, state, lost, path))) continue;
      notes.set(lost.node, { ...lost, isReopened: true });
      // If only fields have lost, the repeated commit must still take the saved text.
      const { shown, strong } = replica.view.record(lost.node);
      if (!shown || strong?.fields.has(pathKey(BODY_FIELD_PATH))) paths.push(path);
      else await noteReopenedFields(replica, lost.node);
    }
    await writeLostNotes(replica, notes);
    await closeSaves(replica, paths);
  });
  await work.updateFiles();
}

function isEdited({ dir }: WorkCopy, entry: TreeEntry | undefined): entry is TreeEntry {
  return entry !== undefined && compareWithDisk(dir, entry).is !== 'same';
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
    ? current?.node === node
    : !current && statOf(dir, path) === null && (folder === '' || state.entries.has(folder));
  const files = mayWrite ? filesAround(replica, lost, path) : null;
  const theirs = renderNode(replica, node, path);
  if (files === null || theirs?.type !== 'file') return false;
  const { base } = files;
  let { mine, executable } = files;
  const stamp = unreadSignature(base.executable);
  const known = { ...current, ...treeEntryOf({ path, node, type: 'file' }, base, schema), stamp };
  const input = { replica, dir, schema, sent: new Map() };
  let note = shown ? firstNote(input, { known, mine: fileBytesOf(mine), theirs }) : DELETE_NOTE;
  if (isEdited(work, current)) {
    const both = typeof note.race !== 'string' && withEditOnDisk(input, current, theirs, note.race);
    if (!both) return false;
    mine = both.bytes;
    note = { ...note, mine: fileHash(mine), race: both.race };
    if (statOf(dir, path)?.executable === !theirs.executable) executable = !theirs.executable;
  }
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
