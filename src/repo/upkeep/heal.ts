/**
 * Damaged data is missing data: `examineDamage` finds out what a copy has lost, and the next sync
 * brings it back through `ingestAndHeal` and `takeChunksAndHeal`.
 */
import { isDamagedDataError } from '../../core/errors.js';
import { LOCK_TIMEOUT_MS } from '../../core/limits.js';
import { logId } from '../../core/model/ids.js';
import type { WorkDir } from '../../core/ports.js';
import type { AdvertisedLogHead, Chunk, CommitRun, IngestResult } from '../history/transfer.js';
import { takeOrdersFromRuns } from '../purge/transfer.js';
import { foldLedger } from '../rebuild.js';
import type { Replica } from '../replica.js';
import { frontierOfLogHeads, ingestRuns } from '../runs.js';
import { examineChunks, noteChunksHealed, restoreChunksFromFiles } from './healChunks.js';
import { lacksPastOf, salvage } from '../damage/cutLogs.js';
import type { CutLog } from '../damage/record.js';
import { examineSegments, healSegments } from './healSegments.js';

/** Examines the suspects, and heals what needs no other copy. `dir` has this copy's working files. */
export async function examineDamage(replica: Replica, dir?: WorkDir): Promise<void> {
  const { knownDamage } = replica;
  await withoutFolding(replica, async () => {
    await knownDamage.takeSuspects(async (files) => {
      await examineSegments(replica, files);
      await examineChunks(replica, files);
    });
    await (dir === undefined ? noteChunksHealed(replica) : restoreChunksFromFiles(replica, dir));
  });
  if (knownDamage.isHistoryCut) await replica.transact(() => continueCutLogs(replica, []));
}

function withoutFolding(replica: Replica, work: () => Promise<void>): Promise<void> {
  return replica.transact(work, LOCK_TIMEOUT_MS, false);
}

/**
 * Like `ingestRuns`. If the fold needs a damaged commit, the runs count as following a gap. The
 * session then goes on, and may still bring that commit.
 */
export async function ingestAndHeal(
  replica: Replica,
  runs: readonly CommitRun[],
  expected: readonly AdvertisedLogHead[],
): Promise<IngestResult> {
  const { knownDamage } = replica;
  try {
    if (knownDamage.state.segments.length > 0) {
      await withoutFolding(replica, async () => {
        // After a purge, peers have a lost commit only with stand-ins, for which an order must vouch.
        await takeOrdersFromRuns(replica, runs);
        await replica.flush(null);
        await healSegments(replica, runs);
      });
    }
    const result = await ingestRuns(replica, runs, expected);
    if (knownDamage.isHistoryCut) await replica.transact(() => continueCutLogs(replica, expected));
    return result;
  } catch (error) {
    if (!isDamagedDataError(error) || !knownDamage.hasSuspects) throw error;
    const why = 'this copy must first heal a damaged commit';
    return { added: 0, pending: 0, forks: 0, rejected: [{ why, followsGap: true }] };
  }
}

export async function takeChunksAndHeal(
  replica: Replica,
  chunks: readonly Chunk[],
): Promise<number> {
  const refused = await replica.takeBlobs(chunks);
  const lost = replica.knownDamage.state.chunks;
  if (chunks.some(({ hash }) => hash in lost))
    await replica.transact(() => noteChunksHealed(replica));
  return refused;
}

/** Adds the commits that were set aside, and takes the logs that are whole again off the record. */
async function continueCutLogs(
  replica: Replica,
  expected: readonly AdvertisedLogHead[],
): Promise<void> {
  const { knownDamage, history } = replica;
  const { cutLogs } = knownDamage.state;
  if (cutLogs.length === 0) return;
  // The rebuild couldn't read the ledger if it lacked the first commit.
  if (replica.strong.index === 0) await foldLedger(replica, replica.genesis);
  await replica.settle();
  await replica.flush(null);
  let open: CutLog[] = [];
  // One log can begin with a commit of another.
  for (let before = -1; before < history.commitCount();) {
    [before, open] = [history.commitCount(), []];
    for (const cut of cutLogs) {
      const { runs, hasCommits } = await salvage(replica, cut);
      if (runs.length > 0) await ingestRuns(replica, runs);
      if (hasCommits) open.push(cut);
    }
  }
  // A log may have been longer than its damaged files show, so it must also reach the sender's end.
  const ends = frontierOfLogHeads(expected);
  const isBack = ({ dev, epoch, lastSeq }: CutLog): boolean => {
    const log = logId(dev, epoch);
    return (history.log(log)?.stored.seq ?? -1) >= Math.max(lastSeq, ends.get(log) ?? -1);
  };
  const lacksPast = ({ dev, epoch }: CutLog): boolean =>
    dev === replica.device && lacksPastOf(history, logId(dev, epoch));
  if (open.length > 0 || !cutLogs.every(isBack) || cutLogs.some(lacksPast)) return;
  const commits = cutLogs.reduce((sum, { firstSeq, lastSeq }) => sum + lastSeq + 1 - firstSeq, 0);
  await knownDamage.update({ cutLogs: [] }, { commits });
}
