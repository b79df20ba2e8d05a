/**
 * Runs the action of a button: posts a request, then shows its effect, or why the server refused
 * it.
 */
import type { BoardEvent, UndoResult } from '../../api.js';
import { fetchApi } from './connection.js';
import { notify, notifyError } from './notices.js';
import { reloadAffectedQueries } from './query.js';

/**
 * Posts `body`, then reloads the data that `changes` names. On failure, shows the error and returns
 * null.
 */
export async function postAndRefresh<T>(
  path: string,
  body: object,
  changes: BoardEvent,
): Promise<T | null> {
  try {
    const answer = await fetchApi<T>(path, body);
    await reloadAffectedQueries(changes);
    return answer;
  } catch (error) {
    notifyError(error);
    return null;
  }
}

export async function requestUndo(card: string, commit: string): Promise<void> {
  const undone = await postAndRefresh<UndoResult>(
    `cards/${card}/undo`,
    { commit },
    { cards: [card] },
  );
  const kept = undone?.notUndone ?? [];
  if (kept.length > 0) {
    notify({ text: `Not undone, because it was changed since: ${kept.join(', ')}.` });
  }
}
