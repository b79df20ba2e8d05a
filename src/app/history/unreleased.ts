/** Sums up the files in which a release differs from the workspace, or from another release. */
import { Counts } from '../../core/counts.js';
import { JOBS_FOLDER } from '../../core/model/jobFiles.js';
import { firstFew } from '../../core/text/firstFew.js';
import { LOCK_FILE, recordOfMove } from '../../tree/follow/moveRecord.js';
import { changedPaths, changesFile, type PathChange } from '../../tree/history/changedPaths.js';
import { matchesPathFilter, parentPath } from '../../tree/paths/names.js';
import { orNull } from '../../core/errors.js';
import { currentStateOf } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagPlace, movesOfTag, type TagState } from '../../repo/tags/api.js';
import { openState } from '../../tree/text/taggedFiles.js';
import { hasSaltMark } from '../../core/model/saltMarks.js';
import type { CommitRef } from '../../repo/history/api.js';

const PATHS_NAMED_MAX = 20;
const FOLDERS_NAMED_MAX = 10;

export interface FileDifferences {
  readonly changed: readonly string[];
  readonly deleted: readonly string[];
  /** The top folder is ''. */
  readonly added: readonly { readonly folder: string; readonly files: number }[];
}

/** The first release makes this file itself. It is no reason for a warning, nor for parts. */
export function isNewLockFile({ path, before }: PathChange): boolean {
  return path === LOCK_FILE && before === null;
}

/** Null if no file differs outside of `jobs/`. */
export function sumUp(changes: readonly PathChange[]): FileDifferences | null {
  const files = changes.filter(
    (change) =>
      changesFile(change) &&
      !isNewLockFile(change) &&
      !matchesPathFilter(change.path, [JOBS_FOLDER]),
  );
  if (files.length === 0) return null;
  const pathsOf = (test: (change: PathChange) => boolean): readonly string[] =>
    files.filter(test).map(({ path }) => path);
  const folders = pathsOf(({ before }) => before === null).map(parentPath);
  const counts = new Counts().addAll(folders);
  return {
    changed: pathsOf(({ before, after }) => before !== null && after !== null),
    deleted: pathsOf(({ after }) => after === null),
    added: [...new Set(folders)].sort().map((folder) => ({ folder, files: counts.of(folder) })),
  };
}

/** Like `sumUp`, for what a release lacks. Nobody has deleted the files that `--keep-assets` has only kept. */
export function sumUpUnreleased(
  { view, fold, history }: Replica,
  changes: readonly PathChange[],
): FileDifferences | null {
  const isAfterTag = (ref: CommitRef): boolean =>
    hasSaltMark(fold.groups.of(history.commit(ref)), 'afterTag');
  const isKept = ({ before, after }: PathChange): boolean =>
    after === null && before !== null && view.record(before.node).deletes.some(isAfterTag);
  return sumUp(changes.filter((change) => !isKept(change)));
}

/** Such as `changed auth.conf; deleted old.conf; new files: 2 in notes`. */
export function differencesText({ changed, deleted, added }: FileDifferences): string {
  const counts = added.map(({ folder, files }) => `${files} in ${folder || 'the top folder'}`);
  return [
    changed.length === 0 ? [] : `changed ${firstFew(changed, PATHS_NAMED_MAX)}`,
    deleted.length === 0 ? [] : `deleted ${firstFew(deleted, PATHS_NAMED_MAX)}`,
    counts.length === 0 ? [] : `new files: ${firstFew(counts, FOLDERS_NAMED_MAX)}`,
  ]
    .flat()
    .join('; ');
}

/** The committed changes that a tag lacks. Null if there are none, or `wn deploy` hasn't made its state. */
export function unreleasedAt(replica: Replica, name: string): FileDifferences | null {
  const released = releasedState(replica, name);
  return (
    released &&
    orNull(() =>
      sumUpUnreleased(replica, changedPaths(openState(replica, released), currentStateOf(replica))),
    )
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
  return `warning: this move ships what no release has brought to ${name}: ${differencesText(shipped)}`;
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
