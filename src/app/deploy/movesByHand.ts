/** What `wn tag` says about a tag that `wn deploy` has moved. */
import { orNull } from '../../core/errors.js';
import { currentStateOf } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagPlace, movesOfTag, type TagState } from '../../repo/tags/api.js';
import { recordOfMove } from '../../tree/follow/moveRecord.js';
import { changedPaths } from '../../tree/history/changedPaths.js';
import { openState } from './mix.js';
import { differencesText, sumUp, type FileDifferences } from './unreleased.js';

/** The committed changes that a tag lacks. Null if there are none, or `wn deploy` hasn't made its state. */
export function unreleasedAt(replica: Replica, name: string): FileDifferences | null {
  const released = releasedState(replica, name);
  return (
    released &&
    orNull(() => sumUp(changedPaths(openState(replica, released), currentStateOf(replica))))
  );
}

/** Call it before the move. Null also for a move back to an earlier state of that tag. */
export function shippedByMove(
  replica: Replica,
  name: string,
  state: TagState | null,
): FileDifferences | null {
  const released = releasedState(replica, name);
  if (released === null || state === null || hasEverNamed(replica, name, state)) return null;
  return orNull(() => sumUp(changedPaths(openState(replica, released), openState(replica, state))));
}

export function shippedText(name: string, shipped: FileDifferences): string {
  return `warning: this move ships what wn deploy hasn’t released to ${name}: ${differencesText(shipped)}`;
}

export function hasEverNamed(replica: Replica, name: string, { id }: TagState): boolean {
  for (const { state } of movesOfTag(replica, name)) if (state?.id === id) return true;
  return false;
}

function releasedState(replica: Replica, name: string): TagState | null {
  const [move] = movesOfTag(replica, name);
  const step = recordOfMove(replica, move)?.step;
  return isTagPlace(move) && step !== undefined && step !== 'finish' ? move.state : null;
}
