/**
 * Remembers what can't be computed about a lost race: what the user was shown, has decided, and has
 * edited since. The file's entry in the tree state keeps naming the version that the edit began from.
 * So if a note gets lost, more places are disputed, and no decision is overwritten.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import { baseName } from '../paths/names.js';
import type { PlaceState, TextRace } from './mergeRace.js';

const FOLDER = 'tree/races';

export interface RaceNote {
  /** The hash of the version that the tree state names. With another one, the note is void. */
  readonly origin: string;
  /** The hashes of the file on disk, and of the group's. */
  readonly mine: string;
  readonly theirs: string;
  /** A file that doesn't merge is one place. */
  readonly race: TextRace | PlaceState;
}

/** A delete has no places, so its note only says that it was meant for the group. */
export const DELETE_NOTE: RaceNote = { origin: '', mine: '', theirs: '', race: 'unseen' };

export function readRaceNote(storage: Storage, node: NodeId): RaceNote | null {
  return decodeCheckedJson(storage.readSync(`${FOLDER}/${node}`)) as RaceNote | null;
}

/** Call it under the writer lock. Null removes the note. */
export async function writeRaceNote(
  storage: Storage,
  node: NodeId,
  note: RaceNote | null,
): Promise<void> {
  if (JSON.stringify(note) === JSON.stringify(readRaceNote(storage, node))) return;
  const path = `${FOLDER}/${node}`;
  await (note === null ? storage.remove(path) : storage.replace(path, encodeCheckedJson(note)));
}

export async function nodesWithRaceNotes(storage: Storage): Promise<ReadonlySet<NodeId>> {
  return new Set((await storage.list(FOLDER)).map(baseName));
}
