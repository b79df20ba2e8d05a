/**
 * Lists the committed saves that lacked received changes. A commit has either put those changes back, or
 * dropped them (`commit/staleSavePolicy.ts`). Both may be wrong, so the user can make the other choice.
 * Most drops come from marks in the history (`droppedLines.ts`). The other notes are in a local record.
 */
import { fromHex, toHex, utf8 } from '../../core/bytes.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { CommitId, NodeId, DeviceId } from '../../core/model/ids.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import type { Replica } from '../../repo/replica.js';
import { packBase, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { baseOfEntry, recordedOrCurrentBase, textOfBase, textOfEntry } from './editedBase.js';
import { withCorrectedBase } from './recordedBase.js';
import { currentBase } from './renderFile.js';
import { sentencesMissingIn } from './staleSaveEvidence.js';
import { holdsCommit } from '../../repo/forks/movesFile.js';
import { dropKeysOf, droppedNotesOf, ownMarkedSaves } from './droppedLines.js';
import type { OldBufferSave } from './oldBuffer.js';
import { textOnDisk } from './fileBytes.js';
import type { Draft } from '../../repo/draft.js';
import { commitKey } from '../../repo/history/api.js';
import type { DropKey } from '../../core/model/dropMark.js';
import { crc32c } from '../../core/encoding/crc32c.js';
import { orNull } from '../../core/errors.js';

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
}

export interface DroppedNote {
  readonly kind: 'dropped';
  readonly node: NodeId;
  readonly dropped: readonly string[];
  /** This and `arrivals` are absent in the notes of earlier versions. */
  readonly revived?: readonly string[];
  /** The changes that the saves lacked, oldest first. */
  readonly arrivals?: readonly VersionPair[];
  /** Present if the note comes from marks, so that another device may list it, too. */
  readonly marks?: { readonly keys: readonly DropKey[]; readonly savedBy: DeviceId };
}

/** A change of a file, from one packed `BaseVersion` to another. Both are in hex. */
type VersionPair = readonly [from: string, to: string];

export type StaleSaveNote = RestoredNote | DroppedNote;

/** Whether wn can bring back what the save has dropped. */
export function isRestorable(note: StaleSaveNote): boolean {
  return note.kind === 'dropped' && (note.arrivals?.length ?? 0) > 0;
}

function isStored(replica: Replica, note: StaleSaveNote): boolean {
  return note.kind === 'dropped' || holdsCommit(replica, note.commit);
}

/** An open note, with the present path of its file. */
export interface StaleSave {
  /** Stays the same while the note is open. */
  readonly id: string;
  readonly path: string;
  readonly note: StaleSaveNote;
}

/**
 * The open notes of files that still exist. Those of one file come oldest first. `isWanted` spares the
 * work for the others.
 */
export function listStaleSaves(
  replica: Replica,
  isWanted: (id: string) => boolean = () => true,
): readonly StaleSave[] {
  const { view, ports } = replica;
  const local = readStaleSaveNotes(ports.storage).flatMap((note) => {
    const path = view.pathOf(note.node);
    const last = note.kind === 'restored' ? note.commit : note.arrivals?.at(-1)?.[1];
    const id = `${note.node} ${crc32c(utf8(last ?? ''))}`;
    return path !== null && isStored(replica, note) && isWanted(id) ? { id, path, note } : [];
  });
  const shared = ownMarkedSaves(replica).flatMap((marked) => {
    const [id, path] = [`${marked.node} ${commitKey(marked.save)}`, view.pathOf(marked.node)];
    if (path === null || !isWanted(id)) return [];
    return droppedNotesOf(replica, marked, path).flatMap((note) =>
      note ? { id, path, note } : [],
    );
  });
  return [...local, ...shared];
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

/** A stored list may have notes that were dismissed. */
function readStaleSaveNotes(storage: Storage): readonly StaleSaveNote[] {
  return readJsonList<StaleSaveNote>(storage, NOTES).filter((note) => !('isDismissed' in note));
}

/** The caller holds the repository's lock. */
export function removeStaleSaveNotes(
  storage: Storage,
  matches: (note: StaleSaveNote) => boolean,
): Promise<void> {
  return changeNotes(storage, (note) => (matches(note) ? [] : note));
}

/**
 * Marks the `listed` saves in a commit's draft. Also answers the marks of the edited files whose lines
 * are back, or a later deletion of those lines would list them again. `state` is as before the commit.
 */
export function markDrops(
  {
    replica,
    dir,
    state,
  }: { readonly replica: Replica; readonly dir: WorkDir; readonly state: TreeState },
  draft: Draft,
  put: readonly TreeEntry[],
  listed: readonly OldBufferSave[],
): void {
  const open = ownMarkedSaves(replica);
  if (open.length + listed.length === 0) return;
  const edited = new Map(
    put.flatMap(({ node, path }) => (draft.targets.has(node) ? [[node, path]] : [])),
  );
  for (const marked of open) {
    const [path, before] = [edited.get(marked.node), state.entryOf(marked.node)];
    if (path === undefined || before === undefined) continue;
    const texts = [textOfEntry(replica, before), orNull(() => textOnDisk(dir, path))?.text];
    const notes = droppedNotesOf(
      replica,
      marked,
      path,
      texts.flatMap((text) => text ?? []),
    );
    if (notes.includes(null)) for (const key of marked.keys) draft.mark({ kind: 'answered', key });
  }
  for (const { node, base } of listed) {
    if (!edited.has(node) || replica.view.strongText(node) !== null) continue;
    const overwritten = baseOfEntry(replica, state.entryOf(node)!)!;
    for (const key of dropKeysOf(replica, node, base, overwritten))
      draft.mark({ kind: 'dropped', key });
  }
}

interface CommittedSaves {
  readonly put: readonly TreeEntry[];
  /** The paths into which the commit has put changes back without an answer. */
  readonly late: readonly string[];
  readonly listed: readonly OldBufferSave[];
}

/**
 * Updates the local notes. Call this after a commit is folded, and before it is durable, so that no
 * crash leaves a guess without its note. `state` is as before the commit.
 */
export async function noteStaleSaves(
  replica: Replica,
  state: TreeState,
  commit: CommitId,
  { put, late, listed }: CommittedSaves,
): Promise<void> {
  const { storage } = replica.ports;
  const stored = readStaleSaveNotes(storage).filter((note) => isStored(replica, note));
  const unmarked = listed.filter(({ node }) => replica.view.strongText(node) !== null);
  if (stored.length + late.length + unmarked.length === 0) return;
  const notes = new Map<NodeId, readonly StaleSaveNote[]>(Map.groupBy(stored, ({ node }) => node));
  const [isLate, drops] = [new Set(late), new Map(unmarked.map((save) => [save.node, save]))];
  for (const entry of put) {
    const { node, path, base } = entry;
    if (base === null || !(notes.has(node) || isLate.has(path) || drops.has(node))) continue;
    const recorded = state.entryOf(node);
    const before = recorded && withCorrectedBase(replica, recorded);
    if (before?.base == null || before.hash === entry.hash) continue;
    const now = textOfVersion(replica, entry, packBase(currentBase(replica, node)));
    const edit = editBetween(textOfEntry(replica, before) ?? now, now);
    const known = notes.get(node) ?? [];
    const dropped = droppedNoteAfter(node, known, edit, drops.get(node), before.base);
    const putBack = isLate.has(path)
      ? restoredNote(replica, entry, commit, base, versionWithArrivals(replica, before))
      : null;
    const restored = known.filter(
      (note) => note.kind === 'restored' && !isRepeatedBy(edit, note) && !covers(putBack, note),
    );
    if (putBack !== null) restored.push(putBack);
    notes.set(node, [...dropped, ...restored.slice(-RESTORED_NOTES_PER_FILE_MAX)]);
  }
  await writeJsonList(storage, NOTES, [...notes.values()].flat());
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

/** Each save from one old buffer gets the same lines back. */
function covers(later: RestoredNote | null, { added, removed }: RestoredNote): boolean {
  return (
    later !== null &&
    new Set(added).isSubsetOf(new Set(later.added)) &&
    new Set(removed).isSubsetOf(new Set(later.removed))
  );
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

/** One file's local note of what was dropped, if any. What the user has put right by hand leaves it. */
function droppedNoteAfter(
  node: NodeId,
  notes: readonly StaleSaveNote[],
  { deleted, typed }: SentenceEdit,
  drop: OldBufferSave | undefined,
  overwritten: Uint8Array,
): readonly DroppedNote[] {
  const known = notes.find((note) => note.kind === 'dropped');
  const stillDropped = (known?.dropped ?? []).filter((each) => !typed.has(each));
  const stillRevived = (known?.revived ?? []).filter((each) => !deleted.has(each));
  const dropped = [...new Set([...stillDropped, ...(drop?.dropped ?? [])])];
  const revived = [...new Set([...stillRevived, ...(drop?.revived ?? [])])];
  if (dropped.length + revived.length === 0) return [];
  // After a crash, the next commit finds the same arrival again.
  const arrival = drop && ([toHex(packBase(drop.base)), toHex(overwritten)] as const);
  const earlier = (known?.arrivals ?? []).filter(([, to]) => to !== arrival?.[1]);
  const arrivals = arrival === undefined ? earlier : [...earlier, arrival];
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
