/** Tells a peer that has lost commits from one that has replaced them by their repeats. */
import { isRestampedEpoch } from '../../repo/fold/api.js';
import { isMovedEpoch } from '../../repo/history/api.js';
import { logKey, uncoveredLogs, type HeadsVector, type LogHeads } from './have.js';
import type { Checkpoint, SyncStoreQueries } from './store.js';

/**
 * True if the peer lacks commits that it held at the checkpoint. The repair of a clock or a fork
 * repeats the end of a log in another log, with the same seqs, and copies then cut the originals off.
 */
export function hasLostCommits(
  store: Pick<SyncStoreQueries, 'headsAt'>,
  own: HeadsVector,
  theirs: HeadsVector,
  { have }: Checkpoint,
): boolean {
  const shortened = uncoveredLogs(theirs, have);
  if (shortened.length === 0) return false;
  const repairs = [...theirs.values()].filter(
    ({ epoch }) => isRestampedEpoch(epoch) || isMovedEpoch(epoch),
  );
  const isRepeatedIn = (old: LogHeads, repair: LogHeads): boolean => {
    const [lastSeq, keptSeq] = [lastSeqOf(old), lastSeqOf(theirs.get(logKey(old)))];
    if (repair.dev !== old.dev || lastSeqOf(repair) < lastSeq) return false;
    // Only a copy that has the repeats knows where they begin.
    if (lastSeqOf(own.get(logKey(repair))) < lastSeq) return true;
    const has = (seq: number): boolean =>
      seq >= 0 && store.headsAt(repair.dev, repair.epoch, seq).length > 0;
    return has(lastSeq) && !has(keptSeq);
  };
  return shortened.some((old) => !repairs.some((repair) => isRepeatedIn(old, repair)));
}

function lastSeqOf(log: LogHeads | undefined): number {
  return log?.heads[0]?.seq ?? -1;
}
