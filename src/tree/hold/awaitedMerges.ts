/**
 * Finds the files that stay as they are until a merge of whole versions is committed. The fold shows
 * only one of those versions, which may be older than the file.
 */
import type { Advice } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { showRewrite } from '../commit/showRewrite.js';
import { missingForMerge, unwrittenWholeConflicts } from '../commit/wholeSides.js';
import type { TreeState } from '../snapshot/state.js';
import { isUpToDate } from '../write/upToDate.js';

/** `incomplete`: a new version hasn't arrived, which a sync reports like any missing content. */
type MergeWait = Advice | 'incomplete';

export function awaitedMerges(replica: Replica, state: TreeState): ReadonlyMap<NodeId, MergeWait> {
  return new Map(
    unwrittenWholeConflicts(replica).flatMap((node) => {
      const why = whyMergeWaits(replica, state, node);
      return why === null ? [] : [[node, why] as const];
    }),
  );
}

function whyMergeWaits(replica: Replica, state: TreeState, node: NodeId): MergeWait | null {
  const [known, path] = [state.entryOf(node), replica.view.pathOf(node)];
  if (known === undefined || path === null) return null;
  const missing = missingForMerge(replica, node);
  if (missing !== null && missing.sides.length > 0) return 'incomplete';
  if (missing !== null) {
    return {
      message: 'its merge needs an old version that isn’t here',
      repair: say`to fetch it when your remotes are in reach: ${wn('sync')}`,
    };
  }
  if (replica.author.may(['write'], [node]) || isUpToDate(replica, known)) return null;
  if (showRewrite(replica, node, path) === null) return null;
  return {
    message: 'an edit of an older version has arrived, and this copy may not commit the merge',
    repair: say`run ${elsewhere(wn('sync'))} in a copy that may write, then here`,
  };
}
