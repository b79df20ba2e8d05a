/** The group decides no moves. So a strong commit of renamed files records the moves first, as an ordinary commit. */
import { afterPartialChange, safeAndNext, withHint, WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import { sameFileTest, storedPendingCommits } from '../../tree/race/pendingCommits.js';
import { StrongMoveError, type StrongDraft } from '../../tree/commit/strongDraft.js';
import { whyDeleteIgnored } from '../../tree/fields/owned.js';
import { isBelowAnyFolder, matchesPathFilter, parentPath } from '../../tree/paths/names.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { fileOnDisk, statOf } from '../../tree/write/onDisk.js';
import type { Repository } from '../workspace/repository.js';
import { outermost, sameCommit } from './lostRaces.js';

type Move = Required<Pick<UncommittedChange, 'path' | 'from'>>;

function movesAmong(
  changes: readonly UncommittedChange[],
  under: readonly string[] | undefined,
): readonly Move[] {
  return changes.flatMap(({ path, from }) =>
    from !== undefined && matchesPathFilter(path, under) ? { path, from } : [],
  );
}

/**
 * A commit of a file's new path alone doesn't see that its old path is gone, and would double the file.
 * Throws `StrongMoveError` if a new file of the draft is a strong file under another name.
 */
export async function refuseRenamed(
  { own, replica }: Repository,
  draft: StrongDraft,
  { under, force, restored }: CommitOptions,
): Promise<void> {
  if (under === undefined || force === true || restored !== undefined) return;
  if (!draft.writes.some(({ action }) => action === 'create')) return;
  const state = await own.treeState();
  for (const { from } of movesAmong((await own.status(undefined, state)).changes, under)) {
    const node = state.entries.get(from)?.node;
    if (node !== undefined && whyDeleteIgnored(replica.view.record(node).strong) !== null)
      throw new StrongMoveError();
  }
}

/**
 * Runs `commit`. If that meets moves, commits them and runs it again. Throws `invalid` instead if the
 * moves are all there is, or if the commit `hasConditions`: the user then counts on a decision about
 * the moves, as with a move to `taken/` that is meant as a lock. That isn't so for the files of a
 * pending commit, which were renamed after the user had given its conditions.
 */
export async function withMovesFirst<Outcome>(
  repository: Repository,
  options: CommitOptions,
  hasConditions: boolean,
  commit: (options: CommitOptions) => Promise<Outcome>,
): Promise<Outcome> {
  let refusal: StrongMoveError;
  try {
    return await commit(options);
  } catch (error) {
    if (!(error instanceof StrongMoveError)) throw error;
    refusal = error;
  }
  const { own, replica } = repository;
  const { message, under } = options;
  const state = await own.treeState();
  const { changes } = await own.status(undefined, state);
  const moves = movesAmong(changes, under);
  if (moves.length === 0) throw refusal;
  const paths = outermost(moves.flatMap(({ from, path }) => [from, path]));
  const meant = changes.filter(({ path }) => matchesPathFilter(path, under));
  const hasEdits = hasMoreThanMoves(repository, state, meant, moves);
  // The old paths would be unknown by then.
  const sources = new Set(moves.flatMap(({ from }) => (statOf(own.dir, from) ? [] : from)));
  const kept = under?.filter((path) => !sources.has(path) && !isBelowAnyFolder(path, sources));
  const rest = { ...options, ...(kept && { under: kept }) };
  const pending = await storedPendingCommits(replica.ports.storage);
  const isPending = sameFileTest(pending.flatMap(({ files }) => files));
  const arePending = moves.every(({ from }) => {
    const entry = state.entries.get(from);
    return (
      pending.length > 0 && entry !== undefined && (entry.type === 'folder' || isPending(entry))
    );
  });
  if ((hasConditions && !arePending) || !hasEdits) {
    const move = wn('commit', { m: message }, paths.map(workspacePath));
    const hint = hasEdits
      ? say`first commit the moves: ${move}; then: ${sameCommit(rest)}`
      : say`the group needn’t decide them: ${move}`;
    throw withHint(refusal, safeAndNext('nothing was changed', hint));
  }
  await own.commit({ ...options, under: paths, movesOnly: true });
  return commit(rest).catch((error: unknown) => {
    const isFinal =
      error instanceof WnError && error.code !== 'unknown_outcome' && error.code !== 'partly';
    throw isFinal ? afterPartialChange(error, 'only the moves were committed') : error;
  });
}

function hasMoreThanMoves(
  { own }: Repository,
  state: TreeState,
  changes: readonly UncommittedChange[],
  moves: readonly Move[],
): boolean {
  const newFolders = new Set<string>();
  for (const { path } of moves)
    for (let at = parentPath(path); at !== ''; at = parentPath(at)) newFolders.add(at);
  return changes.some(({ path, from }) => {
    if (from === undefined)
      return !newFolders.has(path) && state.entries.get(path)?.type !== 'folder';
    const before = state.entries.get(from);
    return before?.type === 'file' && fileOnDisk(own.dir, path)?.hash !== before.hash;
  });
}
