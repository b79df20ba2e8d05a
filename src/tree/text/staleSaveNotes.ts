/**
 * Remembers the saves of notes that looked like those of a stale editor (`./staleSaveEvidence.ts`). An
 * automatic commit has either put the received changes back, or dropped them (`commit/staleSavePolicy.ts`). Both
 * may be wrong, so the user gets to see the note, and can make the other choice.
 */
import { fromHex, toHex } from '../../core/bytes.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { CommitId, NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import type { Replica } from '../../repo/replica.js';
import { packBase, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import {
  baseOfEntry,
  possibleOpenings,
  recordedOrCurrentBase,
  textOfBase,
  textOfEntry,
} from './editedBase.js';
import { withCorrectedBase } from './recordedBase.js';
import { currentBase, lastTextOnDisk, renderDocumentAtPath } from './renderFile.js';
import {
  readReplacedVersions,
  type ReplacedVersion,
  type ReplacedVersionsByNode,
} from './staleSave.js';
import {
  dropsInDoubt,
  isOldBuffer,
  lackedChanges,
  nearestCandidate,
  sentencesMissingIn,
  type LackedChanges,
} from './staleSaveEvidence.js';
import { isFormerId } from '../../repo/forks/movesFile.js';

const NOTES = 'tree/stale-saves.json';
/** Two people who type in one file make stale saves all the time. */
const RESTORED_NOTES_PER_FILE_MAX = 5;

interface RestoredNote {
  readonly kind: 'restored';
  readonly node: NodeId;
  /** After a crash, the history may lack this commit, and so the versions below. */
  readonly commit: CommitId;
  /** The sentences that wn put back into the saved text, and those that it took out. */
  readonly added: readonly string[];
  readonly removed: readonly string[];
  /** Packed `BaseVersion`s in hex: the file as it was saved, and as wn then made it. */
  readonly saved: string;
  readonly merged: string;
  /** A dismissed note stays until the next save, since the editor may still lack the text. */
  readonly isDismissed?: true;
}

interface DroppedNote {
  readonly kind: 'dropped';
  readonly node: NodeId;
  readonly dropped: readonly string[];
  /** This and `arrivals` are absent in the notes of earlier versions. */
  readonly revived?: readonly string[];
  /** The changes that the saves lacked, oldest first. */
  readonly arrivals?: readonly VersionPair[];
}

/** A change of a file, from one packed `BaseVersion` to another. Both are in hex. */
type VersionPair = readonly [from: string, to: string];

/** What one save has dropped. */
interface Drop extends LackedChanges {
  readonly arrival: VersionPair;
}

export type StaleSaveNote = RestoredNote | DroppedNote;

/** Whether wn can bring back what the save has dropped. */
export function isRestorable(note: StaleSaveNote): boolean {
  return note.kind === 'dropped' && (note.arrivals?.length ?? 0) > 0;
}

function isStored({ ports, history }: Replica, note: StaleSaveNote): boolean {
  if (note.kind === 'dropped') return true;
  return history.find(note.commit) !== null || isFormerId(ports.storage, note.commit);
}

function openStaleSaveNotes(replica: Replica): readonly StaleSaveNote[] {
  return readStaleSaveNotes(replica.ports.storage).filter(
    (note) => (note.kind === 'dropped' || !note.isDismissed) && isStored(replica, note),
  );
}

/** An open note, with the present path of its file. */
export interface StaleSave {
  readonly path: string;
  readonly note: StaleSaveNote;
}

/** The open notes of files that still exist. Those of one file come oldest first. */
export function listStaleSaves(replica: Replica): readonly StaleSave[] {
  return openStaleSaveNotes(replica).flatMap((note) => {
    const path = replica.view.pathOf(note.node);
    return path === null ? [] : { path, note };
  });
}

/** For commits that have moved to another log. The caller holds the repository's lock. */
export function renameVersionsInNotes(
  storage: Storage,
  renamed: (base: Uint8Array) => Uint8Array,
): Promise<void> {
  const inHex = (version: string): string => toHex(renamed(fromHex(version)));
  return changeNotes(storage, (note) =>
    note.kind === 'dropped'
      ? { ...note, arrivals: (note.arrivals ?? []).map(([from, to]) => [inHex(from), inHex(to)]) }
      : { ...note, saved: inHex(note.saved), merged: inHex(note.merged) },
  );
}

function changeNotes(storage: Storage, change: (note: StaleSaveNote) => StaleSaveNote | []) {
  return writeJsonList(storage, NOTES, readStaleSaveNotes(storage).flatMap(change));
}

function readStaleSaveNotes(storage: Storage): readonly StaleSaveNote[] {
  return readJsonList(storage, NOTES);
}

/** The caller holds the repository's lock. */
export function removeStaleSaveNotes(
  storage: Storage,
  matches: (note: StaleSaveNote) => boolean,
): Promise<void> {
  return changeNotes(storage, (note) => (matches(note) ? [] : note));
}

/** The caller holds the repository's lock. */
export function dismissStaleSaveNote(
  storage: Storage,
  matches: (note: StaleSaveNote) => boolean,
): Promise<void> {
  return changeNotes(storage, (note) => {
    if (!matches(note)) return note;
    return note.kind === 'restored' ? { ...note, isDismissed: true } : [];
  });
}

interface CommittedSaves {
  readonly put: readonly TreeEntry[];
  /** The paths into which the commit has put changes back. */
  readonly late: readonly string[];
  /** True if an editor saved the files a moment ago. */
  readonly isJustSaved: boolean;
  /** True for an automatic commit. Other commits take a suspect save only if the user means it. */
  readonly isAutomatic: boolean;
  /** Has the paths about which the user was asked. */
  readonly answers: ReadonlyMap<string, boolean> | undefined;
}

/**
 * Call this after a commit is folded, and before it is durable, so that no crash leaves a guess
 * without its note. `state` is as before the commit. Returns the saves that have dropped changes.
 */
export async function noteStaleSaves(
  replica: Replica,
  state: TreeState,
  commit: CommitId,
  { put, late, isJustSaved, isAutomatic, answers }: CommittedSaves,
): Promise<readonly StaleSave[]> {
  const { storage, clock } = replica.ports;
  const replaced: Pick<ReplacedVersionsByNode, 'get'> = isAutomatic
    ? readReplacedVersions(storage, clock.wallMs(), isJustSaved)
    : new Map();
  const stored = readStaleSaveNotes(storage).filter((note) => isStored(replica, note));
  const wasReplaced = ({ node }: TreeEntry): boolean => replaced.get(node) !== undefined;
  if (stored.length + late.length === 0 && !put.some(wasReplaced)) return [];
  const notes = new Map<NodeId, readonly StaleSaveNote[]>(Map.groupBy(stored, ({ node }) => node));
  const isLate = new Set(late);
  const dropping: StaleSave[] = [];
  for (const entry of put) {
    const { node, path, base } = entry;
    if (base === null || !(notes.has(node) || isLate.has(path) || wasReplaced(entry))) continue;
    const recorded = state.entryOf(node);
    const before = recorded && withCorrectedBase(replica, recorded);
    if (before?.base == null || before.hash === entry.hash) continue;
    const isAnswered = answers?.has(path) === true;
    const isDecided = isLate.has(path) || isAnswered || before.path !== path;
    const earlier = isDecided ? [] : (replaced.get(node) ?? []);
    const suspected = suspectedDrop(replica, earlier, before, before.base, entry);
    if (suspected === null && !notes.has(node) && !isLate.has(path)) continue;
    const merged = packBase(currentBase(replica, node));
    const now = textOfVersion(replica, entry, merged);
    const edit = editBetween(textOfEntry(replica, before) ?? now, now);
    const known = notes.get(node) ?? [];
    const restoredNotes = known.filter((note) => note.kind === 'restored');
    const repeated = restoredNotes.filter((note) => isRepeatedBy(edit, note));
    const drop = isAnswered ? null : (repeatedDrop(repeated, edit, before.base) ?? suspected);
    const dropped = droppedNoteAfter(node, known, edit, drop);
    if (drop !== null) dropping.push(...dropped.map((note) => ({ path, note })));
    const kept = restoredNotes.filter((note) => !note.isDismissed && !repeated.includes(note));
    const putBack = isLate.has(path)
      ? restoredNote(replica, entry, commit, base, versionWithArrivals(replica, before))
      : null;
    if (putBack !== null) kept.push(isAnswered ? { ...putBack, isDismissed: true } : putBack);
    notes.set(node, [...dropped, ...kept.slice(-RESTORED_NOTES_PER_FILE_MAX)]);
  }
  await writeJsonList(storage, NOTES, [...notes.values()].flat());
  return dropping;
}

/**
 * A text that is stored whole has no version as it was saved, so its entry names the version that the
 * editor showed. What was put back is then the step to the version that the save has overwritten.
 */
function versionWithArrivals(replica: Replica, overwritten: TreeEntry): Uint8Array {
  const now = currentBase(replica, overwritten.node);
  const isWhole = replica.view.strongText(overwritten.node) !== null;
  return packBase(isWhole ? { ...now, heads: baseOfEntry(replica, overwritten)!.heads } : now);
}

/** Null if the file is as it was saved after all. */
function restoredNote(
  replica: Replica,
  entry: TreeEntry,
  commit: CommitId,
  saved: Uint8Array,
  merged: Uint8Array,
): RestoredNote | null {
  const [was, now] = [textOfVersion(replica, entry, saved), textOfVersion(replica, entry, merged)];
  const [added, removed] = [sentencesMissingIn(was, now), sentencesMissingIn(now, was)];
  if (added.length + removed.length === 0) return null;
  const versions = { saved: toHex(saved), merged: toHex(merged) };
  return { kind: 'restored', node: entry.node, commit, added, removed, ...versions };
}

/** Null unless the save may have come from one of the `earlier` versions. */
function suspectedDrop(
  replica: Replica,
  earlier: readonly ReplacedVersion[],
  before: TreeEntry,
  overwritten: Uint8Array,
  after: TreeEntry,
): Drop | null {
  if (earlier.length === 0) return null;
  const current = recordedOrCurrentBase(replica, before.node, overwritten);
  const saved = textOfSave(replica, after) ?? '';
  const nearest = nearestCandidate(possibleOpenings(replica, earlier, before, current, saved));
  if (nearest === undefined || !(isOldBuffer(nearest) || dropsInDoubt(nearest))) return null;
  return {
    ...lackedChanges(nearest),
    arrival: [toHex(packBase(nearest.base)), toHex(overwritten)],
  };
}

/** The entry of a text that is stored whole still names the version before the save. */
function textOfSave(replica: Replica, entry: TreeEntry): string | null {
  const base = replica.view.strongText(entry.node) === null ? null : baseOfEntry(replica, entry);
  const text = base && lastTextOnDisk(replica, entry, base);
  if (base === null || text === null) return textOfEntry(replica, entry);
  return renderDocumentAtPath(text, entry.path, base.fields).text;
}

interface SentenceEdit {
  readonly deleted: ReadonlySet<string>;
  readonly typed: ReadonlySet<string>;
}

function editBetween(was: string, now: string): SentenceEdit {
  return {
    deleted: new Set(sentencesMissingIn(now, was)),
    typed: new Set(sentencesMissingIn(was, now)),
  };
}

/** Whether an edit takes back again what wn had put back. */
function isRepeatedBy({ deleted, typed }: SentenceEdit, { added, removed }: RestoredNote): boolean {
  return added.some((each) => deleted.has(each)) || removed.some((each) => typed.has(each));
}

function repeatedDrop(
  repeated: readonly RestoredNote[],
  { deleted, typed }: SentenceEdit,
  overwritten: Uint8Array,
): Drop | null {
  const [oldest] = repeated;
  if (oldest === undefined) return null;
  const revived = repeated.flatMap(({ removed }) => removed.filter((each) => typed.has(each)));
  return { dropped: [...deleted], revived, arrival: [oldest.saved, toHex(overwritten)] };
}

/** One file's note of what was dropped, if any. What the user has put right by hand leaves it. */
function droppedNoteAfter(
  node: NodeId,
  notes: readonly StaleSaveNote[],
  { deleted, typed }: SentenceEdit,
  drop: Drop | null,
): readonly DroppedNote[] {
  const known = notes.find((note) => note.kind === 'dropped');
  const stillDropped = (known?.dropped ?? []).filter((each) => !typed.has(each));
  const stillRevived = (known?.revived ?? []).filter((each) => !deleted.has(each));
  const dropped = [...new Set([...stillDropped, ...(drop?.dropped ?? [])])];
  const revived = [...new Set([...stillRevived, ...(drop?.revived ?? [])])];
  if (dropped.length + revived.length === 0) return [];
  // After a crash, the next commit finds the same arrival again.
  const earlier = (known?.arrivals ?? []).filter(([, to]) => to !== drop?.arrival[1]);
  const arrivals = drop === null ? earlier : [...earlier, drop.arrival];
  return [{ kind: 'dropped', node, dropped, revived, arrivals }];
}

/**
 * The file without what wn put back, or with what the save has dropped. It keeps all later edits.
 * Null if those changed the same place, or the file is no text any more.
 */
export function bytesOfOtherChoice(
  replica: Replica,
  entry: TreeEntry,
  note: StaleSaveNote,
): Uint8Array | null {
  let text = textOfEntry(replica, entry);
  if (text === null) return null;
  const textOf = (version: string): string => textOfVersion(replica, entry, fromHex(version));
  const changes: readonly VersionPair[] =
    note.kind === 'restored' ? [[note.merged, note.saved]] : (note.arrivals ?? []);
  for (const [from, to] of changes) {
    const merged = mergeByUnits(entry.path, {
      base: textOf(from),
      earlier: text,
      later: textOf(to),
    });
    if (merged.clashes.length > 0) return null;
    text = merged.text;
  }
  return encodeText(text, currentBase(replica, entry.node).form);
}

function textOfVersion(replica: Replica, entry: TreeEntry, base: Uint8Array): string {
  return textOfBase(replica, entry, recordedOrCurrentBase(replica, entry.node, base));
}
