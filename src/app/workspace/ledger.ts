/**
 * A repository's ledger on disk. `LedgerStore` keeps it open, lets one writer at a time add
 * entries, and applies them to the replica. Commands, syncs and a running voter all go through it.
 */
import { toHex } from '../../core/bytes.js';
import { assert, WnError } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import {
  STRONG_RECORDS_BATCH_BYTES,
  COMMAND_CHECKPOINT_ENTRIES_MIN,
} from '../../consensus/limits.js';
import { mappedStorage } from '../../core/mappedStorage.js';
import { FORMAT_WITH_MOVES } from '../../core/model/op.js';
import { semaphore } from '../../core/pool.js';
import type { Storage } from '../../core/ports.js';
import type { StrongChange, StrongEffect } from '../../core/model/strong.js';
import { LOST_ENTRIES_ERROR_DETAILS } from '../../consensus/raft/log.js';
import { type Basis } from '../../consensus/strong/basis.js';
import { whyInvalidCertificate } from '../../consensus/strong/certificate.js';
import { membersOf, storageOf } from '../../consensus/strong/configuration.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { Ledger } from '../../consensus/ledger/ledger.js';
import {
  recordsBeforeWaitingEntry,
  standInsAmongRecords,
} from '../../consensus/ledger/recordBases.js';
import { decodeLedgerRecord, LEDGER_LOG_PATH } from '../../consensus/ledger/records.js';
import {
  configurationAfterRecords,
  refusedRecordsError,
  type StorageSourceCheck,
} from '../../consensus/ledger/stagedAppend.js';
import {
  containsNewRecovery,
  prepareReplacementLedger,
} from '../../consensus/ledger/succession.js';
import type { Configuration, Effect, MemberId } from '../../consensus/strong/types.js';
import { raiseRepositoryFormat } from '../../repo/config/configFiles.js';
import { missingCommits } from '../../repo/history/frontier.js';
import type { LogProblem } from '../../repo/log/check.js';
import { waitForLock } from '../../repo/lock.js';
import type { Replica, StrongLogSyncPort } from '../../repo/replica.js';
import { giveUpSeat, keepSeatWhileReplacingLedger } from '../../repo/seat.js';
import type { StrongRecordBatch, StrongLogUpdate } from '../../repo/strongLog.js';

/**
 * The lock for writing to the ledger. A command holds it for a moment, a voter as long as it runs.
 */
export const LEDGER_LOCK_PATH = 'strong/lock';
/** A sync waits this long for the ledger's lock. Then it leaves the records to a later sync. */
const SYNC_LOCK_TIMEOUT_MS = 500;
/**
 * A checkpoint of a large ledger is expensive. So the store writes one only when the entries since
 * the last checkpoint exceed this share of the items in the ledger's state.
 */
const REPLAYED_SHARE = 0.05;

/** What the store needs of a voter that runs in this process. */
export interface AttachedVoter {
  readonly ledger: Ledger;
  readonly id: MemberId;
  /** The last entry on the voter's disk. */
  readonly lastIndex: () => number;
  /**
   * Stops the voter, because its group has gone on without it. Doesn't wait for a turn of the
   * replica, since the caller is in one.
   */
  readonly supersede: (why: string, details?: WnError['details']) => Promise<void>;
}

type TakeResult = Awaited<ReturnType<StrongLogSyncPort['take']>>;

const NOTHING_TAKEN: TakeResult = { count: 0, upTo: 0 };

/** Returns the replica's `LedgerStore`, and creates it at the first call. */
export function ledgerStoreOf(replica: Replica): LedgerStore {
  const { ledgerStore } = replica;
  if (ledgerStore instanceof LedgerStore) return ledgerStore;
  return (replica.ledgerStore = new LedgerStore(replica));
}

/** Opens the replica's ledger for reading. */
export function openLedger(replica: Replica): Promise<Ledger> {
  return ledgerStoreOf(replica).open();
}

export class LedgerStore {
  /** Set while a voter runs in this process. That voter holds the lock and is the only writer. */
  voter: AttachedVoter | null = null;
  /** Stays open, because loading the state for each call would take most of the call's time. */
  private cached: Ledger | null = null;
  /**
   * Set while `append` runs. Readers get this ledger as it is: reading the file meanwhile would
   * show them entries that aren't durable yet.
   */
  private appending: Ledger | null = null;
  private readonly oneAtATime = semaphore(1);

  constructor(private readonly replica: Replica) {}

  /** The ledger for reading, with the entries that other processes have added. */
  open(): Promise<Ledger> {
    return this.load(false);
  }

  /**
   * Runs `work` to add entries, then applies them to the replica. `work` must not wait for the
   * network, because it holds the replica's lock and the ledger's, taken in this order.
   */
  async grow<T>(lockTimeoutMs: number, work: (ledger: Ledger) => Promise<T>): Promise<T> {
    const { replica } = this;
    let result!: T;
    let isReplaced = false;
    const underLocks = async (ledger: Ledger): Promise<StrongLogUpdate> => {
      const wasMovedAway = ledger.head().index === 0 && replica.strong.index > 0;
      result = await work(ledger);
      isReplaced = wasMovedAway && ledger.head().index > 0;
      // Reads the bases now, because a checkpoint drops the new entries from memory.
      const update = ledgerChangesAfter(ledger, replica.strong.index);
      const changes = update.changes.map((change) => ({ ...change }));
      const items = ledger.state.nodes.size + ledger.state.answered.size;
      if (ledger.unsaved > Math.max(COMMAND_CHECKPOINT_ENTRIES_MIN, REPLAYED_SHARE * items))
        await ledger.checkpoint();
      return { ...update, changes };
    };
    await replica.takeStrong(() => this.append(lockTimeoutMs, underLocks), lockTimeoutMs);
    // The replica still has the effects of the earlier ledger, which may have had other entries.
    if (isReplaced) await replica.transact(() => replica.renew(), lockTimeoutMs);
    return result;
  }

  /**
   * Runs `work` to add entries, under the ledger's lock alone. The replica lacks the new entries
   * until the next `grow`.
   */
  async append<T>(lockTimeoutMs: number, work: (ledger: Ledger) => Promise<T>): Promise<T> {
    const release = await waitForLock(this.replica.ports, lockTimeoutMs, LEDGER_LOCK_PATH);
    try {
      return await work(await this.load(true));
    } finally {
      this.appending = null;
      release();
    }
  }

  /**
   * The records that a sync sends. Leaves out entries that the replica lacks: another process may
   * be writing them, and a power cut could still undo that. Or a voter is still fetching the commits
   * that they rest on.
   */
  async recordsForSync(after: number, upTo = Infinity): Promise<StrongRecordBatch> {
    const records = await recordBatchAfter(
      await this.open(),
      after,
      Math.min(upTo, this.replica.strong.index),
    );
    const last = records.at(-1);
    const end = last === undefined ? null : decodeLedgerRecord(last);
    return { records, upTo: end?.record === 'certificate' ? end.certificate.index : after };
  }

  /**
   * Adds the records that a sync has received. A running voter gets its entries from its group
   * instead, but the records can show that it must stop. If the sync brings no commits, or some were
   * refused (`isWithoutCommits`), entries that rest on missing commits are left to a later sync.
   */
  async takeFromSync(
    after: number,
    records: readonly Uint8Array[],
    isWithoutCommits = false,
    isSource?: StorageSourceCheck,
  ): Promise<TakeResult> {
    const { replica, voter } = this;
    // The purge order travels with the commits.
    if (isWithoutCommits && hasUnlistedStandIn(replica, records)) return NOTHING_TAKEN;
    this.checkStandIns(records);
    const ledger = await this.open();
    const mayDiverge =
      voter !== null || after < Math.max(ledger.head().index, replica.strong.index);
    if (mayDiverge && containsNewRecovery(ledger, { after, records })) {
      return this.takeRecovery(after, records);
    }
    // Checks for a restored backup first. `wasRemoved` would throw if the restored voter has since
    // written entries that contradict these records.
    if (voter !== null && hasForgotten(voter, records)) {
      await giveUpSeat(replica.ports);
      await voter.supersede(
        'its data is older than what it has signed: a backup was restored',
        LOST_ENTRIES_ERROR_DETAILS,
      );
    } else if (voter !== null && wasRemoved(voter, after, records)) {
      await voter.supersede('this member was removed');
    }
    // Waiting for the voter's lock would be in vain, and would hold up all users of the replica.
    if (this.voter !== null) return NOTHING_TAKEN;
    const mustWait = (index: number, basis: () => Basis): boolean =>
      index > ledger.head().index && missingCommits(replica.history, basis()).size > 0;
    const ready = isWithoutCommits ? recordsBeforeWaitingEntry(after, records, mustWait) : records;
    const taken = await this.grow(SYNC_LOCK_TIMEOUT_MS, async (locked) => {
      // An anchor shows nobody its entries, and others check what it passes on.
      const isTrusted = replica.ports.isBare === true ? () => true : isSource;
      const settled = await locked.take(after, ready, isTrusted);
      replica.strong.hasUnconfirmed ||= locked.hasUnconfirmed;
      return settled;
    });
    return { count: taken.length, upTo: taken.at(-1)?.index ?? 0 };
  }

  /** No certificate covers what a stand-in says, so an order must list it. Throws `invalid`. */
  checkStandIns(records: readonly Uint8Array[]): void {
    if (hasUnlistedStandIn(this.replica, records))
      throw refusedRecordsError('an entry was replaced, and no purge here allows that');
  }

  /** Call this when the ledger's files are replaced. */
  forget(): void {
    this.cached = null;
  }

  /** Switches to the ledger of a recovered group, which may lack entries that this one has. */
  private async takeRecovery(after: number, records: readonly Uint8Array[]): Promise<TakeResult> {
    const { replica, voter } = this;
    const { ports } = replica;
    const genesis = this.genesis();
    const offered = { storage: ports.storage, genesis: genesisOf(genesis), after, records };
    if (voter !== null) {
      // Forged records must not stop a voter.
      if ((await prepareReplacementLedger(offered)) === null) return NOTHING_TAKEN;
      await voter.supersede('the group was recovered without this member');
    }
    return replica.transact(async () => {
      const release = await waitForLock(ports, SYNC_LOCK_TIMEOUT_MS, LEDGER_LOCK_PATH);
      try {
        const successor = await prepareReplacementLedger(offered);
        if (successor === null) return NOTHING_TAKEN;
        const before = replica.strong.index;
        const { index, loses, hasMove } = successor;
        if (hasMove) await raiseRepositoryFormat(ports.storage, FORMAT_WITH_MOVES);
        const put = (): Promise<void> => keepSeatWhileReplacingLedger(ports, successor.put);
        // Rebuilds the replica if it has effects of entries that the new ledger may lack. That
        // includes a ledger file that was moved away, for which `loses` is false.
        if (loses || after < before) await replica.renew(put);
        else await replica.takeStrong(() => put().then(() => ports.strong(before, genesis)));
        return { count: Math.max(1, index - before), upTo: index };
      } finally {
        release();
      }
    });
  }

  private async load(writer: boolean): Promise<Ledger> {
    const inUse = (): Ledger | null => this.voter?.ledger ?? this.appending;
    // Two concurrent reads of the file would add the same entries to the cached ledger twice.
    return inUse() ?? this.oneAtATime(async () => inUse() ?? this.readFile(writer));
  }

  private async readFile(writer: boolean): Promise<Ledger> {
    const { storage } = this.replica.ports;
    const genesis = this.genesis();
    if (this.cached === null || !(await this.cached.catchUp(writer))) {
      const beforeMove = (): Promise<void> => raiseRepositoryFormat(storage, FORMAT_WITH_MOVES);
      this.cached = await Ledger.open({ storage, genesis: genesisOf(genesis), writer, beforeMove });
    }
    if (writer) this.appending = this.cached;
    return this.cached;
  }

  private genesis(): Commit {
    const { genesis, ws } = this.replica;
    assert(genesis !== null, `the ledger of ${ws} was opened before its first commit arrived`);
    return genesis;
  }
}

export function hasUnlistedStandIn({ purges }: Replica, records: readonly Uint8Array[]): boolean {
  return standInsAmongRecords(records).some(({ original, data }) => !purges.lists(original, data));
}

/** The next records after an entry, up to a size limit. */
export function recordBatchAfter(
  ledger: Ledger,
  after: number,
  upTo?: number,
): Promise<readonly Uint8Array[]> {
  return ledger.records(after, STRONG_RECORDS_BATCH_BYTES, upTo);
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

/** The effects of the ledger in `storage` after an entry. */
export async function readStrongChangesAfter(
  storage: Storage,
  after: number,
  genesis: Commit,
): Promise<StrongLogUpdate> {
  const ledger = await Ledger.open({ storage, genesis: genesisOf(genesis), writer: false });
  return ledgerChangesAfter(ledger, after);
}

/** What the entries after `after` change in the replica. */
export function ledgerChangesAfter(ledger: Ledger, after: number): StrongLogUpdate {
  const { index, successions, configuration, entryHash } = ledger.state;
  const update = { index, changes: changesOf(ledger, after), successions };
  const storage = storageOf(configuration);
  if (storage === null) return update;
  const { seat, address } = storage;
  const head = toHex(entryHash);
  return { ...update, storage: { seat, address, since: configuration.index, head } };
}

function changesOf(ledger: Ledger, after: number): readonly StrongChange[] {
  const changes: StrongChange[] = [];
  for (const { index, request, author, timeMs, hlc, outcome } of ledger.effects(after)) {
    if (outcome.outcome !== 'accepted' || request === null) continue;
    if (hlc === null || author === null) continue;
    const effects = outcome.effects.filter(isOfWorknode);
    if (effects.length === 0) continue;
    let basis: Basis | undefined;
    changes.push({
      index,
      request,
      author,
      hlc,
      timeMs,
      effects,
      // Read on demand, because it may need the entry from disk, and views of the past don't use it.
      get basis(): Basis {
        return (basis ??= ledger.basisOf(index));
      },
    });
  }
  return changes;
}

function isOfWorknode(effect: Effect): effect is StrongEffect {
  return effect.effect !== 'configured';
}

/**
 * Finds damage in this copy's strong log. With `full`, evaluates the whole log again, and reads the
 * outcomes that are stored beside it.
 */
export async function checkLedger(replica: Replica, full: boolean): Promise<readonly LogProblem[]> {
  const { storage } = replica.ports;
  const { genesis } = replica;
  if (genesis === null || (await storage.size(LEDGER_LOG_PATH)) === null) return [];
  try {
    const checked = full ? withoutCheckpoint(storage) : storage;
    await Ledger.open({ storage: checked, genesis: genesisOf(genesis), writer: false });
    if (!full) return [];
    const ledger = await openLedger(replica);
    for (let index = ledger.head().index; index > 0; index--) ledger.settled(index);
    return [];
  } catch (error) {
    if (!(error instanceof WnError) || error.code !== 'damage') throw error;
    const offset = Number(error.details['offset'] ?? 0);
    return [
      { file: LEDGER_LOG_PATH, offset, what: error.message, remedy: error.hint ?? 'wn sync' },
    ];
  }
}

/** Hides the checkpoint, so that the ledger is evaluated from its start. */
function withoutCheckpoint(storage: Storage): Storage {
  return mappedStorage(storage, (path) => (path === 'strong/state' ? 'strong/none' : path));
}
