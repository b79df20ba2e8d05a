/**
 * Lets a path that never syncs, such as a plugin with a `.git` of its own, fail only one command.
 * Otherwise `wn commit && wn sync` would never get to its sync.
 */
import type { Replica } from '../../repo/replica.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { pathOfItem, readUntold, storeUntold } from '../workspace/untoldFile.js';
import { type HeldPath, HOLDS } from '../../tree/paths/holds.js';

/**
 * Marks the lasting paths that an earlier result has listed, and remembers the others. Call it once,
 * for the result of a commit that the user has started: a commit that throws, or that nobody watches,
 * must not use up the failure. `under` has the paths that the command was given.
 */
export async function withReportedLastingPaths(
  replica: Replica,
  refused: readonly HeldPath[],
  under?: readonly string[],
): Promise<readonly HeldPath[]> {
  // Other devices still have what is committed at such a path, so its edits must not go unnoticed.
  const lasting = new Set(
    refused.flatMap(({ path, reason, renamedTo }) =>
      HOLDS[reason].fails === 'first' && (renamedTo ?? !replica.view.entry(path)) ? path : [],
    ),
  );
  const told = new Set(readUntold(replica, 'lastingTold').map(pathOfItem));
  const news = [...lasting].filter((path) => !told.has(path));
  const ended = [...told].filter((path) => matchesPathFilter(path, under) && !lasting.has(path));
  await storeUntold(replica, 'lastingTold', news, [...news, ...ended]);
  const isGiven = (path: string): boolean =>
    under?.some((given) => matchesPathFilter(given, [path])) ?? false;
  return refused.map((each) =>
    lasting.has(each.path) && told.has(each.path) && !isGiven(each.path)
      ? { ...each, reported: true }
      : each,
  );
}
