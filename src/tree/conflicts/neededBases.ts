/** Finds the old whole versions of texts that a merge or a choice may still need as its base. */
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import {
  commitOfStamp,
  commonFrontier,
  frontierBefore,
  type Frontier,
} from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { largeFiles } from '../../repo/upkeep/api.js';
import { basesOf, hasWholeConflict, sidesToMerge } from '../commit/wholeSides.js';
import type { TreeState } from '../snapshot/state.js';
import { hasHadWholeText } from '../text/rewrites.js';
import { conflictsOfFile } from './conflicts.js';

/** A remote has this copy's commits up to `sentSeq`. */
export async function neededBases(
  replica: Replica,
  state: TreeState,
  sentSeq: number,
): Promise<readonly BlobRef[]> {
  return (await largeFiles(replica)).flatMap(({ node, old }) => {
    const path = replica.view.pathOf(node);
    if (path === null || old.length === 0 || !hasHadWholeText(replica, node)) return [];
    const frontiers = [...beforeUnsent(replica, node, sentSeq), ...beforeConflict(replica, path)];
    const sides = hasWholeConflict(replica, node) ? sidesToMerge(replica, node) : [];
    const bases = [
      ...frontiers.map((frontier) => nodeAtFrontier(replica, node, frontier)),
      ...basesOf(replica, node, sides),
    ];
    // The version on disk is the base of uncommitted edits.
    const hashes = [state.entryOf(node)?.hash, ...bases.map(({ view }) => view.blobOf(node)?.hash)];
    return old.map(({ ref }) => ref).filter(({ hash }) => hashes.includes(hash));
  });
}

/** Colleagues still edit the version from before this copy's first unsent change. */
function beforeUnsent(replica: Replica, node: NodeId, sentSeq: number): readonly Frontier[] {
  for (const { ref } of liveOpLocationsOnNode(replica, node))
    if (ref.log === replica.author.log && ref.seq > sentSeq)
      return [frontierBefore(replica.history, ref)];
  return [];
}

function beforeConflict(replica: Replica, path: string): readonly Frontier[] {
  const { history } = replica;
  const pastOf = (at: Stamp): Frontier => {
    const commit = commitOfStamp(history, at);
    return commit === null ? new Map() : history.frontierOf(commit);
  };
  return conflictsOfFile(replica, path).flatMap((conflict) => {
    if (conflict.kind !== 'body') return [];
    const { field } = conflict;
    // An edit during the conflict has the other version in its past.
    return field.losers.map((loser) =>
      commonFrontier([field, loser].map(({ at, startedAt }) => pastOf(startedAt ?? at))),
    );
  });
}
