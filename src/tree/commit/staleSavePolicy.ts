/**
 * Decides what a commit does with a save that looks like an old buffer. The evidence is a guess: a
 * setting that was switched back with `sed` looks the same. So the commit holds the bytes on disk,
 * unless the user has said otherwise, or it is an automatic commit of a note.
 */
import { unlessDamaged } from '../../core/errors.js';
import { isNote, listFormatOf } from '../../crdt/merge/cautious/fileKinds.js';
import { looksLikeNote } from '../../crdt/merge/cautious/programFiles.js';
import type { CommitOptions } from './commitTypes.js';
import type { Schema } from '../fields/schema.js';
import { matchesPathFilter } from '../paths/names.js';
import type { TrackedFolder } from '../write/plan.js';
import { readReplacedVersions, replacedBasesOfAnyAge } from '../text/staleSave.js';
import { findOldBuffer, type OldBufferSave } from '../text/oldBuffer.js';

/** Endings that notes share with settings, tables and the names of sites. */
const VAGUE_ENDING = /\.(?:txt|text|org|wiki)$/i;
/** Cells that a tab, a comma or a semicolon separates. Prose has a space after its commas. */
const TABLE_ROW = /\S\t|\S[,;]\S/;

/** Returns a test for whether this commit may put received changes back into a saved text. */
export function putBackTest(
  { save, staleSaveAnswers }: CommitOptions,
  schema: Schema,
): (path: string, saved: string) => boolean {
  return (path, saved) =>
    staleSaveAnswers?.get(path) ??
    (save === 'automatic' && !schema.mergesByLines(path) && isNoteForPeople(path, saved));
}

/** False for code, settings and tables, where a line that comes back changes what a program does. */
function isNoteForPeople(path: string, text: string): boolean {
  if (!isNote(path)) return false;
  if (!VAGUE_ENDING.test(path)) return true;
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const isTable = 2 * lines.filter((line) => TABLE_ROW.test(line)).length > lines.length;
  const isList = listFormatOf(path, { base: text, earlier: text, later: text }) !== undefined;
  return !isTable && !isList && looksLikeNote(text);
}

/** The uncommitted saves at or below `under` that look like old buffers. Takes no lock. */
export function findOldBufferSaves(
  places: TrackedFolder,
  under?: readonly string[],
  isStrong = false,
): OldBufferSave[] {
  const { storage, clock } = places.replica.ports;
  const replaced = readReplacedVersions(storage, clock.wallMs());
  return [...replacedBasesOfAnyAge(storage).keys()].flatMap((node) => {
    const entry = places.state.entryOf(node);
    if (!entry || !matchesPathFilter(entry.path, under)) return [];
    return unlessDamaged(() => findOldBuffer(places, entry, replaced, isStrong)) ?? [];
  });
}
