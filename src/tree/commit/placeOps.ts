/** The ops of a move, for a rename on disk and for `wn mv`. */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import type { Replica } from '../../repo/replica.js';

/**
 * `united` are all worknodes that show at the old path, such as the folders that two devices made
 * under one name. One that stayed behind would bring the old name back.
 */
export function placeOps(
  { view }: Replica,
  united: readonly NodeId[],
  parent: NodeId,
  name: string,
): readonly Op[] {
  return united.flatMap((node): Op[] => {
    const { placed, shown } = view.record(node);
    const isThere = shown && placed?.parent === parent && placed.name === name;
    return isThere ? [] : [{ op: 'place', node, parent, name }];
  });
}
