/** The queue of changes, as the page shows it. `edits.ts` adds to it and sends it. */
import { EDIT_KEY_PREFIX, upgradedEdit, type PendingEdit } from './pending.js';
import { Store } from './store.js';
import { storeTyped, typedValues } from './typedStorage.js';

/** What cards show on top of the server's state, oldest first. */
export const pendingEdits = new Store<readonly PendingEdit[]>([]);
/** Changes that the server has refused. They stay until the user discards them. */
export const refusedEdits = new Store<readonly PendingEdit[]>([]);
/** Changes that the server has saved. They stay in `pendingEdits` until their cards are reloaded. */
export const confirmedEdits = new Store<readonly PendingEdit[]>([]);

export function storedEdits(): readonly PendingEdit[] {
  return [...typedValues.get()]
    .filter(([name]) => name.startsWith(EDIT_KEY_PREFIX))
    .map(([, edit]) => edit as PendingEdit)
    .sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** The changes to send, in their order. */
export function unsentEdits(): readonly PendingEdit[] {
  return storedEdits().filter(({ refusal }) => refusal === undefined);
}

/** Stores the edits of an earlier version of the page in today's form. */
export function upgradeStoredEdits(): void {
  const all = unsentEdits();
  for (const [at, old] of all.entries()) {
    const upgraded = upgradedEdit(old, all.slice(0, at));
    if (upgraded !== old) void storeTyped(upgraded.key, upgraded);
  }
}

function update(): void {
  const confirmed = confirmedEdits.get();
  const unsent = unsentEdits().filter(({ key }) => !confirmed.some((edit) => edit.key === key));
  setIfChanged(pendingEdits, [...confirmed, ...unsent]);
  setIfChanged(
    refusedEdits,
    storedEdits().filter(({ refusal }) => refusal !== undefined),
  );
}

/** Each key that is typed into a draft changes the stored values, and must not render the board. */
function setIfChanged(store: Store<readonly PendingEdit[]>, edits: readonly PendingEdit[]): void {
  const before = store.get();
  if (edits.length !== before.length || edits.some((edit, at) => edit !== before[at]))
    store.set(edits);
}

typedValues.subscribe(update);
confirmedEdits.subscribe(update);
update();
