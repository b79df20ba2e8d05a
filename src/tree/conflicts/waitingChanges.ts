/**
 * Changes that have merged, but wait while their file has a conflict (`crdt/text/waiting.ts`). The
 * decision on the file's last conflict brings them in.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { isWaitingChange, sameRange } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import { markedWith } from '../text/textOps.js';
import {
  placesOfClashes,
  resolveClashOps,
  textClashes,
  type ChosenVersion,
  type TextClash,
} from './textClashes.js';

/** `kept` is what the file has, and `clash.lost` what it will have. In the order of the text. */
export function waitingChanges(replica: Replica, node: NodeId): readonly TextClash[] {
  return placesOfClashes(replica, node, isWaitingChange);
}

/** The changes that aren't the kept version of one of these conflicts. */
export function apartFrom(
  conflicts: readonly TextClash[],
  waiting: readonly TextClash[],
): readonly TextClash[] {
  return waiting.filter(
    (change) => !conflicts.some(({ clash }) => sameRange(clash.range, change.clash.range)),
  );
}

/** Ops that write the chosen versions, and the waiting changes if no conflict remains. */
export function decisionOps(
  replica: Replica,
  node: NodeId,
  chosen: readonly ChosenVersion[],
  dropsWaiting: boolean,
): readonly Op[] {
  if (replica.fold.documents.clashes(node).every(({ waiting }) => waiting === undefined))
    return resolveClashOps(replica, node, chosen);
  const [conflicts, waiting] = [textClashes(replica, node), waitingChanges(replica, node)];
  const decided = chosen.filter(({ place }) => !isWaitingChange(place.clash));
  const isLast =
    conflicts.length > 0 ? decided.length === conflicts.length : chosen.length === waiting.length;
  const brought =
    isLast && !dropsWaiting
      ? apartFrom(
          chosen.map(({ place }) => place),
          waiting,
        )
      : [];
  const all = [
    ...chosen.map((each) => (dropsWaiting ? { ...each, version: each.place.shown } : each)),
    ...brought.map((place) => ({ place, version: place.clash.lost })),
  ];
  return markedWith({ resolves: isLast ? 'all' : 'some' }, resolveClashOps(replica, node, all));
}
