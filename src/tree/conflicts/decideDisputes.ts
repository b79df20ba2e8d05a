/**
 * Changes the state of lost races: begins them, notes what the user was shown, and takes the user's
 * decisions. It commits nothing. The next update of the files writes the result (`racedEdits.ts`).
 */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { NodeId } from '../../core/model/ids.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { compareWithDisk, fileOnDisk, statOf } from '../write/onDisk.js';
import { matchesPathFilter } from '../paths/names.js';
import { bothVersions } from './keepBoth.js';
import { mergeIntoMoved } from './mergeIntoMoved.js';
import { changesWithMoves, movesAmong } from '../scan/renames.js';
import type { ConflictChoice } from './resolve.js';
import { withSpaceOfPlace } from './typedText.js';
import { parseValue } from '../fields/assignments.js';
import { asField, crdtOfShown, type FieldOrUnset } from '../fields/field.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { fileBytesOf } from '../text/fileBytes.js';
import { renderNode } from '../text/renderFile.js';
import { forgetReplacedVersions } from '../text/staleSave.js';
import { savedCopyPath } from '../write/materialise.js';
import { isUpToDate } from '../write/upToDate.js';
import { disputeInputOf, listDisputes, winnerHash, type RaceDispute } from './disputes.js';
import { isOpen, withFieldValues, type PlaceState, type TextRace } from '../race/mergeRace.js';
import {
  DELETE_NOTE,
  nodesWithRaceNotes,
  writeRaceNote,
  type RaceNote,
} from '../race/raceNotes.js';
import { mergedContent, racedFile } from '../write/racedFile.js';
import { reopenEdits } from './reopenEdits.js';
import { overlap, replacePlaces } from '../race/textPlaces.js';
import { renderFieldsIntoText } from '../text/renderFields.js';
import { readLostNotes, writeLostNotes } from '../commit/lostNotes.js';
import { keepChange } from '../commit/endRace.js';
import { forgetOvertakenEdits } from '../commit/saveRecord.js';

/**
 * For a strong commit: merges the changed files at `under` with all that they lack, also with
 * ordinary commits. Returns the disputes that remain anywhere.
 */
export async function mergeForStrongCommit(
  work: WorkCopy,
  under: readonly string[] | undefined,
): Promise<readonly RaceDispute[]> {
  const { replica } = work;
  await work.transact(async (state) => {
    const input = await disputeInputOf(work, state);
    for (const { path, from = path } of await changesWithMoves(work, under, state)) {
      const known = state.entries.get(from);
      if (known === undefined || known.type === 'folder') continue;
      const isMoved = from !== path;
      if (isMoved && compareWithDisk(work.dir, { ...known, path }).is === 'same') continue;
      const { node } = known;
      const [mine, theirs] = [fileOnDisk(work.dir, path), renderNode(replica, node, path)];
      const isShown = replica.view.record(node).shown;
      if (isShown && isUpToDate(replica, known) && !input.raced.has(node)) continue;
      const isEdit = isShown && mine !== null && theirs?.type === 'file';
      if (isEdit && isMoved) {
        await mergeIntoMoved(work, state, { from, path });
        continue;
      }
      const note = isEdit ? (racedFile(input, { known, mine, theirs })?.note ?? null) : DELETE_NOTE;
      if (theirs !== null) await storeNote(work, node, note);
    }
  });
  await work.updateFiles();
  return listDisputes(work);
}

/**
 * Code and settings lack the winner's other changes while a place is disputed. This writes those changes
 * into the files at `under`, so that a forced commit wins only at the disputed places.
 */
export async function mergeBeforeForce(
  work: WorkCopy,
  under: readonly string[] | undefined,
): Promise<void> {
  const { replica, dir } = work;
  const { storage, clock } = replica.ports;
  await work.transact(async (state) => {
    const input = await disputeInputOf(work, state);
    const raced = await nodesWithRaceNotes(storage);
    for (const move of raced.size > 0 ? movesAmong(await changesWithMoves(work, under, state)) : [])
      if (raced.has(state.entries.get(move.from)!.node))
        await mergeIntoMoved(work, state, move, false);
    for (const node of raced) {
      const known = state.entryOf(node);
      if (known?.type !== 'file' || !matchesPathFilter(known.path, under)) continue;
      const { path } = known;
      const [stat, mine, theirs] = [
        statOf(dir, path),
        fileOnDisk(dir, path),
        renderNode(replica, node, path),
      ];
      if (stat === null || mine === null || theirs?.type !== 'file') continue;
      const file = racedFile(input, { known, mine, theirs });
      const merged = file && mergedContent(input, path, file, false);
      if (merged === null || merged.note.mine === mine.hash) continue;
      const saveAs = savedCopyPath(storage, clock.wallMs(), node);
      dir.write(path, merged.bytes, { saveAs, executable: stat.executable });
      await storeNote(work, node, merged.note);
    }
  });
}

async function storeNote(
  { replica }: WorkCopy,
  node: NodeId,
  note: RaceNote | null,
): Promise<void> {
  replica.markOutdated(node);
  await writeRaceNote(replica.ports.storage, node, note);
  // Otherwise the user would have to decide the same race twice.
  const { race = null } = note ?? {};
  const states =
    typeof race === 'string'
      ? [race]
      : [...(race?.places ?? []), ...(race?.fields ?? [])].map(({ state }) => state);
  if (states.length > 0) await forgetOvertakenEdits(replica, node);
}

/** From now on, an edit of one of these places decides it. */
export async function markShown(work: WorkCopy, disputes: readonly RaceDispute[]): Promise<void> {
  const files = Map.groupBy(disputes, ({ node }) => node);
  const mark = async (): Promise<void> => {
    const notes = readLostNotes(work.replica);
    for (const [node, shown] of files) {
      if (shown[0]?.commits) {
        const note = notes.get(node);
        const hashes = new Set([...(note?.shown ?? []), ...shown.map(winnerHash)]);
        if (note) notes.set(node, { ...note, shown: [...hashes] });
        continue;
      }
      const file = shown[0] && 'file' in shown[0] ? shown[0].file : null;
      if (file !== null) await storeNote(work, node, withState(file.note, shown, 'shown'));
    }
    await writeLostNotes(work.replica, notes);
  };
  if (files.size > 0) await work.transact(mark);
}

function withState(note: RaceNote, disputes: readonly RaceDispute[], state: PlaceState): RaceNote {
  const { race } = note;
  if (typeof race === 'string') return { ...note, race: state };
  const meant = new Set(
    disputes.map((each) => ('place' in each ? each.place : 'name' in each ? each.name : null)),
  );
  const places = race.places.map((place) => (meant.has(place) ? { ...place, state } : place));
  const fields = race.fields.map((field) => (meant.has(field.name) ? { ...field, state } : field));
  return { ...note, race: { ...race, places, fields } };
}

/**
 * Takes one choice for all of these disputes. Throws `usage`, `invalid` or `conflict`.
 */
export async function decideDisputes(
  work: WorkCopy,
  listed: readonly RaceDispute[],
  answer: ConflictChoice,
): Promise<void> {
  const choice = withNamedSide(answer, listed);
  if (choice.take === 'value' && listed.length > 1) {
    throw new WnError('usage', `${listed.length} places are disputed, and one value was given`, {
      safe: 'nothing was changed',
      hint: 'name one: --field NAME, or --line N',
    });
  }
  const uncommitted = await asUncommitted(work, listed);
  await work.transact(async (state) => {
    const decisions = [...Map.groupBy(uncommitted, ({ node }) => node).values()].map((disputes) => {
      const first = disputes[0]!;
      const { from, path } = first;
      requireUnchanged(work, first);
      if (first.kind === 'text' || first.kind === 'field') {
        const note = withChoice(work, first.file.note, disputes, choice);
        return async () => {
          await storeNote(work, first.node, note);
          if (from !== undefined) await mergeIntoMoved(work, state, { from, path });
        };
      }
      if (choice.take === 'value' || choice.take === 'both') throw onlySidesError(first.path);
      const keep = first.kind === 'edit' ? keepDelete : keepChange;
      if (choice.take === 'theirs') return () => dropChange(work, state, first);
      return () => keep(work, state, { ...first, path: from ?? path });
    });
    for (const decide of decisions) await decide();
  });
  await work.updateFiles();
}

/**
 * Turns `kept` and `lost` into `mine` or `theirs`. The file has the user's version of an uncommitted
 * edit, and the winner's version of a committed one.
 */
export function withNamedSide(
  choice: ConflictChoice,
  listed: readonly RaceDispute[],
): ConflictChoice {
  if (choice.take !== 'kept' && choice.take !== 'lost') return choice;
  const winnersSide = listed.every(({ commits }) => commits) ? 'kept' : 'lost';
  return { take: choice.take === winnersSide ? 'theirs' : 'mine' };
}

/** Brings committed edits back into their files, and finds their listed places there. Throws `exists`. */
async function asUncommitted(
  work: WorkCopy,
  listed: readonly RaceDispute[],
): Promise<readonly RaceDispute[]> {
  const committed = Map.groupBy(
    listed.filter(({ commits }) => commits),
    ({ node }) => node,
  );
  if (committed.size === 0) return listed;
  const files = [...committed.values()].map(([first]) => first!);
  await reopenEdits(
    work,
    files.map(({ commits }) => commits!),
  );
  const [state, notes] = [await work.treeState(), readLostNotes(work.replica)];
  for (const { node } of files)
    if (notes.has(node) && !notes.get(node)?.isReopened) requireCommittedFile(work, state, node);
  const wasShown = (now: RaceDispute): boolean =>
    committed.get(now.node)?.[0]?.commits?.shown?.includes(winnerHash(now)) === true;
  await markShown(work, (await listDisputes(work)).filter(wasShown));
  const reopened = (await listDisputes(work)).filter((now) =>
    committed.get(now.node)?.some((was) => isSamePlace(was, now)),
  );
  return [...listed.filter(({ commits }) => !commits), ...reopened];
}

function isSamePlace(a: RaceDispute, b: RaceDispute): boolean {
  if (a.kind === 'field') return b.kind === 'field' && a.name === b.name;
  return a.kind === 'text' && b.kind === 'text' && overlap(a.place, b.place);
}

/** Throws `conflict` if the user or the group has changed the file since the dispute was listed. */
export function requireUnchanged(work: WorkCopy, dispute: RaceDispute): void {
  const { node, path } = dispute;
  const note = 'file' in dispute ? dispute.file?.note : undefined;
  if (note === undefined) return;
  const theirs = renderNode(work.replica, node, path);
  const isSame = theirs?.type === 'file' && theirs.hash === note.theirs;
  if (isSame && fileOnDisk(work.dir, path)?.hash === note.mine) return;
  throw new WnError('conflict', `${path} has just changed again`, {
    safe: 'nothing was changed',
    hint: say`to see it: ${wn('conflicts', [workspacePath(path)])}`,
  });
}

function onlySidesError(where: string): WnError {
  return new WnError('usage', `${where} can’t hold that`, {
    safe: 'nothing was changed',
    hint: 'choose mine or theirs, or edit the file',
  });
}

function withChoice(
  work: WorkCopy,
  note: RaceNote,
  disputes: readonly RaceDispute[],
  choice: ConflictChoice,
): RaceNote {
  const { text, places: before } = note.race as TextRace;
  const texts = new Map<unknown, string>();
  const values = new Map<string, FieldOrUnset>();
  for (const dispute of choice.take === 'mine' ? [] : disputes) {
    if (dispute.kind === 'text') texts.set(dispute.place, chosenText(text, dispute, choice));
    if (dispute.kind === 'field') values.set(dispute.name, chosenValue(work, dispute, choice));
  }
  const race = withState(note, disputes, 'decided').race as TextRace;
  const places = race.places.map((place, at) => ({
    ...place,
    by: texts.get(before[at]) ?? place.by,
  }));
  return { ...note, race: withFieldValues({ ...race, places }, values) };
}

function chosenText(
  text: string,
  { path, line, place: { range, theirs } }: Extract<RaceDispute, { kind: 'text' }>,
  choice: ConflictChoice,
): string {
  const sides = { clash: { range, lost: theirs }, kept: text.slice(...range) };
  if (choice.take === 'value') return withSpaceOfPlace(choice.text, sides);
  if (choice.take !== 'both' || theirs === sides.kept) return theirs;
  const both = bothVersions(path, text, sides);
  if (both === null) throw onlySidesError(`line ${line} of ${path}`);
  return both;
}

function chosenValue(
  work: WorkCopy,
  { path, name, mine, theirs }: Extract<RaceDispute, { kind: 'field' }>,
  choice: ConflictChoice,
): FieldOrUnset {
  if (choice.take === 'both') throw onlySidesError(`the field ${name} of ${path}`);
  if (choice.take !== 'value') return theirs;
  const schema = work.schema();
  const value = parseValue(choice.text, schema.kindOf(path, null, name));
  const typed = asField(value, crdtOfShown(mine) ?? 'register');
  schema.check(path, null, name, typed.value, theirs);
  return typed;
}

/** If the winner has moved the file, too, it counts as deleted at its new path. */
async function keepDelete(
  work: WorkCopy,
  state: TreeState,
  { node, path }: RaceDispute,
): Promise<void> {
  const now = work.replica.view.pathOf(node) ?? path;
  const isFree = now !== path && !state.entries.has(now) && statOf(work.dir, now) === null;
  if (isFree) await state.store(work.replica, [], [path]);
  await keepChange(work, state, { node, path: isFree ? now : path });
}

/** Makes room for the group's version. `wn restore --saved` can bring the user's file back. */
async function dropChange(
  work: WorkCopy,
  state: TreeState,
  { node, path, from = path }: RaceDispute,
): Promise<void> {
  const { replica, dir } = work;
  const { storage, clock } = replica.ports;
  if (state.entries.has(from)) await state.store(replica, [], [from]);
  if (dir.stat(path) !== null)
    dir.remove(path, { saveAs: savedCopyPath(storage, clock.wallMs(), node) });
  await storeNote(work, node, null);
}

/** The file of these disputes with one side at all of them, and its base. Null unless it is a text. */
export function sidesOfFile(disputes: readonly RaceDispute[]) {
  const file = disputes[0] && 'file' in disputes[0] ? disputes[0].file : null;
  const race = file?.note.race;
  if (file === null || race === undefined || typeof race === 'string') return null;
  const values = new Map(
    disputes.flatMap((each) => (each.kind === 'field' ? [[each.name, each.theirs] as const] : [])),
  );
  const others = race.places.map((place) =>
    isOpen(place) ? { ...place, by: place.theirs } : place,
  );
  return {
    base: file.encode(race.base),
    mine: file.encode(replacePlaces(race.text, race.places).text),
    theirs: file.encode(renderFieldsIntoText(replacePlaces(race.text, others).text, values).text),
  };
}

/** Makes the uncommitted save of a file count as an edit of `opened`, which its editor had shown. */
export async function mergeAsEditOf(
  work: WorkCopy,
  path: string,
  opened: Uint8Array,
): Promise<void> {
  await work.transact(async (state) => {
    const [move] = state.entries.has(path)
      ? []
      : movesAmong(await changesWithMoves(work, [path], state));
    const recorded = state.entries.get(move?.from ?? path);
    const known = recorded && { ...recorded, path };
    const theirs = known && renderNode(work.replica, known.node, path);
    const mine = fileOnDisk(work.dir, path);
    if (known === undefined || mine === null || theirs?.type !== 'file') return;
    const input = await disputeInputOf(work, state);
    const file = racedFile(input, { known, mine, theirs, olderBase: opened });
    await storeNote(work, known.node, file?.note ?? null);
    if (move !== undefined) await mergeIntoMoved(work, state, move);
  });
  await work.updateFiles();
}

/** A change between two past versions of a file. Null stands for a version that can't be read. */
export interface PastChange {
  readonly node: NodeId;
  readonly from: Uint8Array | null;
  readonly to: Uint8Array;
  /** Set if the change is also one of the mode. */
  readonly executable?: boolean | undefined;
}

/**
 * Makes these changes once more, as uncommitted edits of the present files. What others have changed
 * since stays, or is disputed. Returns the paths. Throws `exists` if a file has uncommitted changes.
 */
export function applyPastChanges(
  work: WorkCopy,
  changes: readonly PastChange[],
): Promise<readonly string[]> {
  const { replica, dir } = work;
  const { storage } = replica.ports;
  return work.transact(async (state) => {
    const input = await disputeInputOf(work, state);
    const writes = changes.flatMap(({ node, from, to, executable }) => {
      const known = requireCommittedFile(work, state, node);
      const theirs = renderNode(replica, node, known.path);
      if (theirs?.type !== 'file') throw notOnDiskError(known.path);
      const file = racedFile(input, { known, mine: fileBytesOf(to), theirs, olderBase: from })!;
      const isLatest = from !== null && fileBytesOf(from).hash === theirs.hash;
      const { bytes, note } = mergedContent(input, known.path, file, false) ?? {
        ...file,
        bytes: to,
      };
      const mode = { executable: executable ?? theirs.executable };
      if (note.mine === theirs.hash && mode.executable === theirs.executable) return [];
      return [{ known, bytes, mode, note: file.isDisputed && !isLatest ? note : null }];
    });
    for (const { known, bytes, mode, note } of writes) {
      await storeNote(work, known.node, note);
      dir.write(known.path, bytes, mode);
    }
    // Otherwise the commit would take the older text for the save of an outdated editor.
    await forgetReplacedVersions(storage, new Set(writes.map(({ known }) => known.node)));
    return writes.map(({ known }) => known.path);
  });
}

function requireCommittedFile(
  { replica, dir }: WorkCopy,
  state: TreeState,
  node: NodeId,
): TreeEntry {
  const known = state.entryOf(node);
  if (known === undefined) throw notOnDiskError(replica.view.pathOf(node) ?? '');
  if (compareWithDisk(dir, known).is === 'same') return known;
  const path = workspacePath(known.path);
  throw new WnError('exists', `${known.path} has uncommitted changes`, {
    safe: 'nothing was changed',
    hint: say`first commit them: ${wn('commit', { strong: true }, [path])}; or drop them: ${wn('restore', [path], { discard: true })}`,
  });
}

function notOnDiskError(path: string): WnError {
  return new WnError('not_found', `this copy doesn’t have the file ${path}`, {
    safe: 'nothing was changed',
    hint: say`to see why: ${wn('status')}`,
  });
}
