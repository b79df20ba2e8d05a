/**
 * The group decides no moves. So it decides the edits of renamed files at their old places, and an
 * ordinary commit records the moves once it has accepted. Until then, nobody else gets them.
 */
import { safeAndNext, withHint } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { CommitOptions, CommitOutcome } from '../../tree/commit/commitTypes.js';
import { findPendingCommits } from '../../tree/commit/pendingFiles.js';
import { StrongMoveError } from '../../tree/commit/strongDraft.js';
import { whyDeleteIgnored } from '../../tree/fields/owned.js';
import { foldersAboveAny, isAtOrBelow, matchesPathFilter } from '../../tree/paths/names.js';
import { sameFileTest, storedPendingCommits } from '../../tree/race/pendingCommits.js';
import { changesWithMoves, movesAmong, type UncommittedMove } from '../../tree/scan/renames.js';
import { statIfReadable } from '../../tree/write/onDisk.js';
import type { ConsensusClient } from '../group/client.js';
import type { Repository } from '../workspace/repository.js';
import { outermost } from './lostRaces.js';
import { sendToDecider } from './strongMessage.js';

/**
 * A commit of a file's new path alone doesn't see that its old path is gone, and would double the file.
 * So this adds the old paths of strong and pending files. `oldPaths` has those of all moves, by new path.
 */
export async function withOldPaths(
  { own, replica }: Repository,
  options: CommitOptions,
): Promise<{ readonly options: CommitOptions; readonly oldPaths: ReadonlyMap<string, string> }> {
  const { under, force, restored } = options;
  const state = await own.treeStateForScan(under);
  const moves = movesAmong(await changesWithMoves(own, under, state));
  const oldPaths = new Map(moves.map(({ path, from }) => [path, from]));
  if (under === undefined || force === true || restored !== undefined) return { options, oldPaths };
  const pending = await storedPendingCommits(replica.ports.storage);
  const isPending = sameFileTest(pending.flatMap(({ files }) => files));
  const unnamed = moves.filter(({ from }) => !matchesPathFilter(from, under));
  const isBound = unnamed.some(({ from }) => {
    const entry = state.entries.get(from)!;
    return isPending(entry) || whyDeleteIgnored(replica.view.record(entry.node).strong) !== null;
  });
  const sources = isBound ? outermost(unnamed.map(({ from }) => from)) : [];
  return { options: { ...options, under: [...under, ...sources] }, oldPaths };
}

/**
 * Completes the pending commit `id` after its `outcome`. If the group had nothing to decide, throws
 * `invalid`: the user may count on a decision, as with a move to `taken/` that is meant as a lock.
 * That isn't so for the moves that are left of an earlier pending commit, unless it `hasConditions`.
 */
export async function withMoves(
  group: ConsensusClient,
  { id, hasConditions }: { readonly id: string; readonly hasConditions: boolean },
  options: CommitOptions,
  outcome: CommitOutcome,
): Promise<CommitOutcome> {
  const { moves, areRepeated } = await pendingMoves(group.repository, id);
  if (moves.length === 0) return outcome;
  if (outcome.strong === undefined && (hasConditions || !areRepeated)) {
    const move = wn('commit', { m: options.message }, pathsOf(moves).map(workspacePath));
    const hint = say`the group needn’t decide them: ${move}`;
    throw withHint(new StrongMoveError(), safeAndNext('nothing was changed', hint));
  }
  const { strong } = outcome;
  const { view } = group.repository.replica;
  const named = [...(strong?.bound ?? []), ...(strong?.claimed ?? [])];
  const nodes = new Map(named.map(({ path }) => [path, view.entry(path)?.node]));
  const moved = await commitMoves(group, moves, options);
  if (strong === undefined) return { ...moved, refused: [...moved.refused, ...outcome.refused] };
  const renamed = <File extends { readonly path: string }>(file: File): File => {
    const node = nodes.get(file.path);
    return { ...file, path: (node && view.pathOf(node)) ?? file.path };
  };
  const [bound, claimed] = [strong.bound.map(renamed), strong.claimed.map(renamed)];
  const refused = new Map([...moved.refused, ...outcome.refused].map((one) => [one.path, one]));
  return { ...outcome, strong: { ...strong, bound, claimed }, refused: [...refused.values()] };
}

/** For a command that learns that the group has accepted the request of the pending commit `id`. */
export async function commitMovesOfAccepted(
  group: ConsensusClient,
  id: string,
  message: string | null,
): Promise<void> {
  const { moves } = await pendingMoves(group.repository, id);
  if (moves.length > 0) await commitMoves(group, moves, { message });
}

function pathsOf(moves: readonly UncommittedMove[]): readonly string[] {
  return outermost(moves.flatMap(({ from, path }) => [from, path]));
}

async function pendingMoves(
  { own, replica }: Repository,
  id: string,
): Promise<{ readonly moves: readonly UncommittedMove[]; readonly areRepeated: boolean }> {
  const stored = await storedPendingCommits(replica.ports.storage);
  // An accepted commit without moves has ended by itself, which saves the scan.
  if (!stored.some((commit) => commit.id === id)) return { moves: [], areRepeated: false };
  const places = { replica, dir: own.dir, state: await own.treeState() };
  const found = await findPendingCommits(places, async () => (await own.status()).changes);
  const moves = movesAmong(found.find(({ commit }) => commit.id === id)?.changes ?? []);
  const earlier = found.flatMap(({ commit, changes }) => (commit.id === id ? [] : changes));
  const paths = new Set(earlier.map(({ path }) => path));
  return { moves, areRepeated: moves.every(({ path }) => isAtOrBelow(path, paths)) };
}

/** Also deletes the folders that the user has removed after moving their files out. */
async function commitMoves(
  group: ConsensusClient,
  moves: readonly UncommittedMove[],
  options: CommitOptions,
): Promise<CommitOutcome> {
  const { own } = group.repository;
  // The user's check has seen these changes before the request.
  const commit = (more: Partial<CommitOptions>): Promise<CommitOutcome> =>
    group.write(() => own.commit({ ...options, skipsCheck: true, ...more }));
  const moved = await commit({ under: pathsOf(moves), movesOnly: true });
  const { entries } = await own.treeState();
  const emptied = [...foldersAboveAny(moves.map(({ from }) => from))].filter(
    (path) => entries.has(path) && statIfReadable(own.dir, path) === null,
  );
  const under = outermost(emptied.filter((path) => matchesPathFilter(path, options.under)));
  const deleted = under.length > 0 ? await commit({ under }) : null;
  const last = deleted?.commit ?? moved.commit;
  if (last !== null) await sendToDecider(group, last, 'its renames aren’t');
  return { ...moved, refused: [...moved.refused, ...(deleted?.refused ?? [])] };
}
