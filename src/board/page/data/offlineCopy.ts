/** Keeps the offline copy current while the page is connected, and answers from it while it isn't. */
import type { Card } from '../../api.js';
import { CopyAnswers, type CopyAnswer } from '../offline/copyAnswers.js';
import { copyDatabase } from '../offline/copyDatabase.js';
import { prunePictures } from '../offline/pictures.js';
import { BOARD_PATH } from '../offline/scope.js';
import { WorkspaceCopy, type CopyState } from '../offline/workspaceCopy.js';
import { connectionStateStore, fetchApi, onServerEvent } from './connection.js';
import { cardWithPendingEdits, pendingCards } from './pending.js';
import { pendingEdits } from './queue.js';
import { installState } from './install.js';
import { Store } from './store.js';
import { isStorageFullStore, noteIfFull } from './typedStorage.js';

/** The pause after an event, so that a burst of changes causes one refresh. */
const AFTER_EVENT_MS = 1_000;
/** Without events, a refresh only renews the copy's time, and notices a connection that is dead. */
const IDLE_MS = 60_000;

export const offlineCopy = new WorkspaceCopy(copyDatabase);
export const copyState = new Store<CopyState | null>(null);
/** Counts the purges that this page has seen. */
export const purgesSeen = new Store(0);

const answers = new CopyAnswers(offlineCopy, () => {
  const edits = pendingEdits.get();
  const edited = new Set(edits.map(({ card }) => card));
  return {
    created: pendingCards(edits),
    apply: (card) => (edited.has(card.id) ? cardWithPendingEdits(card, edits) : card),
  };
});

let loading = Promise.resolve();
let isLoading = false;
let timer: ReturnType<typeof setTimeout> | undefined;
let dueMs = Infinity;
/** A large workspace takes the server longer to compare, so it is asked less often. */
let pauseMs = AFTER_EVENT_MS;
let isPurged = false;

function mayHaveCopy(): boolean {
  return installState.get() === 'installing' || installState.get() === 'installed';
}

export function startOfflineCopy(): void {
  loadCopy();
  connectionStateStore.subscribe(() => connectionStateStore.get() === 'offline' && loadCopy());
  document.addEventListener('visibilitychange', () => document.hidden || loadCopy());
  installState.subscribe(() => scheduleRefresh(0));
  onServerEvent((event) => scheduleRefresh(event === 'everything' ? 0 : pauseMs));
}

function loadCopy(): void {
  // A start without a network asks twice at once, and the first view would wait for both.
  if (!mayHaveCopy() || isLoading) return;
  isLoading = true;
  loading = offlineCopy
    .load()
    .then(
      () => copyState.set(offlineCopy.state),
      () => undefined,
    )
    .finally(() => (isLoading = false));
}

/** Resolves once the stored copy is known. */
export function copyLoaded(): Promise<void> {
  return loading;
}

export async function answerFromCopy(path: string, body?: object): Promise<CopyAnswer> {
  await loading;
  return answers
    .answer(path, body)
    .catch(() => ({ missing: 'The browser can’t read what it has stored.' }));
}

export async function keepSavedCard(card: Card): Promise<void> {
  await loading;
  await offlineCopy.keep(card).catch(noteIfFull);
}

export async function deleteOfflineCopy(): Promise<void> {
  await offlineCopy.delete();
  copyState.set(null);
}

function scheduleRefresh(afterMs: number): void {
  if (performance.now() + afterMs >= dueMs) return;
  dueMs = performance.now() + afterMs;
  clearTimeout(timer);
  timer = setTimeout(() => void refreshAlone(), afterMs);
}

async function refreshAlone(): Promise<void> {
  if (installState.get() !== 'installed') return void (dueMs = Infinity);
  // One tab at a time, so that no two fetch the same files.
  await navigator.locks.request(`wn-copy ${BOARD_PATH}`, async () => {
    dueMs = Infinity;
    const isWanted = installState.get() === 'installed' && !document.hidden;
    if (isWanted && connectionStateStore.get() === 'connected') await refresh();
  });
  scheduleRefresh(IDLE_MS);
}

async function refresh(): Promise<void> {
  const startMs = Date.now();
  try {
    const outcome = await offlineCopy.refresh(fetchApi, startMs);
    if (outcome === 'purged') {
      isPurged = true;
      return scheduleRefresh(0);
    }
    if (outcome !== 'current') return;
    pauseMs = Math.min(Math.max(AFTER_EVENT_MS, 3 * (Date.now() - startMs)), 5_000);
    await prunePictures((id) => {
      const file = offlineCopy.summaryOf(id);
      return file !== undefined && file.leftOut !== 'private';
    });
    isStorageFullStore.set(false);
    if (isPurged) purgesSeen.set(purgesSeen.get() + 1);
    isPurged = false;
  } catch (error) {
    noteIfFull(error);
  } finally {
    copyState.set(offlineCopy.state);
  }
}

let hasAskedToPersist = false;

/** Firefox asks the user, so this waits until there is something to lose. */
export function protectFromEviction(): void {
  if (hasAskedToPersist || !mayHaveCopy()) return;
  hasAskedToPersist = true;
  navigator.storage.persist().catch(() => undefined);
}
