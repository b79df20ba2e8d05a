/**
 * Keeps automatic commits from sending a part of a strong commit that has lost a race. Its ordinary
 * files belong with the disputed ones, as a proxy's port belongs with the setting of its server.
 */
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isAtOrBelow, skippedPath, type SkippedPath } from '../paths/names.js';
import { openLostCommits } from './rememberedCommits.js';
import { nodesWithRaceNotes } from '../race/raceNotes.js';
import { deletedEntries, withoutDeletes } from '../scan/leftOut.js';
import { unchangedItem, type Findings } from '../scan/moves.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TrackedFolder } from '../write/plan.js';
import { decidedFileAt } from './leftToGroup.js';

export const PART_OF_LOST_COMMIT = 'is part of a strong commit that has lost a race';

/** Returns a test for a changed path. A disputed file fails it, because it has a reason of its own. */
export async function lostCommitPartTest(
  places: TrackedFolder,
): Promise<((path: string) => boolean) | null> {
  const { replica, state } = places;
  const open = openLostCommits(places);
  if (open.length === 0) return null;
  const raced = await nodesWithRaceNotes(replica.ports.storage);
  const pathsOf = (files: (typeof open)[number]['under']): readonly string[] =>
    files.map(({ node, path }) => (node && state.pathOf(node)) ?? path);
  const changed = new Set(open.flatMap(({ files = [] }) => pathsOf(files)));
  const tops = new Set(open.flatMap(({ files, under }) => (files ? [] : pathsOf(under))));
  return (path) => {
    if (!changed.has(path) && !isAtOrBelow(path, tops)) return false;
    const entry = state.entries.get(path);
    if (entry === undefined) return decidedFileAt(replica, { path, type: 'file' }) === null;
    return entry.type !== 'folder' && !raced.has(entry.node);
  };
}

export function asPartOfLostCommit(path: string): SkippedPath {
  const repair = say`to see what is left to do: ${wn('status')}`;
  return skippedPath(path, { message: PART_OF_LOST_COMMIT, repair });
}

/** New folders and moves are still taken, since a strong commit needs them to come first. */
export async function withoutLostCommitParts(
  places: TrackedFolder,
  findings: Findings,
): Promise<Findings> {
  const isPart = await lostCommitPartTest(places);
  if (isPart === null) return findings;
  const gone = deletedEntries(findings);
  const staying = gone.filter(({ path }) => isPart(path));
  const { found, moves } = withoutDeletes(findings, gone, staying);
  const leftOut = staying.map(({ path }) => path);
  const isTaken = ({ path, type }: Pick<ScannedItem, 'path' | 'type'>): boolean => {
    if (type === 'folder' || !isPart(path)) return true;
    leftOut.push(path);
    return false;
  };
  const added = found.added.flatMap((item) => {
    const from = moves.moved.get(item.path);
    if (from === undefined) return isTaken(item) ? item : [];
    return from.hash === item.hash || isTaken(from) ? item : unchangedItem(from, item.path);
  });
  const modified = found.modified.filter(isTaken);
  const refused = [...found.refused, ...leftOut.map(asPartOfLostCommit)];
  return { found: { ...found, added, modified, refused }, moves };
}
