/** Which side of a conflict a word after `--resolve` means. */
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { strongAuthor } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';

/** `kept` and `lost` are the labels that `wn conflicts` prints. */
export type SideName = 'mine' | 'theirs' | 'kept' | 'lost';

/** A value, text or content in conflict. */
export interface ConflictingWrite {
  /** When it was written. */
  readonly at: Stamp;
}

/**
 * Picks a side of a conflict. `mine` is the side that this device wrote, or the winner if it wrote
 * none. `theirs` is the first other side, preferably one by another device. `sides` has the winner
 * first, then the losers, newest first.
 */
export function chooseSide<S extends ConflictingWrite>(
  replica: Replica,
  node: NodeId,
  sides: readonly [shown: S, ...others: S[]],
  take: SideName,
): S {
  const [shown, newestLoser = shown] = sides;
  if (take === 'kept') return shown;
  if (take === 'lost') return newestLoser;
  const mine = sides.find(({ at }) => isOwnWrite(replica, node, at)) ?? shown;
  if (take === 'mine') return mine;
  const others = sides.filter((side) => side !== mine);
  return others.find(({ at }) => !isOwnWrite(replica, node, at)) ?? others[0] ?? shown;
}

export function isOwnWrite({ view, history, device }: Replica, node: NodeId, at: Stamp): boolean {
  const author = strongAuthor(view.record(node).strong, at) ?? history.log(stampLog(at))?.dev;
  return author === device;
}
