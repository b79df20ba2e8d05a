/** Which side of a conflict a word after `--resolve` means. */
import { stampLog, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { STRONG_LOG_ID, strongAuthor } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';

/** `kept` and `lost` are the labels that `wn conflicts` prints. */
export type SideName = 'mine' | 'theirs' | 'kept' | 'lost';

/** A value, text or content in conflict. */
export interface ConflictingWrite {
  /** When it was written. */
  readonly at: Stamp;
  /** When others added to it. */
  readonly alsoAt?: readonly Stamp[];
  /** When its author wrote it, if small edits have followed during the conflict. */
  readonly startedAt?: Stamp;
}

/** The write that says whose side it is. */
export function authorsStamp({ at, startedAt = at }: ConflictingWrite): Stamp {
  return startedAt;
}

export function stampsOfWrite(write: ConflictingWrite): readonly Stamp[] {
  return [authorsStamp(write), ...(write.alsoAt ?? [])];
}

/**
 * Picks a side of a conflict. `mine` is the user's own side, or the winner if there is none. `theirs`
 * is the first other side, preferably one by another device. `sides` has the winner first, then the
 * losers, newest first. Pass `rivals` if more writes than these compete for the place.
 */
export function chooseSide<S extends ConflictingWrite>(
  replica: Replica,
  node: NodeId,
  sides: readonly [shown: NoInfer<S>, ...others: S[]],
  take: SideName,
  rivals: () => readonly Stamp[] = () => sides.flatMap(stampsOfWrite),
): S {
  const [shown, newestLoser = shown] = sides;
  if (take === 'kept') return shown;
  if (take === 'lost') return newestLoser;
  const isOwn = (at: Stamp): boolean => isOwnWrite(replica, node, at, rivals);
  const mine =
    sides.find((side) => isOwn(authorsStamp(side))) ??
    sides.find(({ alsoAt }) => alsoAt?.some(isOwn)) ??
    shown;
  if (take === 'mine') return mine;
  const others = sides.filter((side) => side !== mine);
  return (
    others.find((side) => !isByThisDevice(replica, node, authorsStamp(side))) ??
    others.find((side) => !isByThisCopy(replica, authorsStamp(side))) ??
    others[0] ??
    shown
  );
}

/** A write in another copy of this device counts only if this copy wrote none of the `rivals`. */
export function isOwnWrite(
  replica: Replica,
  node: NodeId,
  at: Stamp,
  rivals: () => readonly Stamp[],
): boolean {
  if (isByThisCopy(replica, at)) return true;
  return isByThisDevice(replica, node, at) && !rivals().some((each) => isByThisCopy(replica, each));
}

/** A log that the next commit leaves doesn't count, or `mine` would change between list and choice. */
export function isByThisCopy({ author }: Replica, at: Stamp): boolean {
  return stampLog(at) === author.continuedLog;
}

/** Empty if this copy doesn't know the write. */
export function authorOfWrite(replica: Replica, node: NodeId, at: Stamp): DeviceId {
  const { view, history } = replica;
  return (
    strongAuthor(view.record(node).strong, at) ??
    history.log(stampLog(at))?.dev ??
    authorOfEarlierDecision(replica, node, at)
  );
}

/** A worknode's record has only the last strong write of each field. */
function authorOfEarlierDecision({ strong }: Replica, node: NodeId, at: Stamp): DeviceId {
  if (stampLog(at) !== STRONG_LOG_ID) return '';
  for (const { index, author } of strong.history.commits({ node }))
    if (stampTime(strong.history.commit(index).at) === stampTime(at)) return author;
  return '';
}

function isByThisDevice(replica: Replica, node: NodeId, at: Stamp): boolean {
  return authorOfWrite(replica, node, at) === replica.device;
}
