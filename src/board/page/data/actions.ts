/**
 * Runs the action of a button: posts a request, then shows its effect, or why the server refused
 * it.
 */
import type {
  BoardEvent,
  CardSummary,
  DeleteCardResult,
  UndoChangeResult,
  WithWarnings,
} from '../../api.js';
import { connectionStateStore, fetchApi } from './connection.js';
import { navigateTo, pageState } from './address.js';
import { pluralWithCount } from './format.js';
import { askFirst } from './questions.js';
import { notify, notifyError, notifyWarnings } from './notices.js';
import { reloadAffectedQueries } from './query.js';

/** While the page is offline, tells the user that the action can't wait, and returns true. */
export function refuseOffline(need: string): boolean {
  if (connectionStateStore.get() !== 'offline') return false;
  notify({ text: `${need}, and you are offline. Nothing was changed.` });
  return true;
}

/** While the server is slow, a button stays on the screen, and people press it again. */
const runningRequests = new Set<string>();

/**
 * Posts `body`, then reloads the data that `changes` names. On failure, shows the error and returns
 * null. Also returns null, and does nothing, while the same request is running.
 */
export async function postAndRefresh<T>(
  path: string,
  body: object,
  changes: BoardEvent | 'everything',
): Promise<T | null> {
  const request = JSON.stringify([path, body]);
  if (runningRequests.has(request) || refuseOffline('That needs a connection')) return null;
  runningRequests.add(request);
  try {
    const answer = await fetchApi<T>(path, body);
    await reloadAffectedQueries(changes);
    return answer;
  } catch (error) {
    notifyError(error);
    return null;
  } finally {
    runningRequests.delete(request);
  }
}

/** Like `postAndRefresh`, for claims, jobs and devices. Shows `result` if it worked. */
export async function postAndReport(path: string, body: object, result: string): Promise<void> {
  const answer = await postAndRefresh<WithWarnings>(path, body, 'everything');
  if (answer === null) return;
  notify({ text: result });
  notifyWarnings(answer);
}

/** Shows the result of an action, with a button that undoes its commit. */
export function notifyUndoable(text: string, commit: string | null, label = 'Undo'): void {
  const run = (): void => void undoChange(commit ?? '', label === 'Undo' ? 'Redo' : 'Undo');
  notify({ text, ...(commit !== null && { action: { label, run } }) });
}

/** Asks first if the change affects several files. `back` names the button that reverses the undo. */
export async function undoChange(commit: string, back = 'Redo', files = 1): Promise<void> {
  const undone = await postAndRefresh<UndoChangeResult>(
    `changes/${commit}/undo`,
    { files },
    'everything',
  );
  if (undone === null) return;
  const { filesToConfirm, notUndone, renamed } = undone;
  if (filesToConfirm !== undefined) {
    const count = pluralWithCount(filesToConfirm, 'file');
    const isConfirmed = await askFirst({
      title: `Undo this change in ${count}?`,
      paragraphs: [
        'Files that it created will be deleted, on all devices. What others have changed since stays.',
      ],
      action: `Undo in ${count}`,
    });
    return isConfirmed ? undoChange(commit, back, filesToConfirm) : undefined;
  }
  const moved = renamed ? ` Its name is taken, so it is back as ${renamed.join(', ')}.` : '';
  const result = (back === 'Redo' ? 'Undone.' : 'Redone.') + moved;
  const more = notUndone.length > 3 ? `, and ${notUndone.length - 3} more` : '';
  const outcome = undone.commit === null ? 'Nothing was undone.' : 'Some of it wasn’t undone.';
  const kept = `${outcome} ${notUndone.slice(0, 3).join('; ')}${more}.`;
  const text =
    notUndone.length > 0
      ? kept
      : undone.commit === null
        ? 'There was nothing left to undo.'
        : result;
  notifyUndoable(text, undone.commit, back);
  notifyWarnings(undone);
}

export async function deleteFile(card: CardSummary, confirmed = false): Promise<void> {
  const { id, title } = card;
  const deleted = await postAndRefresh<DeleteCardResult>(
    `cards/${id}/delete`,
    { confirmed },
    { cards: [] },
  );
  if (deleted === null) return;
  if (deleted.needsConfirmation) {
    const isConfirmed = await askFirst({
      title: `Delete “${title}”?`,
      paragraphs: [
        'It has a strong field, so the consensus group deletes it. The board can’t undo that.',
      ],
      action: 'Delete',
    });
    return isConfirmed ? deleteFile(card, true) : undefined;
  }
  if (pageState.get().card === id) navigateTo({ card: '' });
  notifyUndoable(`“${title}” deleted.`, deleted.commit);
  notifyWarnings(deleted);
}
