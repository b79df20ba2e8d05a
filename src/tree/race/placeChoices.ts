/**
 * The choices that this copy has made at the places of a whole text (`wholeTextPlaces.ts`). They stay
 * here until the last place is resolved, because any write of that text would close all its places.
 * If they get lost, the places are open again.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { baseName } from '../paths/names.js';
import { rivalTexts } from './rivalTexts.js';

const FOLDER = 'tree/choices';

/** The chosen text by the key of its place. */
export type PlaceChoices = Readonly<Record<string, string>>;

export function readPlaceChoices(storage: Storage, node: NodeId): PlaceChoices {
  return (decodeCheckedJson(storage.readSync(`${FOLDER}/${node}`)) ?? {}) as PlaceChoices;
}

/** Call it under the writer lock. */
export function writePlaceChoices(
  storage: Storage,
  node: NodeId,
  choices: PlaceChoices,
): Promise<void> {
  const path = `${FOLDER}/${node}`;
  if (Object.keys(choices).length === 0) return storage.remove(path);
  return storage.replace(path, encodeCheckedJson(choices));
}

/** Removes the choices for conflicts that any device has closed. Call it under the writer lock. */
export async function forgetEndedChoices(replica: Replica): Promise<void> {
  const { storage } = replica.ports;
  for (const path of await storage.list(FOLDER))
    if (rivalTexts(replica, baseName(path)).length === 0) await storage.remove(path);
}
