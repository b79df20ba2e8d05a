/**
 * A repository's ledger on disk. `LedgerStore` keeps it open, lets one writer at a time add
 * entries, and applies them to the replica. Commands, syncs and a running voter all go through it.
 */
import { assert, orNull, WnError, rethrowIfBug } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import {
  STRONG_RECORDS_BATCH_BYTES,
  COMMAND_CHECKPOINT_ENTRIES_MIN,
} from '../../consensus/limits.js';
import { FORMAT_WITH_MOVES } from '../../core/model/op.js';
import { semaphore } from '../../core/pool.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { Ledger, type LedgerDamageHandler } from '../../consensus/ledger/ledger.js';
import { standInsAmongRecords } from '../../consensus/ledger/recordBases.js';
import { refusedRecordsError } from '../../consensus/ledger/stagedAppend.js';
import type { MemberId } from '../../consensus/strong/types.js';
import { raiseRepositoryFormat } from '../../repo/config/api.js';
import { LEDGER_DAMAGE_DETAILS, type StrongLogUpdate } from '../../repo/strong/api.js';
import { waitForLock } from '../../repo/lock.js';
import type { Replica } from '../../repo/replica.js';
import { ledgerChangesAfter } from './ledgerChanges.js';
import {
  contradictsIndex,
  damageNotes,
  exposeUnreadableEntry,
  firstUnreadableEntry,
  isBehindIndex,
  lacksEntries,
  noteLossOfVoter,
  recordLedgerDamage,
  setAside,
  takeSetAside,
} from './ledgerDamage.js';

/**
 * The lock for writing to the ledger. A command holds it for a moment, a voter as long as it runs.
 */
export const LEDGER_LOCK_PATH = 'strong/lock';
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
  /** The voter checks the records, and adds them to its ledger in the background. */
  readonly offerRecords: (after: number, records: readonly Uint8Array[]) => void;
  /**
   * Stops the voter, because its group has gone on without it. Doesn't wait for a turn of the
   * replica, since the caller is in one.
   */
  readonly supersede: (why: string, details?: WnError['details']) => Promise<void>;
}

/** Only for a replica on the ports of `createDiskPorts`. */
export function ledgerStoreOf({ ledger }: Replica): LedgerStore {
  assert(ledger instanceof LedgerStore, 'this replica has no ledger on disk');
  return ledger;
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

  private intactUpTo = Infinity;
  /** The last write that notes damage. */
  private noting: Promise<void> = Promise.resolve();
  private readonly onDamage: LedgerDamageHandler;

  constructor(private readonly replica: Replica) {
    const notes = damageNotes(replica.ports.storage, (written) => (this.noting = written));
    this.onDamage = {
      ...notes,
      beforeCut: (ledger, rest) => setAside(replica, ledger, rest),
      indexDamaged: () => {
        notes.indexDamaged();
        this.forget();
        // Otherwise the voter's next checkpoint would build on the damaged files.
        void this.voter?.supersede('an index of its strong log is damaged', LEDGER_DAMAGE_DETAILS);
      },
    };
  }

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
      const { index: before, group } = ledger.state;
      const [wasBehind, lacked] = [before < replica.strong.index, lacksEntries(replica, ledger)];
      result = await work(ledger);
      if (lacked) await takeSetAside(replica, ledger);
      isReplaced = wasBehind && contradictsIndex(replica, ledger, before);
      if (lacked)
        await recordLedgerDamage(
          replica,
          ledger,
          !isReplaced && ledger.state.group.id === group.id,
        );
      // Reads the bases now, because a checkpoint drops the new entries from memory.
      const update = ledgerChangesAfter(ledger, replica.strong.index);
      const changes = update.changes.map((change) => ({ ...change }));
      const items = ledger.state.nodes.size + ledger.state.answered.size;
      if (ledger.unsaved > Math.max(COMMAND_CHECKPOINT_ENTRIES_MIN, REPLAYED_SHARE * items))
        await ledger.checkpoint();
      return { ...update, changes };
    };
    await replica.takeStrong(() => this.append(lockTimeoutMs, underLocks), lockTimeoutMs);
    // The replica still has the effects of the lost entries, which were other ones.
    if (isReplaced) await replica.transact(() => replica.renew(), lockTimeoutMs);
    if (this.intactUpTo !== Infinity) await this.prepare();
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

  /** Looks at the ledger before a sync. If that fails, the sync goes on with the commits. */
  async prepare(): Promise<void> {
    const { replica } = this;
    const ledger = await this.open().catch(rethrowIfBug);
    if (ledger instanceof WnError) return;
    const end = isBehindIndex(replica, ledger) ? ledger.head().index : Infinity;
    this.intactUpTo = Math.min(end, firstUnreadableEntry(replica.ports.storage) - 1);
  }

  /** The entry after which the ledger is damaged or missing, as last seen. Infinity if it is whole. */
  get heldUpTo(): number {
    return this.intactUpTo;
  }

  /** Null if the ledger isn't open, or lacks the entry. */
  entryHashIfOpen(index: number): Uint8Array | null {
    const ledger = this.voter?.ledger ?? this.cached;
    if (ledger === null || index > ledger.head().index) return null;
    return orNull(() => ledger.entryHash(index));
  }

  /** Call this when another copy offers the entries. The ledger then ends before the damaged one. */
  async setAsideUnreadable(): Promise<void> {
    const { storage } = this.replica.ports;
    if (firstUnreadableEntry(storage) === Infinity) return;
    await this.voter?.supersede('its strong log is damaged', LEDGER_DAMAGE_DETAILS);
    await exposeUnreadableEntry(storage);
    this.forget();
    // Notes how far the ledger went. If another process has the lock, the next writer does.
    await this.grow(0, () => Promise.resolve()).catch(rethrowIfBug);
    await this.prepare();
  }

  /** Opens the ledger for a voter, which holds the lock. */
  async openForVoter(): Promise<Ledger> {
    await this.noting;
    return this.openFile(true);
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

  private async load(writer: boolean): Promise<Ledger> {
    const inUse = (): Ledger | null => this.voter?.ledger ?? this.appending;
    // Two concurrent reads of the file would add the same entries to the cached ledger twice.
    return inUse() ?? this.oneAtATime(async () => inUse() ?? this.readFile(writer));
  }

  private async readFile(writer: boolean): Promise<Ledger> {
    await this.noting;
    let ledger = this.cached;
    if (ledger === null || !(await ledger.catchUp(writer)))
      ledger = this.cached = await this.openFile(writer);
    if (writer) this.appending = ledger;
    return ledger;
  }

  private async openFile(writer: boolean): Promise<Ledger> {
    const { storage } = this.replica.ports;
    const beforeMove = (): Promise<void> => raiseRepositoryFormat(storage, FORMAT_WITH_MOVES);
    const genesis = genesisOf(this.genesis());
    const { onDamage } = this;
    const ledger = await Ledger.open({ storage, genesis, writer, beforeMove, onDamage });
    await noteLossOfVoter(this.replica, ledger);
    return ledger;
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
