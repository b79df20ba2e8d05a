/**
 * Keeps what exists nowhere else yet: unsent changes and drafts. All tabs of the board share it.
 *
 * A value goes to `localStorage` first, because that is done before the tab can close. A change then
 * moves to IndexedDB, which has room for files and survives a crash of the browser. Each of the two
 * has its own quota, and stands in for the other when that is full.
 */
import type { DBSchema } from 'idb';

import { ReopeningDatabase } from '../offline/database.js';
import { deletePictures } from '../offline/pictures.js';
import { BOARD_PATH } from '../offline/scope.js';
import { EDIT_KEY_PREFIX } from './pending.js';
import { localStorageKeys, readLocalStorage, writeLocalStorage } from './storage.js';
import { Store } from './store.js';

interface TypedSchema extends DBSchema {
  values: { key: string; value: unknown };
}

export const DRAFT_PREFIX = 'draft ';
export const NEW_CARD_DRAFT_PREFIX = 'new card ';

const database = new ReopeningDatabase<TypedSchema>(
  'unsent',
  (created) => created.createObjectStore('values'),
  () => typedValues.get().forEach((value, name) => void persist(name, value)),
);
const otherTabs = new BroadcastChannel(`wn-unsent ${BOARD_PATH}`);
/** The names that have changed since `loadTypedValues` began to read. */
const changed = new Set<string>();

export const typedValues = new Store<ReadonlyMap<string, unknown>>(new Map(inLocalStorage()));
/** The names whose values are only in this tab's memory. */
export const unstoredNames = new Store<ReadonlySet<string>>(new Set());
/** True once the browser has refused to store something for lack of room. */
export const isStorageFullStore = new Store(false);

otherTabs.onmessage = ({ data: [name, value] }: MessageEvent<[string, unknown]>) =>
  remember(name, value);

function inLocalStorage(): (readonly [string, unknown])[] {
  return [EDIT_KEY_PREFIX, DRAFT_PREFIX, NEW_CARD_DRAFT_PREFIX]
    .flatMap(localStorageKeys)
    .map((name) => [name, readLocalStorage(name)] as const)
    .filter(([, value]) => value !== null);
}

/** Adds what is stored. It removes nothing, since the browser may have deleted its storage. */
export async function loadTypedValues(): Promise<void> {
  changed.clear();
  const stored = await database
    .use(async (open) => {
      const { store, done } = open.transaction('values');
      const [names, values] = await Promise.all([store.getAllKeys(), store.getAll(), done]);
      return names.map((name, at) => [name, values[at]] as const);
    })
    .catch(() => []);
  const found = [...stored, ...inLocalStorage()].filter(
    ([name]) => !changed.has(name) && !unstoredNames.get().has(name),
  );
  if (found.length > 0) typedValues.set(new Map([...typedValues.get(), ...found]));
}

/** Null deletes the value. Never fails: what can't be stored is listed in `unstoredNames`. */
export async function storeTyped(name: string, value: unknown): Promise<void> {
  remember(name, value);
  otherTabs.postMessage([name, value]);
  await persist(name, value);
}

function remember(name: string, value: unknown): void {
  const values = new Map(typedValues.get());
  if (value === null) values.delete(name);
  else values.set(name, value);
  changed.add(name);
  typedValues.set(values);
  if (value === null) noteStored(name, true);
}

async function persist(name: string, value: unknown): Promise<void> {
  const hasFile = (value as { edit?: { blob?: Blob } } | null)?.edit?.blob !== undefined;
  const isInLocal = !hasFile && writeLocalStorage(name, value);
  if (isInLocal && value !== null && !name.startsWith(EDIT_KEY_PREFIX))
    return noteStored(name, true);
  const isNewest = (): boolean => (typedValues.get().get(name) ?? null) === value;
  let isInDatabase = await writeDatabase(name, value);
  if (!isInDatabase && !isInLocal && value !== null) {
    await deletePictures().catch(() => undefined);
    isInDatabase = isNewest() && (await writeDatabase(name, value));
  }
  if (!isNewest()) return;
  if (isInDatabase) writeLocalStorage(name, null);
  noteStored(name, isInDatabase || isInLocal || value === null);
}

async function writeDatabase(name: string, value: unknown): Promise<boolean> {
  try {
    await database.use(async (open) => {
      const { store, done } = open.transaction('values', 'readwrite', { durability: 'strict' });
      await Promise.all([done, value === null ? store.delete(name) : store.put(value, name)]);
    });
    return true;
  } catch (error) {
    noteIfFull(error);
    return false;
  }
}

export function noteIfFull(error: unknown): void {
  if (error instanceof DOMException && error.name === 'QuotaExceededError')
    isStorageFullStore.set(true);
}

function noteStored(name: string, isStored: boolean): void {
  const names = new Set(unstoredNames.get());
  if (isStored !== names.has(name)) return;
  if (isStored) names.delete(name);
  else names.add(name);
  unstoredNames.set(names);
}

/** The user may have made room meanwhile. */
export function retryUnstored(): void {
  for (const name of unstoredNames.get()) void persist(name, typedValues.get().get(name) ?? null);
}

export async function deleteTypedValues(): Promise<void> {
  await Promise.all([...typedValues.get().keys()].map((name) => storeTyped(name, null)));
  await database.delete();
}
