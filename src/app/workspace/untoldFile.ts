/** Stores the notices that have no record of their own, until a command has written them. */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import { readPrivateRecord } from '../../tree/private/record.js';

const PATH = 'untold.json';
/** Every commit reads the file. Beyond this number of told paths, the oldest may be told again. */
const TOLD_ONCE_MAX = 2_000;

/** The fields that end in `Told` have what the user has heard, and no command must say again. */
export type StoredField =
  | 'claimed'
  | 'claimedTold'
  | 'unsynced'
  | 'unsyncedTold'
  | 'mismatched'
  | 'reverted'
  | 'windowsNames'
  | 'lastingTold'
  | 'dropsTold'
  | 'runsTold'
  | OnceField
  | `${OnceField}Told`;
/** Each commit finds the cause of these again, but the user hears of a path only once. */
export type OnceField = 'temporaryNames' | 'packages' | 'outsideLinks' | 'otherOwners';
export type StoredItem = string | { readonly path: string };
type Entry = readonly [StoredField, StoredItem];

export const pathOfItem = (item: StoredItem): string =>
  typeof item === 'string' ? item : item.path;

export function readUntold(replica: Replica, field: StoredField): readonly StoredItem[] {
  const stored = readJsonList<Entry>(replica.ports.storage, PATH).flatMap(([of, item]) =>
    of === field ? item : [],
  );
  return field === 'unsynced' ? [...new Set([...stored, ...untoldSinceUpgrade(replica)])] : stored;
}

/** No update lists these files, because their rules have stayed the same. */
function untoldSinceUpgrade(replica: Replica): readonly string[] {
  const stopped = orNull(() => readPrivateRecord(replica.ports.storage))?.stoppedByUpgrade;
  if (stopped === undefined) return [];
  const told = new Set(readUntold(replica, 'unsyncedTold'));
  return stopped.filter((path) => !told.has(path));
}

/**
 * Stores and returns the paths that are news. An update lists all files that `.wnignore` names
 * whenever the rules change, or wait to be written. A file that has left the workspace comes once.
 */
export async function storeUnsynced(
  replica: Replica,
  paths: readonly string[],
): Promise<readonly string[]> {
  if (paths.length === 0) return paths;
  const told = new Set(readUntold(replica, 'unsyncedTold'));
  const news = paths.filter((path) => !told.has(path) || replica.view.entry(path) === null);
  await storeUntold(replica, 'unsynced', news);
  return news;
}

/** The held paths that the user has heard of, and that may be meant to last. */
export function readToldHolds(replica: Replica): ReadonlySet<string> {
  return new Set(readUntold(replica, 'lastingTold').map(pathOfItem));
}

export function markHoldsTold(replica: Replica, told: readonly StoredItem[]): Promise<void> {
  return storeUntold(replica, 'lastingTold', told.map(pathOfItem));
}

export function withoutTold<Item extends StoredItem>(
  replica: Replica,
  field: OnceField,
  items: readonly Item[],
): readonly Item[] {
  if (items.length === 0) return items;
  const told = new Set(readUntold(replica, `${field}Told`));
  return items.filter((item) => !told.has(pathOfItem(item)));
}

export function storeOnce(
  replica: Replica,
  field: OnceField,
  items: readonly StoredItem[],
): Promise<void> {
  return storeUntold(replica, field, withoutTold(replica, field, items));
}

export async function markToldOnce(
  replica: Replica,
  field: OnceField,
  told: readonly StoredItem[],
): Promise<void> {
  const before = readUntold(replica, `${field}Told`);
  const all = [...new Set([...before, ...told.map(pathOfItem)])];
  const kept = all.slice(-Math.max(TOLD_ONCE_MAX, told.length));
  await storeUntold(replica, `${field}Told`, kept, all);
  await storeUntold(replica, field, [], told);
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
