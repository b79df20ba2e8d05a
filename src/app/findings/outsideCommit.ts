/** The one list of what is on disk, but wouldn't get into an ordinary commit. Ignored files aren't in it. */
import { nonEmpty } from '../../core/collections.js';
import type { WorkDirStatus } from '../../tree/scan/uncommitted.js';
import { explainLookalike } from '../../tree/scan/temporaryNames.js';
import type { Repository } from '../workspace/repository.js';
import { withoutTold, readToldHolds } from '../workspace/untoldFile.js';
import { type HeldPath, HOLDS, isKeptOutByRule, type HoldReason } from '../../tree/paths/holds.js';

export interface PathOutsideCommit extends HeldPath {
  /** The kind of its finding. */
  readonly kind: (typeof HOLDS)[HoldReason]['finding'];
}

/**
 * Returns a field for a command's result, which is absent if the list is empty. `more` are the holds
 * that a scan doesn't find. What the user's own rule keeps out is listed until a commit has named it,
 * or with `isAsked`, when the user has asked about certain paths.
 */
export function outsideCommit(
  { replica }: Repository,
  { denied, refused, keptBack = [], lookalikes }: WorkDirStatus,
  more: readonly HeldPath[] = [],
  isAsked = false,
): { readonly leftOut?: readonly PathOutsideCommit[] } {
  const told = !isAsked && refused.some(isKeptOutByRule) ? readToldHolds(replica) : null;
  const untold = refused.filter((held) => !(isKeptOutByRule(held) && told?.has(held.path)));
  const unnamed = withoutTold(replica, 'temporaryNames', lookalikes).map(explainLookalike);
  const leftOut = [...denied, ...untold, ...keptBack, ...more, ...unnamed];
  return nonEmpty({
    leftOut: leftOut.map((held) => ({ ...held, kind: HOLDS[held.reason].finding })),
  });
}
