/** Stores the notices that have no record of their own, until a command has written them. */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';

const PATH = 'untold.json';

export type StoredField = 'claimed' | 'unsynced' | 'secrets';
export type StoredItem = string | { readonly path: string };
type Entry = readonly [StoredField, StoredItem];

export const pathOfItem = (item: StoredItem): string =>
  typeof item === 'string' ? item : item.path;

export function readUntold({ ports }: Replica, field: StoredField): readonly StoredItem[] {
  return readJsonList<Entry>(ports.storage, PATH).flatMap(([of, item]) =>
    of === field ? item : [],
  );
}

/** A full disk is no error here, because the commit or exchange has happened. */
export async function storeUntold(
  replica: Replica,
  field: StoredField,
  added: readonly StoredItem[] = [],
  removed = added,
): Promise<void> {
  if (removed.length === 0) return;
  const { storage } = replica.ports;
  const paths = new Set(removed.map(pathOfItem));
  const others = readJsonList<Entry>(storage, PATH).filter(
    ([of, item]) => of !== field || !paths.has(pathOfItem(item)),
  );
  const entries = [...others, ...added.map((item): Entry => [field, item])];
  await writeJsonList(storage, PATH, entries).catch(rethrowIfBug);
}
