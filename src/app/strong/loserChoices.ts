/** Finds the save that has made the group reject a commit of files. */
import type { Expectation } from '../../consensus/strong/types.js';
import { hasCode, type WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { marksPlaceholderId, namePlaceholderId } from '../../core/model/strong.js';
import type { Replica } from '../../repo/replica.js';
import { LostSaveError } from '../../tree/commit/lostRace.js';
import type { TakenSaves } from './savedEdits.js';

import { expectationHolds } from './expectations.js';
import type { GuardedWrites } from './sendWrites.js';

interface SentPlan {
  readonly given: readonly Expectation[];
  readonly guarded: GuardedWrites | null;
}

/** False for other errors, and so also for the failure of an `--expect`. */
export function isLostRace(
  replica: Replica,
  error: unknown,
  { given }: SentPlan,
): error is WnError {
  if (!hasCode(error, 'conflict')) return false;
  if (!['index', 'owned', 'deleted'].includes(String(error.details['reason']))) return false;
  return given.every((one) => expectationHolds(replica, one));
}

/** The rejection with the choices for a save that has lost. Null if none has. */
export function withSaveChoices(
  replica: Replica,
  error: WnError,
  { guarded }: SentPlan,
  saves: TakenSaves,
): WnError | null {
  const failed = new Set(
    (guarded?.expects ?? [])
      .filter((one) => !expectationHolds(replica, one))
      .map(({ node }) => node),
  );
  const hasLost = (node: NodeId): boolean =>
    failed.has(node) ||
    failed.has(marksPlaceholderId(node)) ||
    replica.view.record(node).strong?.deleted === true;
  const lost = saves.files.find(
    ({ node }) => hasLost(node) || failed.has(nameHolderOf(replica, node)),
  );
  if (lost === undefined) return null;
  return new LostSaveError(replica, lost, error.message, { details: error.details, cause: error });
}

function nameHolderOf({ view }: Replica, node: NodeId): NodeId {
  const { placed } = view.record(node);
  return placed === null ? node : namePlaceholderId(placed.parent, placed.name);
}
