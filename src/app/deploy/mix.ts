/** Makes the state of a release: an earlier state, with some paths from another one. */
import { WnError } from '../../core/errors.js';
import { firstFew } from '../../core/text/firstFew.js';
import { keyOfPath, type StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { partKeysOf, withPathsOf, type StoredMoment, type TagState } from '../../repo/tags/api.js';
import { changedPaths, type PathChange } from '../../tree/history/changedPaths.js';
import { matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import { hashOfFiles, openState } from '../../tree/text/taggedFiles.js';
import { isNewLockFile } from '../history/unreleased.js';

export interface MixedState {
  readonly stored: StoredMoment;
  /** The differences between the two states that the release has, and the others. */
  readonly taken: readonly PathChange[];
  readonly leftOut: readonly PathChange[];
}

/** A release that needs more paths after `--with`. */
export class UnnamedPathsError extends WnError {
  constructor(
    message: string,
    readonly paths: readonly string[],
    readonly advice: string,
  ) {
    const hint = `${advice}, make a new build that names ${firstFew(paths)} after --with`;
    super('conflict', message, { safe: 'nothing was changed', hint });
  }
}

/** Computes the files as a server will. */
export function withId(replica: Replica, stored: StoredMoment): TagState {
  return { ...stored, id: hashOfFiles(openState(replica, stored)) };
}

/** `base`, with the paths of `keys` as `source` has them. Throws `conflict` for a move into those. */
export function mixStates(
  replica: Replica,
  base: StoredMoment,
  source: StoredMoment,
  keys: readonly string[],
): MixedState {
  const from = openState(replica, base);
  const changes = changedPaths(from, openState(replica, source));
  if (keys.includes('')) return { stored: source, taken: changes, leftOut: [] };
  const cuts = [...new Set([...partKeysOf(base), ...partKeysOf(source), ...keys])].sort();
  const [taken, leftOut] = [[] as PathChange[], [] as PathChange[]];
  const differing = new Set<string>();
  for (const change of changes) {
    const key = keyOfPath(change.path);
    const isNewFolder = change.after?.type === 'folder' && change.before?.type !== 'folder';
    if (matchesPathFilter(key, keys) || (isNewFolder && overlapsPathFilter(key, keys))) {
      refuseMoveInto(from, change, keys);
      taken.push(change);
    } else if (!isNewLockFile(change)) {
      leftOut.push(change);
      differing.add(cuts.findLast((cut) => matchesPathFilter(key, [cut]))!);
    }
  }
  // A piece that is equal in both comes from `source`, too, so that old parts merge and go.
  const isTaken = (cut: string): boolean => !differing.has(cut);
  const stored = withPathsOf(base, source, keys, isTaken, replica.purges.all.length);
  return { stored, taken, leftOut };
}

/** One worknode would be at two paths, which no folder on disk can show. */
function refuseMoveInto(
  from: StateAtMoment,
  { path, after }: PathChange,
  keys: readonly string[],
): void {
  for (const node of after?.united ?? []) {
    const old = from.view.pathOf(node);
    if (old === null || matchesPathFilter(keyOfPath(old), keys)) continue;
    throw new UnnamedPathsError(
      `somebody has moved ${old} to ${path}`,
      [old],
      'to release that move',
    );
  }
}
