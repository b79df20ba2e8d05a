/** The moves on disk that no commit has recorded yet. */
import { foldersAboveAny, matchesPathFilter } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import type { Findings } from './moves.js';
import type { UncommittedChange, WorkDirStatus } from './uncommitted.js';

export type UncommittedMove = Required<UncommittedChange>;

export function movesAmong(changes: readonly UncommittedChange[]): readonly UncommittedMove[] {
  return changes.filter((change): change is UncommittedMove => change.from !== undefined);
}

/** The changes at `under`. A scan of those paths alone would take a file that has moved there for new. */
export async function changesWithMoves(
  work: { status(under: readonly string[] | undefined, state: TreeState): Promise<WorkDirStatus> },
  under: readonly string[] | undefined,
  state: TreeState,
): Promise<readonly UncommittedChange[]> {
  const { changes } = await work.status(under, state);
  if (under === undefined || !changes.some(({ change }) => change === 'added')) return changes;
  const all = movesAmong((await work.status(undefined, state)).changes);
  const moves = all.filter(({ path }) => matchesPathFilter(path, under));
  const paths = new Set(moves.flatMap(({ from, path }) => [from, path]));
  return [...changes.filter(({ path }) => !paths.has(path)), ...moves];
}

/**
 * For a draft that records no moves. Leaves out the new folders that only moves fill, and the deletes
 * of the folders that moves empty, since those would take the files along.
 */
export function withoutFoldersOfMoves({ found, moves }: Findings): Findings {
  if (moves.moved.size === 0) return { found, moves };
  const targets = foldersAboveAny(moves.moved.keys());
  const isNew = (path: string): boolean => !moves.moved.has(path) && !targets.has(path);
  const needed = foldersAboveAny(found.added.map(({ path }) => path).filter(isNew));
  const added = found.added.filter(
    ({ path }) => moves.moved.has(path) || !targets.has(path) || needed.has(path),
  );
  const sources = new Set([...moves.moved.values()].map(({ path }) => path));
  const emptied = foldersAboveAny(sources);
  const vanished = found.vanished.filter(({ path }) => sources.has(path) || !emptied.has(path));
  return { found: { ...found, listed: [], added, vanished }, moves };
}
