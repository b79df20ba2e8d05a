/**
 * Decides what a commit does with a save that looks like an old buffer. The evidence is a guess: a
 * setting that was switched back with `sed` looks the same. So the file is held until the user answers.
 * Only an automatic commit of a note decides by itself, since `wn up` would otherwise stop all day.
 */
import { orNull, unlessDamaged } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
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
import { findOldBuffer, heldSaveOf, type OldBufferSave } from '../text/oldBuffer.js';
import { isNoteForPeople } from '../text/programContent.js';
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

export const LACKS_CHANGES =
  'lacks changes of another device, so your editor may have shown an old version';

/** They show the held files that were renamed since. */
type Changes = readonly UncommittedChange[];

export interface SaveVerdicts {
  readonly held: readonly OldBufferSave[];
  /** The files that count as edits of these older versions, so that what they lack comes back. */
  readonly opened: ReadonlyMap<NodeId, BaseVersion>;
}

/** Stores nothing. */
export async function judgeSaves(
  work: WorkCopy,
  input: TrackedFolder & Pick<WritePlanInput, 'schema'>,
  findings: Findings,
  options: HoldOptions,
): Promise<SaveVerdicts> {
  const { save: kind, staleSaveAnswers } = options;
  const { replica, dir, state, schema } = input;
  const { storage } = replica.ports;
  const { found, moves } = findings;
  const opened = new Map<NodeId, BaseVersion>();
  const earlier = readHeldSaves(storage);
  // The hint for a secret has `--force`, so the user must learn what else that would commit.
  const withSecret = found.refused.flatMap(({ path, reason }) =>
    reason === 'secret' ? { path, type: 'file', bytes: undefined } : [],
  );
  const edited = [...found.modified, ...withSecret];
  if (isLiteral(options) || edited.length + earlier.length === 0) return { held: [], opened };
  const replaced = readReplacedVersions(
    storage,
    replica.ports.clock.wallMs(),
    work.commitsEachSave,
  );
  const raced = await nodesWithRaceNotes(storage);
  const stale: OldBufferSave[] = [];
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
    const decidesItself =
      kind === 'automatic' && !schema.mergesByLines(path) && isNoteForPeople(path, saved.text);
    const putsBack = staleSaveAnswers?.get(path) ?? (decidesItself ? !save.addsMuch : undefined);
    if (putsBack === true) opened.set(entry.node, save.base);
    else if (putsBack === undefined) stale.push(save);
  }
  // The hint for a strong file leads to the same question.
  const changes = stale.map(({ path }) => ({ path, change: 'modified' as const }));
  const strong = new Set(changesNeedingStrong(work, state, changes).map(({ path }) => path));
  return { held: stale.filter(({ path }) => !strong.has(path)), opened };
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
    return unlessDamaged(() => findOldBuffer(input, entry, replaced, false)) != null;
  });
}

/** Writes what a save lacks into its file. False if the user has changed the same place. */
export function putChangesBack(work: WorkCopy, save: OldBufferSave): Promise<boolean> {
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
      return over === save.over ? [] : { ...heldSaveOf(save), over, isPutBack: true as const };
    });
    return holdSaves(work.replica.ports.storage, watched);
  });
}

export function leftOutAsStale({ path }: Pick<OldBufferSave, 'path'>): HeldPath {
  const file = [workspacePath(path)] as const;
  const repair = say`to see them: ${wn('conflicts', file)}; to put them back: ${wn('conflicts', file, { 'stale-save': 'restore' })}; if you mean it: ${wn('commit', file, { force: true })}`;
  return heldPath('stale_save', path, { message: LACKS_CHANGES, repair });
}

/** The uncommitted saves at or below `under` that look like old buffers. Takes no lock. */
export function findOldBufferSaves(
  places: TrackedFolder,
  under?: readonly string[],
  { isStrong = false, changes = [] }: { isStrong?: boolean; changes?: Changes } = {},
): OldBufferSave[] {
  const { storage } = places.replica.ports;
  const held = readHeldSaves(storage).map(({ node }) => node);
  const nodes = new Set([...replacedBasesOfAnyAge(storage).keys(), ...held]);
  return oldBuffersAmong(places, [...nodes], under, isStrong, changes);
}

/** Those of them that a commit has held. */
export function findHeldSaves(
  places: TrackedFolder,
  under: readonly string[] | undefined,
  changes: Changes,
): OldBufferSave[] {
  const nodes = readHeldSaves(places.replica.ports.storage).map(({ node }) => node);
  return oldBuffersAmong(places, nodes, under, false, changes);
}

function oldBuffersAmong(
  places: TrackedFolder,
  nodes: readonly NodeId[],
  under: readonly string[] | undefined,
  isStrong: boolean,
  changes: Changes,
): OldBufferSave[] {
  if (nodes.length === 0) return [];
  const { storage, clock } = places.replica.ports;
  const replaced = readReplacedVersions(storage, clock.wallMs());
  const movedTo = new Map(changes.flatMap(({ from, path }) => (from ? [[from, path]] : [])));
  return nodes.flatMap((node) => {
    const known = places.state.entryOf(node);
    const newPath = known && (isStrong || replaced.held(known)) && movedTo.get(known.path);
    const entry = newPath ? { ...known, path: newPath } : known;
    if (!entry || ![entry, known!].some(({ path }) => matchesPathFilter(path, under))) return [];
    return unlessDamaged(() => findOldBuffer(places, entry, replaced, isStrong)) ?? [];
  });
}
