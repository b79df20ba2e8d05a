/**
 * Lets a path that never syncs, such as a plugin with a `.git` of its own, fail only one command.
 * Otherwise `wn commit && wn sync` would never get to its sync.
 */
import type { Replica } from '../../repo/replica.js';
import { matchesPathFilter, type SkippedPath } from '../../tree/paths/names.js';
import { pathOfItem, readUntold, storeUntold } from '../workspace/untoldFile.js';

/**
 * Marks the lasting paths that an earlier result has listed, and remembers the others. Call it once,
 * for the result of a commit that the user has started: a commit that throws, or that nobody watches,
 * must not use up the failure. `under` has the paths that the command was given.
 */
export async function withReportedLastingPaths(
  replica: Replica,
  refused: readonly SkippedPath[],
  under?: readonly string[],
): Promise<readonly SkippedPath[]> {
  // Other devices still have what is committed at such a path, so its edits must not go unnoticed.
  const lasting = new Set(
    refused.flatMap((each) => (each.lasting && !replica.view.entry(each.path) ? each.path : [])),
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
