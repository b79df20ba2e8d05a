/**
 * Decides what a commit does with a save that looks like an old buffer. A deliberate deletion gives the
 * same bytes, so `wn` adds text to a saved note only if it knows that an editor had the old version.
 * Other notes are committed as they were saved. Code, settings and tables wait for an answer.
 */
import { orNull, unlessDamaged } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import { decodeText, encodeText } from '../../core/text/textForm.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import { matchesPathFilter } from '../paths/names.js';
import { nodesWithRaceNotes } from '../race/raceNotes.js';
import { deletedEntries } from '../scan/leftOut.js';
import type { Findings } from '../scan/moves.js';
import type { UncommittedChange } from '../scan/uncommitted.js';
import type { BaseVersion } from '../snapshot/entry.js';
import { textOfBase, textOfEntry } from '../text/editedBase.js';
import { readForDecoding, textOnDisk } from '../text/fileBytes.js';
import { findOldBuffer, heldSaveOf, type OldBufferSave, type Doubt } from '../text/oldBuffer.js';
import {
  holdSaves,
  readHeldSaves,
  readReplacedVersions,
  replacedBasesOfAnyAge,
} from '../text/staleSave.js';
import type { TrackedFolder, WritePlanInput } from '../write/plan.js';
import { changesNeedingStrong } from './boundFiles.js';
import type { WorkCopy } from './workCopy.js';
import { heldPath, type HeldPath } from '../paths/holds.js';
import type { HoldOptions } from './holdSteps.js';
import {
  readEditorFacts,
  editorLocksOf,
  isSavedAfterReload,
  reloadTimeOf,
} from '../text/editorFacts.js';
import { compareWithDisk } from '../write/onDisk.js';
import type { TreeState } from '../snapshot/state.js';

export const LACKS_CHANGES =
  'lacks changes of another device, so your editor may have shown an old version';

/** They show the held files that were renamed since. */
type Changes = readonly UncommittedChange[];

export interface SaveVerdicts {
  readonly held: readonly OldBufferSave[];
  /** The files that count as edits of these older versions, so that what they lack comes back. */
  readonly opened: ReadonlyMap<NodeId, BaseVersion>;
  /** The saves that stand, and whose dropped lines are to be listed. */
  readonly listed: readonly OldBufferSave[];
}

type Places = TrackedFolder & Pick<WritePlanInput, 'schema'>;

/** What a commit does without an answer. */
const REMEDIES: Readonly<
  Record<Doubt, Record<'automatic' | 'other', 'hold' | 'restore' | 'list'>>
> = {
  suspected: { automatic: 'list', other: 'list' },
  known: { automatic: 'restore', other: 'hold' },
  touching: { automatic: 'hold', other: 'hold' },
  template: { automatic: 'list', other: 'hold' },
  program: { automatic: 'hold', other: 'hold' },
};

/** Stores nothing. */
export async function judgeSaves(
  work: WorkCopy,
  input: Places,
  findings: Findings,
  options: HoldOptions,
): Promise<SaveVerdicts> {
  const { save: kind, staleSaveAnswers } = options;
  const { replica, dir, state } = input;
  const { storage } = replica.ports;
  const { found, moves } = findings;
  const opened = new Map<NodeId, BaseVersion>();
  const earlier = readHeldSaves(storage);
  // The hint for a secret has `--force`, so the user must learn what else that would commit.
  const withSecret = found.refused.flatMap(({ path, reason }) =>
    reason === 'secret' ? { path, type: 'file', bytes: undefined } : [],
  );
  const edited = [...found.modified, ...withSecret];
  if (isLiteral(options) || edited.length + earlier.length === 0)
    return { held: [], opened, listed: [] };
  const replaced = readReplacedVersions(
    storage,
    replica.ports.clock.wallMs(),
    work.commitsEachSave,
  );
  const raced = await nodesWithRaceNotes(storage);
  const [stale, listed]: [OldBufferSave[], OldBufferSave[]] = [[], []];
  const renamed = found.added.filter(({ path }) => earlier.length > 0 && moves.moved.has(path));
  for (const { path, type, bytes } of [...edited, ...renamed]) {
    const entry = moves.moved.get(path) ?? state.entries.get(path);
    if (type !== 'file' || entry?.base == null || raced.has(entry.node)) continue;
    // An editor saves under the name that it has opened.
    const isSuspect = entry.path === path && replaced.get(entry.node) !== undefined;
    if (!isSuspect && replaced.held(entry) === undefined) continue;
    const saved = decodeText(bytes ?? orNull(() => readForDecoding(dir, path)) ?? new Uint8Array());
    if (!saved.ok) continue;
    const save = unlessDamaged(() =>
      findOldBuffer(input, { ...entry, path }, replaced, false, saved.text),
    );
    if (save == null) continue;
    const answer = staleSaveAnswers?.get(path);
    const remedy = REMEDIES[save.doubt ?? 'program'][kind === 'automatic' ? kind : 'other'];
    if (answer ?? remedy === 'restore') opened.set(entry.node, save.base);
    else if (answer === undefined) (remedy === 'list' ? listed : stale).push(save);
  }
  // The hint for a strong file leads to the same question.
  const changes = stale.map(({ path }) => ({ path, change: 'modified' as const }));
  const strong = new Set(changesNeedingStrong(work, state, changes).map(({ path }) => path));
  return { held: stale.filter(({ path }) => !strong.has(path)), opened, listed };
}

/** A strong commit has asked about its saves before, since it can't leave a file out. */
export function isLiteral({ force, restored, keepsPaths }: HoldOptions): boolean {
  return force === true || restored !== undefined || keepsPaths === true;
}

/** Needs the lock. */
export async function storeHeldSaves(
  input: WritePlanInput,
  findings: Findings,
  { held }: SaveVerdicts,
  under: readonly string[] | undefined,
): Promise<void> {
  const { replica, dir, state } = input;
  const { storage } = replica.ports;
  if (held.length + readHeldSaves(storage).length === 0) return;
  const replaced = readReplacedVersions(storage, input.nowMs(), input.commitsEachSave);
  // A hold ends with the commit of its file, or here if the file is deleted or has its lines back.
  const deleted = new Set(deletedEntries(findings).map(({ node }) => node));
  await holdSaves(storage, held.map(heldSaveOf), ({ node, over, isPutBack }) => {
    const entry = state.entryOf(node);
    if (entry?.hash !== over || deleted.has(node)) return false;
    if (isPutBack) return true;
    if (!matchesPathFilter(entry.path, under) || orNull(() => dir.stat(entry.path)) === null)
      return true;
    return isHeld(unlessDamaged(() => findOldBuffer(input, entry, replaced, false)));
  });
}

/** Whether a script's commit leaves the file out. */
export function isHeld(save: OldBufferSave | null): boolean {
  return save !== null && REMEDIES[save.doubt ?? 'program'].other === 'hold';
}

/**
 * Writes what the save of a program's file lacks into that file, so that no commit has the file without
 * it. False if the commit must put the changes back: in a note, or if the user has changed the same place.
 */
export function putChangesBack(work: WorkCopy, save: OldBufferSave): Promise<boolean> {
  if (save.doubt !== 'program') return Promise.resolve(false);
  const { replica, dir } = work;
  const { node, path } = save;
  return work.transact(async (state) => {
    const [entry, over, saved] = [state.entryOf(node), dir.stat(path), textOnDisk(dir, path)];
    const received = entry?.hash === save.over ? textOfEntry(replica, entry) : null;
    if (saved === null || received === null) return false;
    const base = textOfBase(replica, entry!, save.base);
    const { text, clashes } = mergeByUnits(path, { base, earlier: saved.text, later: received });
    if (clashes.length > 0) return false;
    const content = () => [encodeText(text, saved)];
    const { made, failure } = await dir.writeAll([{ path, content, over }]);
    if (failure) throw failure;
    return made[0] != null && typeof made[0] !== 'string';
  });
}

/** Call it after the commit of those files. The editor may save its old text once more. */
export function watchForSameSaves(work: WorkCopy, saves: readonly OldBufferSave[]): Promise<void> {
  return work.transact((state) => {
    const watched = saves.flatMap((save) => {
      const over = state.entryOf(save.node)?.hash ?? save.over;
      return over === save.over || save.doubt !== 'program'
        ? []
        : { ...heldSaveOf(save), over, isPutBack: true as const };
    });
    return holdSaves(work.replica.ports.storage, watched);
  });
}

export function answerCommand(path: string, answer: 'restore' | 'keep'): UserText {
  return wn('conflicts', [workspacePath(path)], { 'stale-save': answer });
}

/** Every screen, hint and box has these two words for the answers. */
export function saveChoices(path: string): UserText {
  return say`to restore the lines: ${answerCommand(path, 'restore')}; to keep your save: ${answerCommand(path, 'keep')}`;
}

export function leftOutAsStale({ path }: Pick<OldBufferSave, 'path'>): HeldPath {
  const repair = say`to see them: ${wn('conflicts', [workspacePath(path)])}; ${saveChoices(path)}`;
  return heldPath('stale_save', path, { message: LACKS_CHANGES, repair });
}

/** The uncommitted saves at or below `under` that look like old buffers. Takes no lock. */
export function findOldBufferSaves(
  work: WorkCopy,
  state: TreeState,
  under?: readonly string[],
  { isStrong = false, changes = [] }: { isStrong?: boolean; changes?: Changes } = {},
): OldBufferSave[] {
  const { replica, dir } = work;
  const { storage, clock } = replica.ports;
  const held = readHeldSaves(storage).map(({ node }) => node);
  const nodes = [...new Set([...replacedBasesOfAnyAge(storage).keys(), ...held])];
  if (nodes.length === 0) return [];
  const places = { replica, dir, schema: work.schemaInForce() };
  const replaced = readReplacedVersions(storage, clock.wallMs());
  const movedTo = new Map(changes.flatMap(({ from, path }) => (from ? [[from, path]] : [])));
  return nodes.flatMap((node) => {
    const known = state.entryOf(node);
    const newPath = known && (isStrong || replaced.held(known)) && movedTo.get(known.path);
    const entry = newPath ? { ...known, path: newPath } : known;
    if (!entry || ![entry, known!].some(({ path }) => matchesPathFilter(path, under))) return [];
    return unlessDamaged(() => findOldBuffer(places, entry, replaced, isStrong)) ?? [];
  });
}

/** The notes that are gone, or whose editor has closed or reloaded without a save. Their facts must end. */
export function notesOfClosedEditors({ replica, dir, state }: TrackedFolder): ReadonlySet<NodeId> {
  const closed = [...readEditorFacts(replica.ports.storage)].flatMap(([node, fact]) => {
    const entry = state.entryOf(node);
    if (entry === undefined) return node;
    if (fact.by !== 'lock') return [];
    if (isSavedAfterReload(dir, entry.path, fact)) return node;
    // The lock comes first, because an editor removes it after its last save.
    const isOpen = editorLocksOf(dir, entry.path).length > 0;
    if (isOpen && reloadTimeOf(dir, entry.path, fact) === Infinity) return [];
    return orNull(() => compareWithDisk(dir, entry).is) === 'same' ? node : [];
  });
  return new Set(closed);
}
