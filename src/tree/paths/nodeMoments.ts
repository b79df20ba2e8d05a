/** Says from which moment a release has a worknode, even one that it doesn't show. */
import { memoize } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import { keyOfPath, momentAtKey, stateAtMomentSync, type Moment } from '../../repo/past/api.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import { lastKnownPath } from './lastPath.js';

/** The results have no parts. Valid until the replica changes. */
export function momentsByNode(replica: ReplicaState, moment: Moment): (node: NodeId) => Moment {
  if (moment.parts === undefined) return () => moment;
  const { view } = stateAtMomentSync(replica, moment);
  return memoize(Infinity, (node: NodeId) =>
    momentAtKey(moment, keyOfPath(view.pathOf(node) ?? lastKnownPath(replica.view, node))),
  );
}
