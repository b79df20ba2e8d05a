/**
 * Queues the user's changes, and sends them in their order. The page shows them at once, and keeps
 * them while it is offline. Each edit names the version that its author saw, so the server can merge
 * it with the changes of others. Each has a key, so it counts once even if two tabs send it.
 */
import type { CardEdit, NewCard, SavedCard, UndoableResult } from '../../api.js';
import { NEW_CARD_PREFIX } from '../../common/editVersion.js';
import { notifyUndoable, refuseOffline } from './actions.js';
import { navigateTo, pageState } from './address.js';
import { connectionStateStore, fetchApi, ServerResponseError } from './connection.js';
import { moveDrafts } from './drafts.js';
import { fieldLabel, pluralWithCount } from './format.js';
import { failureText, notify, notifyWarnings } from './notices.js';
import { keepSavedCard, offlineCopy, protectFromEviction } from './offlineCopy.js';
import * as pending from './pending.js';
import type { CardMove, PendingEdit, PendingFile } from './pending.js';
import { reloadAffectedQueries } from './query.js';
import {
  confirmedEdits,
  pendingEdits,
  storedEdits,
  unsentEdits,
  upgradeStoredEdits,
} from './queue.js';
import { endRefusalsBy, setAside } from './refusals.js';
import { currentWorkspace, fetchWorkspace } from './signedIn.js';
import { loadTypedValues, storeTyped } from './typedStorage.js';

/** These say nothing about the change itself, and would refuse the whole queue. */
const PASSING_ERRORS = ['busy', 'interrupted', 'disk_full'];
const BUSY_RETRY_MS = 3_000;
/** The result of an older change would no longer tell the user what it refers to. */
const RECENT_MS = 5_000;

type Described = Pick<PendingEdit, 'title' | 'from' | 'tick' | 'result' | 'reverse'>;

/** Null until the stored changes are loaded, which go first. */
let sending: 'idle' | 'busy' | null = null;
/** Counts across breaks of the connection, until the queue is empty. */
let waitedAndSent = 0;
/** The keys of the files whose upload has broken off. */
const brokenUploads = new Set<string>();

export async function startSendingEdits(): Promise<void> {
  await loadTypedValues();
  upgradeStoredEdits();
  sending = 'idle';
  connectionStateStore.subscribe(() => void sendPendingEdits());
  await sendPendingEdits();
}

/** Returns false if the edit needs the consensus group, and the page is offline. */
export function queueCardEdit({
  card,
  edit,
  ...described
}: Described & { readonly card: string; readonly edit: CardEdit | CardMove }): boolean {
  const strong = offlineCopy
    .summaryOf(card)
    ?.strongFields?.find((name) => 'set' in edit && name in edit.set);
  if (
    strong !== undefined &&
    refuseOffline(`${fieldLabel(strong)} is a strong field, which needs the group`)
  )
    return false;
  const earlier = pendingEdits.get().filter((other) => other.card === card);
  const queued = 'seen' in edit ? pending.moveAsEdit(edit, earlier) : edit;
  enqueue({ ...described, key: nextKey(), card, edit: queued });
  return true;
}

/** Returns the id that the card has until the server has made it. */
export function queueNewCard(create: NewCard): string {
  const key = nextKey();
  const card = NEW_CARD_PREFIX + key;
  enqueue({ key, card, title: create.title, edit: { create } });
  return card;
}

export function queueFile({
  name,
  blob,
  ...described
}: Described & PendingFile & { readonly card: string }): void {
  enqueue({ ...described, key: nextKey(), edit: { name, blob } });
}

/** Sends a refused change again, as the device that is signed in now. */
export function retryEdit({ refusal: _refusal, device: _device, ...edit }: PendingEdit): void {
  enqueue(edit);
}

function nextKey(): string {
  const random = crypto.getRandomValues(new Uint8Array(16));
  return pending.newEditKey(storedEdits().at(-1)?.key, Date.now(), random);
}

function enqueue(edit: PendingEdit): void {
  const device = currentWorkspace.get()?.you.device;
  void storeTyped(edit.key, { ...edit, ...(device !== undefined && { device }) });
  if (connectionStateStore.get() === 'offline') protectFromEviction();
  void sendPendingEdits();
}

async function sendPendingEdits(): Promise<void> {
  if (sending !== 'idle' || connectionStateStore.get() !== 'connected') return;
  sending = 'busy';
  try {
    for (let next; (next = pending.nextToSend(unsentEdits(), brokenUploads));) {
      const isRecent = Date.now() - pending.timeOfKey(next.key) < RECENT_MS;
      const saved = await send(next);
      if (saved === null) continue;
      await confirm(next, saved);
      const isAlone = waitedAndSent === 0 && unsentEdits().length === 0;
      if (isRecent || isAlone) showResult(next, saved);
      else waitedAndSent += 1;
      notifyWarnings(saved);
      if (saved.wasDeleted) {
        const text = `Somebody had deleted “${next.title}”. Your change has brought it back, as ${saved.path}.`;
        notify({ text, isError: true });
      }
    }
    if (waitedAndSent > 0) notify({ text: `${pluralWithCount(waitedAndSent, 'change')} sent.` });
    waitedAndSent = 0;
  } catch {
    // The server is busy, or the page is offline or signed out.
    setTimeout(() => void sendPendingEdits(), BUSY_RETRY_MS);
  } finally {
    sending = 'idle';
  }
}

/** Null if the change was refused. Throws if it should be sent again later. */
async function send(edit: PendingEdit): Promise<SavedCard | null> {
  const [path, body] = pending.requestFor(edit);
  const why = await whyNotSendable(edit, body);
  if (why !== null) return setAside(edit, why, false);
  try {
    if (!(body instanceof Blob)) return await fetchApi<SavedCard>(path, body);
    // Asks first, because a browser may miss a refusal that comes while it still sends the file.
    const { commit } = await fetchApi<UndoableResult>(path);
    // If the upload succeeds or is refused, the file leaves the queue anyway.
    brokenUploads.add(edit.key);
    return await fetchApi<SavedCard>(path, commit === null ? body : new Blob());
  } catch (error) {
    if (!(error instanceof ServerResponseError)) throw error;
    const { status, code, message } = error;
    if (status === 401) throw error;
    if (PASSING_ERRORS.includes(code)) {
      notify({ text: `Your changes wait, because the server can’t save now: ${message}.` });
      throw error;
    }
    return setAside(edit, failureText(error), code !== 'not_found');
  }
}

/** A request that breaks off would look like a bad connection, and block the queue for ever. */
async function whyNotSendable({ device }: PendingEdit, body: object): Promise<string | null> {
  const { you, requestBytesMax } = await fetchWorkspace();
  if (device !== undefined && device !== you.device)
    return 'It was made before this browser signed in as another device.';
  if (!(body instanceof Blob)) {
    const isTooLarge = new Blob([JSON.stringify(body)]).size > requestBytesMax;
    return isTooLarge ? 'That is more text than the board can save.' : null;
  }
  return body
    .slice(0, 1)
    .arrayBuffer()
    .then(
      () => null,
      () => 'The browser can no longer read this file. Add it again.',
    );
}

async function confirm(sent: PendingEdit, saved: SavedCard): Promise<void> {
  const { commit: _commit, wasDeleted: _wasDeleted, warnings: _warnings, ...card } = saved;
  await keepSavedCard(card);
  const confirmed = { ...sent, card: card.id };
  confirmedEdits.set([...confirmedEdits.get(), confirmed]);
  if ('create' in sent.edit) await adoptId(sent.card, card.id);
  endRefusalsBy(sent);
  await storeTyped(sent.key, null);
  void reloadAffectedQueries({ cards: [card.id] }).finally(() =>
    confirmedEdits.set(confirmedEdits.get().filter((other) => other !== confirmed)),
  );
}

/** Gives the later edits, the drafts and the address the id that the server has chosen. */
async function adoptId(temporary: string, id: string): Promise<void> {
  const later = storedEdits().filter(({ card, edit }) => card === temporary && !('create' in edit));
  const storing = later.map((edit) => storeTyped(edit.key, { ...edit, card: id }));
  moveDrafts(temporary, id);
  if (pageState.get().card === temporary) navigateTo({ card: id }, { replace: true });
  await Promise.all(storing);
}

function showResult(
  { title, edit, result = 'Saved.', reverse }: PendingEdit,
  { id, path, commit }: SavedCard,
): void {
  if ('create' in edit)
    return notifyUndoable(edit.create.isNote ? `${path} created.` : 'Card added.', commit);
  if (commit !== null || reverse === undefined) return notifyUndoable(result, commit);
  const run = (): void => void queueCardEdit({ card: id, title, edit: reverse, result: 'Undone.' });
  notify({ text: result, action: { label: 'Undo', run } });
}
