/** How a scan lists a path that a commit can't take, and which new names those are. */
import type { Advice } from '../../core/errors.js';
import { TO_LEAVE_OUT } from '../../core/innerRepository.js';
import { TREE_DEPTH_MAX, WORKNODES_MAX } from '../../core/limits.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import {
  linkDestination,
  matchesPathFilter,
  nameCollisionKey,
  whyOutsideLink,
  whyUnsafeName,
} from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { Walk } from './scan.js';
import { heldPath, type HoldReason } from '../paths/holds.js';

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
      'bad_name',
      path,
      decoded
        ? { message: `the name ${why}`, repair: `rename it; ${TO_LEAVE_OUT}` }
        : { message: 'has a name that is not valid UTF-8', repair: 'rename it' },
    );
  }
  if (depth >= TREE_DEPTH_MAX)
    return refuse(walk, 'past_limit', path, `deeper than ${TREE_DEPTH_MAX} folders`);
  if (walk.state.entries.size + walk.added.length >= WORKNODES_MAX) {
    return refuse(walk, 'past_limit', path, `over ${WORKNODES_MAX} worknodes`);
  }
  const folded = nameCollisionKey(name, { caseInsensitive: true, normalises: true });
  const other = taken.get(folded);
  taken.set(folded, name);
  if (other !== undefined && walk.dir.traits.caseInsensitive) {
    return refuse(walk, 'bad_name', path, `can’t be told from ${other} on other systems`);
  }
  return true;
}

export function refuse(walk: Walk, reason: HoldReason, path: string, why: Advice | string): false {
  if (matchesPathFilter(path, walk.options.under)) walk.refused.push(heldPath(reason, path, why));
  return false;
}

export const KEEP_OUTSIDE_LINKS = wn('config', ['links.outside', 'keep']);

export const MAKE_LINK_AGAIN = 'make the link again with each .. at the start of its target';

/** `entry` is what is committed at the link's path. */
export function refusesOutsideLink(
  walk: Walk,
  path: string,
  hash: string,
  entry: TreeEntry | undefined,
): boolean {
  const { dir } = walk;
  const known = entry?.type;
  if (known === 'symlink' && entry?.hash === hash) return false;
  const target = dir.readLink(path) ?? '';
  const why = whyOutsideLink(path, target);
  if (why === null) return false;
  const message = `is ${why}`;
  if (dir.keepsOutsideLinks?.() !== true) {
    const repair =
      linkDestination(path, target) === null
        ? say`to sync such links: ${KEEP_OUTSIDE_LINKS}`
        : MAKE_LINK_AGAIN;
    refuse(walk, 'outside_link', path, { message, repair: say`${repair}; ${TO_LEAVE_OUT}` });
    return true;
  }
  if (entry === undefined || known === 'symlink' || walk.options.isDeleted?.(entry)) return false;
  // Otherwise, moving a folder to another disk would delete it for everybody.
  refuse(walk, 'outside_link', path, {
    message: `${message}, in place of a committed ${entry.type}, which other devices keep`,
    repair: say`to delete that for everybody, so that the link syncs: ${wn('rm', [workspacePath(path)])}`,
  });
  return true;
}
