/**
 * The ledger's side of a sync: the records that it sends, and what received ones mean. They may
 * continue the ledger, replace a damaged part, prove a fork, or end in a recovery.
 */
import type { BranchRecords } from '../../consensus/ledger/branch.js';
import { recordsBeforeWaitingEntry, recordsEndRights } from '../../consensus/ledger/recordBases.js';
import { decodeLedgerRecord, ledgerDamageError } from '../../consensus/ledger/records.js';
import {
  configurationAfterRecords,
  isRefusedRecordsError,
  type StorageSourceCheck,
} from '../../consensus/ledger/stagedAppend.js';
import {
  containsNewRecovery,
  prepareReplacementLedger,
} from '../../consensus/ledger/succession.js';
import { LOST_ENTRIES_ERROR_DETAILS } from '../../consensus/raft/log.js';
import type { Basis } from '../../consensus/strong/basis.js';
import { whyInvalidCertificate } from '../../consensus/strong/certificate.js';
import { membersOf } from '../../consensus/strong/configuration.js';
import { genesisOf } from '../../consensus/strong/group.js';
import type { Configuration } from '../../consensus/strong/types.js';
import { toHex } from '../../core/bytes.js';
import { STRONG_BRANCH_BYTES_MAX, TRAIL_HASH_BYTES } from '../../core/limits.js';
import { FORMAT_WITH_MOVES } from '../../core/model/op.js';
import { raiseRepositoryFormat } from '../../repo/config/api.js';
import { missingCommits } from '../../repo/history/api.js';
import { isRunner } from '../../repo/introduction.js';
import { waitForLock } from '../../repo/lock.js';
import type { Replica } from '../../repo/replica.js';
import type { StrongLogSyncPort } from '../../repo/strongSyncPort.js';
import {
  giveUpSeat,
  keepSeatWhileReplacingLedger,
  type StrongForkStore,
  type StrongRecordBatch,
} from '../../repo/strong/api.js';
import { nullOn, rethrowIfBug } from '../../core/errors.js';
import {
  hasUnlistedStandIn,
  LEDGER_LOCK_PATH,
  ledgerStoreOf,
  recordBatchAfter,
  type AttachedVoter,
} from './ledger.js';
import { firstUnreadableEntry, isBehindIndex, lacksEntries } from './ledgerDamage.js';
import {
  FORKED_TEXT,
  forkedError,
  isForked,
  keepIfFork,
  keptBranches,
  removeKeptBranches,
} from './ledgerForks.js';
import { checkNoRevokedFounder } from './revokedFounder.js';
import { commitVoidNotes, recordVoidEntries } from './voidRecord.js';

/** A sync waits this long for the ledger's lock. Then it leaves the records to a later sync. */
const SYNC_LOCK_TIMEOUT_MS = 500;

type TakeResult = Awaited<ReturnType<StrongLogSyncPort['take']>>;

const NOTHING_TAKEN: TakeResult = { count: 0, upTo: 0 };

/**
 * The records that a sync sends. Leaves out entries that the replica lacks: another process may be
 * writing them, and a power cut could still undo that. Or a voter is still fetching the commits that
 * they rest on.
 */
export async function recordsForSync(
  replica: Replica,
  after: number,
  upTo = Infinity,
): Promise<StrongRecordBatch> {
  const ledger = await ledgerStoreOf(replica).open();
  // A backup must not end early without a word.
  if (after >= ledger.head().index && isBehindIndex(replica, ledger))
    throw ledgerDamageError(ledger.bytes, 'the records from there on are lost');
  const records = await recordBatchAfter(ledger, after, Math.min(upTo, replica.strong.index));
  const last = records.at(-1);
  const end = last === undefined ? null : decodeLedgerRecord(last);
  return { records, upTo: end?.record === 'certificate' ? end.certificate.index : after };
}

/**
 * Adds the records that a sync has received. A running voter gets its entries from its group
 * instead, but the records can show that it must stop, or that a right has ended. If the sync brings
 * no commits, or some were refused (`isWithoutCommits`), entries that rest on missing commits are
 * left to a later sync.
 */
export async function takeFromSync(
  replica: Replica,
  after: number,
  records: readonly Uint8Array[],
  isWithoutCommits = false,
  isSource?: StorageSourceCheck,
): Promise<TakeResult> {
  const store = ledgerStoreOf(replica);
  // The purge order travels with the commits.
  if (isWithoutCommits && hasUnlistedStandIn(replica, records)) return NOTHING_TAKEN;
  store.checkStandIns(records);
  if (after < firstUnreadableEntry(replica.ports.storage)) await store.setAsideUnreadable();
  const ledger = await store.open();
  const { index: head } = ledger.head();
  if (after > head && lacksEntries(replica, ledger)) return NOTHING_TAKEN;
  const offered = { after, records };
  checkNoRevokedFounder(replica, ledger, offered);
  if ((store.voter !== null || after < head) && containsNewRecovery(ledger, offered))
    return takeRecovery(replica, offered);
  if (await keepIfFork(replica, ledger, offered)) {
    await store.voter?.supersede(FORKED_TEXT, forkedError('damage').details);
    return NOTHING_TAKEN;
  }
  await stopVoterIfOutdated(replica, offered);
  // A voter that is cut off from the leader would otherwise go on serving a removed device.
  if (store.voter !== null && replica.authority.roster.isStarted && recordsEndRights(records))
    store.voter.offerRecords(after, records);
  // Waiting for the voter's lock would be in vain, and would hold up all users of the replica.
  if (store.voter !== null) return NOTHING_TAKEN;
  const mustWait = (index: number, basis: () => Basis): boolean =>
    index > ledger.head().index && missingCommits(replica.history, basis()).size > 0;
  const ready = isWithoutCommits ? recordsBeforeWaitingEntry(after, records, mustWait) : records;
  try {
    const taken = await store.grow(SYNC_LOCK_TIMEOUT_MS, async (locked) => {
      // An anchor shows nobody its entries, and others check what it passes on.
      const isTrusted = replica.ports.isBare === true ? () => true : isSource;
      const settled = await locked.take(after, ready, isTrusted);
      replica.strong.hasUnconfirmed ||= locked.hasUnconfirmed;
      return settled;
    });
    return { count: taken.length, upTo: taken.at(-1)?.index ?? 0 };
  } catch (error) {
    // The rest of the other branch must not keep ordinary commits from syncing.
    if (isRefusedRecordsError(error) && isForked(replica)) return NOTHING_TAKEN;
    throw error;
  }
}

export function forkStoreOf(replica: Replica): StrongForkStore {
  return {
    hashAt(index) {
      const hash = ledgerStoreOf(replica).entryHashIfOpen(index);
      return hash && toHex(hash.subarray(0, TRAIL_HASH_BYTES));
    },
    error: () => (isForked(replica) ? forkedError('damage') : null),
    async branches(shared) {
      const ledger = await ledgerStoreOf(replica).open();
      const kept = await keptBranches(replica, ledger);
      if (shared === null) return kept;
      const records = await ledger.records(shared, STRONG_BRANCH_BYTES_MAX, replica.strong.index);
      return records.length === 0 ? kept : [{ after: shared, records }, ...kept];
    },
    async take(branches, isWithoutCommits) {
      for (const { after, records } of branches) {
        // A copy that ends before the fork goes on with the peer's ordinary records.
        if (after >= (await ledgerStoreOf(replica).open()).head().index) continue;
        await takeFromSync(replica, after, records, isWithoutCommits).catch(rethrowIfBug);
      }
    },
  };
}

/**
 * Switches to the ledger of a recovered group, which may lack entries that this one has. With
 * `isChosen`, switches to a branch without a recovery.
 */
export async function takeRecovery(
  replica: Replica,
  { after, records }: BranchRecords,
  isChosen = false,
): Promise<TakeResult> {
  const { ports } = replica;
  const { voter } = ledgerStoreOf(replica);
  const genesis = replica.genesis!;
  const offered = { storage: ports.storage, genesis: genesisOf(genesis), after, records };
  if (voter !== null) {
    // Forged records must not stop a voter.
    if ((await prepareReplacementLedger(offered)) === null) return NOTHING_TAKEN;
    await voter.supersede('the group was recovered without this member');
  }
  const taken = await replica.transact(async () => {
    const release = await waitForLock(ports, SYNC_LOCK_TIMEOUT_MS, LEDGER_LOCK_PATH);
    try {
      const successor = await prepareReplacementLedger(offered, isChosen);
      if (successor === null) return NOTHING_TAKEN;
      const before = replica.strong.index;
      const { index, loses, shared, hasMove } = successor;
      const ours = await ledgerStoreOf(replica).open();
      // Only the new ledger can replace damaged entries, so those must not keep it out.
      if (loses) await recordVoidEntries(replica, ours, shared).catch(nullOn('damage'));
      if (hasMove) await raiseRepositoryFormat(ports.storage, FORMAT_WITH_MOVES);
      await replica.purges.noteLedgerDue();
      const put = (): Promise<void> => keepSeatWhileReplacingLedger(ports, successor.put);
      // Rebuilds the replica if it has effects of entries that the new ledger may lack. That
      // includes entries that this ledger has lost, for which `loses` is false.
      if (loses || after < before) await replica.renew(put);
      else await replica.takeStrong(() => put().then(() => ports.strong(before, genesis)));
      if (!isChosen) await removeKeptBranches(replica);
      await ledgerStoreOf(replica).prepare();
      return { count: Math.max(1, index - before), upTo: index };
    } finally {
      release();
    }
  });
  // Also for a copy that only answers syncs. After a failure, its own next sync tries again.
  // A CI job has only read those entries from a storage, as every later job will.
  if (ports.signer !== undefined && !isRunner(replica))
    await commitVoidNotes(replica, ports.signer).catch(rethrowIfBug);
  return taken;
}

async function stopVoterIfOutdated(
  replica: Replica,
  { after, records }: BranchRecords,
): Promise<void> {
  const { voter } = ledgerStoreOf(replica);
  if (voter === null) return;
  // Checks for a restored backup first. `wasRemoved` would throw if the restored voter has since
  // written entries that contradict these records.
  if (hasForgotten(voter, records)) {
    await giveUpSeat(replica.ports);
    await voter.supersede(
      'its data is older than what it has signed: a backup was restored',
      LOST_ENTRIES_ERROR_DETAILS,
    );
  } else if (wasRemoved(voter, after, records)) {
    await voter.supersede('this member was removed', { removed: true });
  }
}

/**
 * True if the records show that the group has removed this voter. The leader doesn't tell removed
 * members, so they learn it from a sync. A voter that knows it already keeps answering the others
 * for a while, but not past the next change: that may be a move, which members must find here.
 */
function wasRemoved(
  { ledger: { state }, id: self }: AttachedVoter,
  after: number,
  records: readonly Uint8Array[],
): boolean {
  const isIn = (configuration: Configuration): boolean =>
    membersOf(configuration).some(({ id }) => id === self);
  // A member that was just added isn't in its own configuration yet.
  if (self >= state.nextMember) return false;
  const later = configurationAfterRecords(state, after, records);
  return later.index > state.configuration.index && !isIn(later);
}

/**
 * True if a valid certificate has this voter's signature for an entry that it lacks. Then its data
 * was restored from a backup.
 */
function hasForgotten(
  { ledger: { state }, id: self, lastIndex }: AttachedVoter,
  records: readonly Uint8Array[],
): boolean {
  const { configuration, group } = state;
  return records.map(decodeLedgerRecord).some((record) => {
    if (record.record !== 'certificate') return false;
    const { certificate } = record;
    if (certificate.index <= lastIndex()) return false;
    const isOwn = certificate.signatures.some(({ member }) => member === self);
    return isOwn && whyInvalidCertificate(group.id, configuration, certificate) === null;
  });
}
