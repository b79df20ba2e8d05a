/** Makes the state of a release: an earlier state, with some paths from another one. */
import { WnError } from '../../core/errors.js';
import { firstFew } from '../../core/text/firstFew.js';
import { keyOfPath, type StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  partKeysOf,
  withPathsOf,
  type StoredMoment,
  type TagState,
  TAG_STATE_CODEC,
} from '../../repo/tags/api.js';
import { changedPaths, type PathChange } from '../../tree/history/changedPaths.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { hashOfFiles, openState, openTag } from '../../tree/text/taggedFiles.js';
import { isNewLockFile } from '../history/unreleased.js';
import { keysOfRelease, type ReleasedPaths } from '../../tree/follow/moveRecord.js';
import { RecentCache } from '../../core/collections.js';
import { hashHex } from '../../core/model/crypto.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { showId } from '../../core/model/ids.js';
import { shortStateId } from '../../core/text/tagName.js';
import { isAtOrIn } from '../../core/text/nameKey.js';

/** The paths that come from another state, by their keys. The longest key at or above a path decides. */
export interface ReleaseScope {
  readonly keys: readonly string[];
  /** The paths below those that stay. One that is in both lists doesn't stay. */
  readonly keeps: readonly string[];
}

export function scopeOf(release: ReleasedPaths): ReleaseScope {
  const keys = keysOfRelease(release);
  return { keys, keeps: keys.includes('') ? [] : (release.keeps ?? []).map(keyOfPath) };
}

export function joinScopes(scopes: readonly ReleaseScope[]): ReleaseScope {
  return { keys: scopes.flatMap(({ keys }) => keys), keeps: scopes.flatMap(({ keeps }) => keeps) };
}

export function isInScope(key: string, { keys, keeps }: ReleaseScope): boolean {
  const depthIn = (tops: readonly string[]): number =>
    tops.reduce((most, top) => (isAtOrIn(key, top) ? Math.max(most, top.length) : most), -1);
  return depthIn(keys) >= Math.max(0, depthIn(keeps));
}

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

/** The states whose ids a copy has computed. One release asks for each several times. */
const checkedStates = new WeakMap<Replica, RecentCache<string, true>>();

function noteChecked(replica: Replica, state: TagState, check?: () => void): void {
  const known = checkedStates.getOrInsertComputed(replica, () => new RecentCache(16));
  const key = hashHex('wn/file/1', encodeCanonical(TAG_STATE_CODEC.encode(state)));
  if (known.get(key) === undefined) check?.();
  known.set(key, true);
}

/** Computes the files as a server will. */
export function withId(replica: Replica, stored: StoredMoment): TagState {
  const state = { ...stored, id: hashOfFiles(openState(replica, stored)) };
  noteChecked(replica, state);
  return state;
}

/**
 * A job without a copy checks a state's id, and signs its moments unseen. Servers refuse moments with other
 * files. So must each release that builds on them, or it would sign those files. Throws `invalid`.
 */
export function requireSignedFiles(replica: Replica, state: StoredMoment | TagState): void {
  if ('id' in state)
    noteChecked(replica, state, () =>
      openTag(replica, { name: shortStateId(showId(state.id)), state }),
    );
}

/** `base`, with the paths of `scope` as `source` has them. Throws `conflict` for a move into those. */
export function mixStates(
  replica: Replica,
  base: StoredMoment,
  source: StoredMoment,
  scope: ReleaseScope,
): MixedState {
  const { keys, keeps } = scope;
  requireSignedFiles(replica, source);
  const from = openState(replica, base);
  const changes = changedPaths(from, openState(replica, source));
  if (keys.includes('') && keeps.length === 0)
    return { stored: source, taken: changes, leftOut: [] };
  requireSignedFiles(replica, base);
  const cuts = [...new Set([...partKeysOf(base), ...partKeysOf(source), ...keys, ...keeps])].sort();
  const [taken, leftOut] = [[] as PathChange[], [] as PathChange[]];
  const differing = new Set<string>();
  for (const change of changes) {
    const key = keyOfPath(change.path);
    const isNewFolder = change.after?.type === 'folder' && change.before?.type !== 'folder';
    if (isInScope(key, scope) || (isNewFolder && keys.some((each) => isAtOrIn(each, key)))) {
      refuseMoveInto(from, change, scope);
      taken.push(change);
    } else if (!isNewLockFile(change)) {
      leftOut.push(change);
      differing.add(cuts.findLast((cut) => matchesPathFilter(key, [cut]))!);
    }
  }
  // A piece that is equal in both comes from `source`, too, so that old parts merge and go.
  const isTaken = (cut: string): boolean => !differing.has(cut);
  const stored = withPathsOf(base, source, cuts, isTaken, replica.purges.all.length);
  return { stored, taken, leftOut };
}

/** One worknode would be at two paths, which no folder on disk can show. */
function refuseMoveInto(
  from: StateAtMoment,
  { path, after }: PathChange,
  scope: ReleaseScope,
): void {
  for (const node of after?.united ?? []) {
    const old = from.view.pathOf(node);
    if (old === null || isInScope(keyOfPath(old), scope)) continue;
    throw new UnnamedPathsError(
      `somebody has moved ${old} to ${path}`,
      [old],
      'to release that move',
    );
  }
}
