/**
 * Sends and accepts purge orders. An order travels as its receipt, in a run of a log that no device
 * can have. So every way of syncing carries it, and ahead of the stand-ins that it vouches for.
 */
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import {
  groupKey,
  purgeScopeOf,
  type PurgeScope,
  type StandInListing,
} from '../../core/model/purge.js';
import type { BlobRef } from '../blobs/blobs.js';
import type { CommitRef, History } from '../history/history.js';
import type {
  AdvertisedLogHead,
  CommitRun,
  RejectedRun,
  RunWithEndTime,
} from '../history/transfer.js';
import { encodeSeq } from '../index/records.js';
import { key } from '../index/tables.js';
import { notePurgedChunks, readableCommits } from './chunks.js';
import type { AcceptedOrder, PurgeOrders } from '../history/purgeOrders.js';
import { listingsOfCommit, runWithStandIns } from './standIns.js';
import type { PurgeStateWithLedger } from './state.js';

const ORDER_DEVICE: DeviceId = '0'.repeat(64);
const EPOCH_DIGITS = 16;

export function isOrderLog({ dev }: { readonly dev: DeviceId }): boolean {
  return dev === ORDER_DEVICE;
}

export function headOfOrder({ id }: AcceptedOrder): AdvertisedLogHead {
  return { dev: ORDER_DEVICE, epoch: id.slice(0, EPOCH_DIGITS), seq: 0, head: id };
}

export function includesOrder(have: readonly AdvertisedLogHead[], order: AcceptedOrder): boolean {
  return have.some((head) => isOrderLog(head) && order.id.startsWith(head.epoch));
}

export function runOfOrder(purges: PurgeOrders, order: AcceptedOrder): RunWithEndTime {
  const { dev, epoch } = headOfOrder(order);
  const payloads = [purges.details(order).receipt];
  return { dev, epoch, firstSeq: 0, prev: null, cap: null, payloads, until: 0n };
}

/** Accepts orders under the writer lock. `upkeep/erasePurged.ts` carries them out. */
export class OrderIntake {
  /** The stored commits by the keys of their groups. Read once for all parts of a large purge. */
  private commits: Map<string, CommitRef> | null = null;

  constructor(private readonly replica: PurgeStateWithLedger) {}

  /** Returns false for an order that is here already. Throws `invalid`. */
  async accept(receipt: Uint8Array): Promise<boolean> {
    const { replica } = this;
    const { purges } = replica;
    const ledger = await replica.purgeLedger();
    const { standIns, ...order } = await ledger.readOrder(receipt);
    if (purges.has(order.id)) return false;
    const scope = purgeScopeOf([...purges.all, order]);
    const entries = Map.groupBy(await ledger.listings(scope), ({ original }) => original);
    const isRight = ({ original, standIn }: StandInListing): boolean =>
      (entries.get(original) ?? this.listingsOf(original, scope))?.some(
        (own) => own.original === original && own.standIn === standIn,
      ) ?? true;
    // After a later order, this copy has only later stand-ins, which can't be compared.
    const isOvertaken = purges.all.some(
      ({ index, timeMs }) => index > order.index && timeMs >= order.timeMs,
    );
    const differing = isOvertaken ? [] : standIns.filter((listing) => !isRight(listing));
    // Nor can a stand-in of an order that was dropped from the log, which this author may have lacked.
    const replacedByOthers = new Set(
      (differing.length === 0 ? [] : purges.all)
        .map((other) => purges.details(other))
        .filter((other) => ledger.mayHaveDiverged(receipt, other.receipt))
        .flatMap((other) => other.standIns.map(({ original }) => original)),
    );
    if (differing.some(({ original }) => !replacedByOthers.has(original)))
      throw new WnError('invalid', 'a purge that changes more than the files that it names');
    // Commits get their stand-ins as they arrive, so a new copy has nothing to erase later.
    const isNew = replica.history.allLogs().length === 0;
    if (!isNew) await replica.beforeOrder?.(scope.nodes);
    await purges.add(order, { receipt, standIns });
    if (isNew) await purges.noteDone('logs');
    replica.fold.groups.forget();
    return true;
  }

  /** Undefined if this copy lacks the group, and so can only trust the order. */
  private listingsOf(original: string, scope: PurgeScope): readonly StandInListing[] | undefined {
    const { replica } = this;
    const at = (this.commits ??= commitsByGroup(replica.history)).get(original);
    return at && listingsOfCommit(replica, replica.history.commit(at), scope);
  }
}

function commitsByGroup(history: History): Map<string, CommitRef> {
  const commits = new Map<string, CommitRef>();
  for (const { log, header, groups } of readableCommits(history)) {
    for (const [at, ref] of header.groups.entries()) {
      const [original, bytes] = [groupKey(header.dev, ref), groups[at]];
      // If damage has destroyed the order of a stand-in, that order must be able to come back.
      if (bytes && (!ref.isStandIn || history.purges.lists(original, bytes)))
        commits.set(original, { log, seq: header.seq });
    }
  }
  return commits;
}

/** Accepts the orders among received runs. Returns the other runs, with stand-ins. */
export async function takeOrdersFromRuns(
  replica: PurgeStateWithLedger,
  runs: readonly CommitRun[],
): Promise<{ readonly runs: readonly CommitRun[]; added: number; rejected: RejectedRun[] }> {
  const intake = new OrderIntake(replica);
  const rejected: RejectedRun[] = [];
  let added = 0;
  for (const run of runs.filter(isOrderLog)) {
    if (replica.purges.all.some(({ id }) => id.startsWith(run.epoch))) continue;
    try {
      if (await intake.accept(run.payloads[0] ?? new Uint8Array())) added += 1;
    } catch (error) {
      if (!(error instanceof WnError) || error.code !== 'invalid') throw error;
      rejected.push({ why: error.message });
    }
  }
  // Other processes look for new orders only when the index changes.
  if (added > 0) replica.tables.put(key.meta('purges'), encodeSeq(replica.purges.all.length));
  const refs: BlobRef[] = [];
  const rest = runs.flatMap((run) => (isOrderLog(run) ? [] : runWithStandIns(replica, run, refs)));
  if (refs.length > 0) await notePurgedChunks(replica, refs);
  return { runs: rest, added, rejected };
}
