/**
 * Carries out purge orders in a repository: in the chunks, the ledger, the logs and the index. Each
 * step can be repeated, and counts as done only once it is durable. So after a kill, the next
 * command goes on. `tree/commit/purgedFiles.ts` does the same for the working directory.
 */
import { hasCode, nullOn } from '../../core/errors.js';
import { decodePayload, encodePayload, type FramePosition } from '../../core/model/frame.js';
import type { BlobRef } from '../blobs/blobs.js';
import { dropChunks } from './dropChunks.js';
import { findDamagedCommits } from './healSegments.js';
import { eraseTraces } from './purgeTraces.js';
import { isLedgerDue, noRoomForPurge } from '../purge/erasureState.js';
import { namesInHistory } from '../purge/names.js';
import { sweep } from './sweep.js';
import { damage } from '../log/records.js';
import {
  installStagedSegments,
  layOutSegment,
  stageSegments,
  type PlacedPayload,
} from '../log/rewrite.js';
import { nextFramePosition } from '../log/segment.js';
import type { Replica } from '../replica.js';
import {
  notePurgedChunks,
  storedCommits,
  strongBlobRefs,
  withoutSharedChunks,
} from '../purge/chunks.js';
import { purgedBlobRefs, withStandIns } from '../purge/standIns.js';
import { OrderIntake } from '../purge/transfer.js';

/** True if `finishPurges` has work to do. Cheap in a workspace without purges. */
export function hasUnfinishedPurges(replica: Replica): boolean {
  const { purges } = replica;
  if (purges.isOrdering) return false;
  if (replica.strong.unreadOrders.length > 0) return true;
  return (purges.isDue('logs') || isLedgerDue(replica)) && !replica.knownDamage.lacksCommits;
}

/**
 * Throws `busy`, `damage` and errors of the disk; the work then stays due. It also does while commits
 * are damaged: the erasure rebuilds the index, which is the only proof of what those commits were.
 */
export async function finishPurges(replica: Replica): Promise<void> {
  if (!hasUnfinishedPurges(replica)) return;
  const erasing = replica.transact(async () => {
    const { purges } = replica;
    await acceptOrdersFromLedger(replica);
    const [logs, ledger] = [purges.isDue('logs'), isLedgerDue(replica)];
    if ((!logs && !ledger) || (await findDamagedCommits(replica))) return;
    const port = await replica.purgeLedger();
    const ofLost = port.purgedBlobRefsIn(await port.lostRecords());
    // First, because the steps below erase the names.
    if (logs) await eraseTraces(replica, await namesInHistory(replica, replica.root));
    if (logs || ofLost.length > 0) await eraseChunks(replica, ofLost);
    if (ledger && (await port.erase())) await purges.noteDone('ledger');
    if (!logs) return;
    // A new file, because the old index keeps deleted texts in its free pages.
    await replica.renewInNewFile(() => eraseLogs(replica));
    await purges.noteDone('logs');
  });
  await erasing.catch((error: unknown) => {
    throw hasCode(error, 'disk_full') ? noRoomForPurge(error) : error;
  });
}

/** Accepts the orders that came with the strong log alone. Ignores those that aren't allowed. */
export async function acceptOrdersFromLedger(replica: Replica): Promise<void> {
  const { strong, purges } = replica;
  const unread = strong.unreadOrders;
  if (unread.length === 0) return;
  const [intake, ledger] = [new OrderIntake(replica), await replica.purgeLedger()];
  for (const { index, request } of unread) {
    if (purges.has(request)) continue;
    const receipt = await ledger.receiptOf(index).catch(nullOn('invalid'));
    if (receipt !== null) await intake.accept(receipt).catch(nullOn('invalid'));
  }
  strong.noteOrdersRead();
  await replica.flush(null);
}

async function eraseChunks(replica: Replica, ofLost: readonly BlobRef[]): Promise<void> {
  const { history, purges } = replica;
  const refs = [
    ...ofLost,
    ...(await strongBlobRefs(replica, (node) => purges.scope.nodes.has(node))),
  ];
  for (const commit of storedCommits(history)) refs.push(...purgedBlobRefs(purges, commit));
  const purged = await notePurgedChunks(replica, refs);
  // The sweep also finds what a failed commit of the same file has left.
  if ((await sweep(replica)).hasSweptChunks) return;
  await dropChunks(replica, await withoutSharedChunks(replica, purged));
}

/** Reads the logs without the index, whose positions are wrong after the first new segment. */
async function eraseLogs(replica: Replica): Promise<void> {
  const { store } = replica;
  for (const log of await store.logs()) {
    let segment: SegmentRewrite | undefined;
    for await (const item of store.scan(log)) {
      if (item.kind === 'damage') throw damage(item.file, item.offset, item.what);
      if (item.kind === 'commit') segment?.add(item.payload);
      if (item.kind !== 'segment') continue;
      await segment?.install();
      segment = new SegmentRewrite(replica, item.place);
    }
    await segment?.install();
    await store.seal(log);
  }
}

/** One segment with its stand-ins. */
class SegmentRewrite {
  private readonly commits: PlacedPayload[] = [];
  private isChanged = false;

  constructor(
    private readonly replica: Replica,
    private place: FramePosition,
  ) {}

  add(stored: Uint8Array): void {
    const { place } = this;
    const commit = decodePayload(stored, place);
    const erased = withStandIns(this.replica.purges, commit);
    this.commits.push({
      place,
      payload: erased === commit ? stored : encodePayload(erased, place),
    });
    this.isChanged ||= erased !== commit;
    this.place = nextFramePosition(commit, place);
  }

  async install(): Promise<void> {
    if (!this.isChanged) return;
    const { storage } = this.replica.ports;
    await stageSegments(storage, layOutSegment(this.commits).streams);
    await installStagedSegments(storage);
  }
}
