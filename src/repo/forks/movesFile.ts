/**
 * Tells the tree state about moved commits, which it names by position and by id.
 *
 *   tree/moves        JSON [{log, seq, into}…]     the moves that the tree state doesn't know yet
 *   tree/moved-ids    JSON [id…]                   the former ids of all moved commits
 */
import { utf8 } from '../../core/bytes.js';
import { readJsonList } from '../../core/encoding/jsonList.js';
import type { CommitId } from '../../core/model/ids.js';
import type { Path, Storage } from '../../core/ports.js';
import type { History } from '../history/history.js';
import type { LogMove } from './repeat.js';

const MOVES = 'tree/moves';
const FORMER_IDS = 'tree/moved-ids';

export type NotedMove = Pick<LogMove, 'log' | 'seq' | 'into'>;

/** Call it before the originals leave their logs. */
export async function noteMoves(
  storage: Storage,
  moves: readonly NotedMove[],
  formerIds: readonly CommitId[],
): Promise<void> {
  const add = (path: Path, items: readonly unknown[]): Promise<void> =>
    storage.replace(path, utf8(JSON.stringify([...readJsonList(storage, path), ...items])));
  await add(FORMER_IDS, formerIds);
  await add(
    MOVES,
    moves.map(({ log, seq, into }) => ({ log, seq, into })),
  );
}

export function notedMoves(storage: Storage): readonly NotedMove[] {
  return readJsonList(storage, MOVES);
}

export function forgetNotedMoves(storage: Storage): Promise<void> {
  return storage.remove(MOVES);
}

/** True if the history has the commit, under this id or, after a move, under another. */
export function holdsCommit(
  { history, ports }: { readonly history: History; readonly ports: { readonly storage: Storage } },
  id: CommitId,
): boolean {
  return history.find(id) !== null || readJsonList(ports.storage, FORMER_IDS).includes(id);
}
