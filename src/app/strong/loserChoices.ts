/** Tells the author of a rejected commit of files how to keep the edit, or take the winner's. */
import type { Action, Expectation } from '../../consensus/strong/types.js';
import { hasCode } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { marksPlaceholderId, namePlaceholderId } from '../../core/model/strong.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { LostRaceError, lostRaceChoices, type LostFile } from '../../tree/commit/lostRace.js';
import type { TakenSaves } from './savedEdits.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath, type SkippedPath } from '../../tree/paths/names.js';
import { savedFilesBelow } from './openSaves.js';
import { expectationHolds } from './expectations.js';
import type { GuardedWrites } from './sendWrites.js';

interface SentPlan {
  readonly given: readonly Expectation[];
  readonly guarded: GuardedWrites | null;
}

/** Returns any other error as it is, and so also the failure of an `--expect`. */
export function withChoices(
  replica: Replica,
  error: unknown,
  { given, guarded }: SentPlan,
  saves: TakenSaves,
): unknown {
  if (!hasCode(error, 'conflict') || guarded === null) return error;
  if (!['index', 'owned', 'deleted'].includes(String(error.details['reason']))) return error;
  if (!given.every((one) => expectationHolds(replica, one))) return error;
  const failed = new Set(
    guarded.expects.filter((one) => !expectationHolds(replica, one)).map(({ node }) => node),
  );
  const hasLost = (node: NodeId): boolean =>
    failed.has(node) ||
    failed.has(marksPlaceholderId(node)) ||
    replica.view.record(node).strong?.deleted === true;
  const lost =
    saves.files.find(({ node }) => hasLost(node) || failed.has(nameHolderOf(replica, node))) ??
    guarded.actions.flatMap((action) => lostFileOf(replica, action, hasLost))[0];
  if (lost === undefined) return error;
  return new LostRaceError(replica, lost, error.message, { details: error.details, cause: error });
}

/**
 * A sync may commit the loser's new file before the loser has typed `wn restore --discard`. It then has
 * another name, and is no uncommitted edit any more. Call this before the saves are closed.
 */
export function losersBeyondDiscard(replica: Replica, path: string): readonly SkippedPath[] {
  const { view } = replica;
  return savedFilesBelow(replica, path).flatMap((file) => {
    const [winner, shownAt] = [view.entry(file.path), view.pathOf(file.node)];
    if (winner === null || shownAt === null || winner.node === file.node) return [];
    if (view.record(winner.node).strong === null) return [];
    const why = `a sync has committed your version as ${shownAt}`;
    return [{ path: file.path, why: say`${why}; ${lostRaceChoices(replica, file)}` }];
  });
}

function nameHolderOf({ view }: Replica, node: NodeId): NodeId {
  const { placed } = view.record(node);
  return placed === null ? node : namePlaceholderId(placed.parent, placed.name);
}

function lostFileOf(
  { view }: Replica,
  action: Action,
  hasLost: (node: NodeId) => boolean,
): readonly LostFile[] {
  if (action.action === 'create') {
    const { parent, name, type } = action;
    if (type === 'folder' || !hasLost(namePlaceholderId(parent, name))) return [];
    const entry = view.entry(joinPath(lastKnownPath(view, parent), name));
    return entry === null ? [] : [entry];
  }
  if (action.action !== 'set' && action.action !== 'delete') return [];
  const { node } = action;
  const { created, shown } = view.record(node);
  // A placeholder was never created. If both have deleted the file, there is nothing to choose.
  const isLost = created !== null && (shown || action.action === 'set') && hasLost(node);
  return isLost ? [{ node, path: lastKnownPath(view, node) }] : [];
}
