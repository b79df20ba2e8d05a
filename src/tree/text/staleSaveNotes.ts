/**
 * Remembers where a commit took a save for that of a stale editor (`./staleSaveEvidence.ts`).
 * That is a guess, so the user gets to see it, and can keep the save as it was. If the next save
 * drops the restored text again, the note keeps that text instead. So it does for a save that
 * stands in doubt.
 */
import { fromHex, toHex } from '../../core/bytes.js';
import { groupBy } from '../../core/collections.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { CommitId, NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import type { Replica } from '../../repo/replica.js';
import { packBase, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { nearestReplacedVersion, recordedOrCurrentBase, textOfEntry } from './editedBase.js';
import { currentBase } from './renderFile.js';
import { readReplacedVersions, type ReplacedVersion } from './staleSave.js';
import { droppedInDoubt, sentencesMissingIn } from './staleSaveEvidence.js';
import { isFormerId } from '../../repo/forks/movesFile.js';

const NOTES = 'tree/stale-saves.json';
/** Two people who type in one file make stale saves all the time. */
const RESTORED_NOTES_PER_FILE_MAX = 5;

export interface RestoredNote {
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
}

export type StaleSaveNote = RestoredNote | DroppedNote;

function openStaleSaveNotes({ ports, history }: Replica): readonly StaleSaveNote[] {
  const isStored = (id: CommitId): boolean =>
    history.find(id) !== null || isFormerId(ports.storage, id);
  return readStaleSaveNotes(ports.storage).filter(
    (note) => note.kind === 'dropped' || (!note.isDismissed && isStored(note.commit)),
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
      ? note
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
  /** The paths that were taken for old buffers. */
  readonly late: readonly string[];
  /** True if the user has said that the files are meant as they are. */
  readonly isLiteral: boolean;
}

/**
 * Call this after a commit is folded, and before it is durable, so that no crash leaves a guess
 * without its note. `state` is as before the commit.
 */
export async function noteStaleSaves(
  replica: Replica,
  state: TreeState,
  commit: CommitId,
  { put, late, isLiteral }: CommittedSaves,
): Promise<void> {
  const { storage, clock } = replica.ports;
  const replaced = isLiteral ? null : readReplacedVersions(storage, clock.wallMs());
  const stored = readStaleSaveNotes(storage);
  if (stored.length + late.length === 0 && !replaced?.size) return;
  const notes = new Map<NodeId, readonly StaleSaveNote[]>(groupBy(stored, ({ node }) => node));
  const isLate = new Set(late);
  for (const entry of put) {
    const { node, path, base } = entry;
    if (base === null || !(notes.has(node) || isLate.has(path) || replaced?.has(node))) continue;
    const before = state.entryOf(node);
    if (before?.hash === entry.hash) continue;
    const earlier = isLate.has(path) || before?.path !== path ? [] : (replaced?.get(node) ?? []);
    const inDoubt = before ? droppedBySave(replica, earlier, before, entry) : [];
    if (inDoubt.length === 0 && !notes.has(node) && !isLate.has(path)) continue;
    const merged = packBase(currentBase(replica, node));
    const now = textOfVersion(replica, entry, merged);
    const was = (before && textOfEntry(replica, before)) ?? now;
    const own = afterEdit(node, notes.get(node) ?? [], { was, now, inDoubt });
    const saved = isLate.has(path) ? textOfVersion(replica, entry, base) : now;
    const [added, removed] = [sentencesMissingIn(saved, now), sentencesMissingIn(now, saved)];
    if (added.length + removed.length > 0)
      own.restored.push({
        kind: 'restored',
        node,
        commit,
        added,
        removed,
        saved: toHex(base),
        merged: toHex(merged),
      });
    notes.set(node, [...own.dropped, ...own.restored.slice(-RESTORED_NOTES_PER_FILE_MAX)]);
  }
  await writeJsonList(storage, NOTES, [...notes.values()].flat());
}

function droppedBySave(
  replica: Replica,
  earlier: readonly ReplacedVersion[],
  before: TreeEntry,
  after: TreeEntry,
): readonly string[] {
  if (earlier.length === 0 || before.base === null) return [];
  const current = recordedOrCurrentBase(replica, before.node, before.base);
  const saved = textOfEntry(replica, after) ?? '';
  const nearest = nearestReplacedVersion(replica, earlier, before, current, saved);
  return nearest === undefined ? [] : droppedInDoubt(nearest);
}

/** One file's notes after its text has changed from `was` to `now`. */
function afterEdit(
  node: NodeId,
  notes: readonly StaleSaveNote[],
  { was, now, inDoubt }: { was: string; now: string; inDoubt: readonly string[] },
): { readonly restored: RestoredNote[]; readonly dropped: readonly DroppedNote[] } {
  const deleted = new Set(sentencesMissingIn(now, was));
  const typed = new Set(sentencesMissingIn(was, now));
  const isRepeated = ({ added, removed }: RestoredNote): boolean =>
    added.some((each) => deleted.has(each)) || removed.some((each) => typed.has(each));
  const restored = notes.filter((note) => note.kind === 'restored');
  const dropped = [
    ...notes.flatMap((note) => (note.kind === 'dropped' ? note.dropped : [])),
    ...(restored.some(isRepeated) ? deleted : inDoubt),
  ].filter((each) => !typed.has(each));
  return {
    restored: restored.filter((note) => !note.isDismissed && !isRepeated(note)),
    dropped: dropped.length === 0 ? [] : [{ kind: 'dropped', node, dropped }],
  };
}

/**
 * The file without what wn put back, but with all later edits. Null if those changed the same
 * place, or the file is no text any more.
 */
export function bytesAsSaved(
  replica: Replica,
  entry: TreeEntry,
  note: RestoredNote,
): Uint8Array | null {
  const now = textOfEntry(replica, entry);
  if (now === null) return null;
  const textOf = (version: string): string => textOfVersion(replica, entry, fromHex(version));
  const texts = { base: textOf(note.merged), earlier: now, later: textOf(note.saved) };
  const { text, clashes } = mergeByUnits(entry.path, texts);
  return clashes.length > 0 ? null : encodeText(text, currentBase(replica, entry.node).form);
}

function textOfVersion(replica: Replica, entry: TreeEntry, base: Uint8Array): string {
  return textOfEntry(replica, { ...entry, base }) ?? '';
}
