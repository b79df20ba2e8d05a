/** How a scan lists a path that a commit can't take, and which new names those are. */
import type { Advice } from '../../core/errors.js';
import { TO_LEAVE_OUT } from '../../core/innerRepository.js';
import { TREE_DEPTH_MAX, WORKNODES_MAX } from '../../core/limits.js';
import { matchesPathFilter, nameCollisionKey, skippedPath, whyUnsafeName } from '../paths/names.js';
import type { Walk } from './scan.js';

/** Whether something new may have this name in this place. */
export function acceptable(
  walk: Walk,
  path: string,
  name: string,
  depth: number,
  taken: Map<string, string>,
): boolean {
  const why = whyUnsafeName(name);
  if (why !== null) {
    // A name that isn't UTF-8 is listed with its bytes spelled out, and nothing is at that path.
    const decoded = walk.dir.stat(path) !== null;
    return refuse(
      walk,
      path,
      decoded
        ? { message: `the name ${why}`, repair: `rename it; ${TO_LEAVE_OUT}` }
        : { message: 'has a name that is not valid UTF-8', repair: 'rename it' },
    );
  }
  if (depth >= TREE_DEPTH_MAX) return refuse(walk, path, `deeper than ${TREE_DEPTH_MAX} folders`);
  if (walk.state.entries.size + walk.added.length >= WORKNODES_MAX) {
    return refuse(walk, path, `over ${WORKNODES_MAX} worknodes`);
  }
  const folded = nameCollisionKey(name, { caseInsensitive: true, normalises: true });
  const other = taken.get(folded);
  taken.set(folded, name);
  if (other !== undefined && walk.dir.traits.caseInsensitive) {
    return refuse(walk, path, `can’t be told from ${other} on other systems`);
  }
  return true;
}

export function refuse(walk: Walk, path: string, why: Advice | string): false {
  if (matchesPathFilter(path, walk.options.under)) walk.refused.push(skippedPath(path, why));
  return false;
}

/** For something that never syncs, and that may well be meant to stay where it is. */
export function refuseLasting(walk: Walk, path: string, message: string): void {
  if (matchesPathFilter(path, walk.options.under))
    walk.refused.push({ ...skippedPath(path, { message, repair: TO_LEAVE_OUT }), lasting: true });
}
