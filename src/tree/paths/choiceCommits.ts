/** Only its message tells a commit of `wn conflicts` from another edit of the file. */
import type { NodeId } from '../../core/model/ids.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { splitPath } from './names.js';
import { resolvedPathIn } from './fileMessages.js';
import { placementsOf } from './formerPath.js';

/** True if the commit's message is that of a choice for this file, or for a folder above it. */
export function isChoiceFor(replica: Replica, node: NodeId, ref: CommitRef): boolean {
  return replica.fold.groups.of(replica.history.commit(ref)).some((group) => {
    const path = resolvedPathIn(group?.msg ?? '');
    return path !== null && (path === '' || wasAtOrBelow(replica, node, splitPath(path)));
  });
}

/** Each worknode on the way may have any name that it has ever had. */
function wasAtOrBelow(replica: Replica, file: NodeId, names: readonly string[]): boolean {
  const placesOf = (node: NodeId) => placementsOf(replica, node, replica.view.record(node));
  const wasAt = (node: NodeId, length: number): boolean =>
    length === 0
      ? node === replica.root
      : placesOf(node).some(
          ({ name, parent }) => name === names[length - 1] && wasAt(parent, length - 1),
        );
  const above = new Set([file]);
  for (const node of above) for (const { parent } of placesOf(node)) above.add(parent);
  return [...above].some((node) => wasAt(node, names.length));
}
