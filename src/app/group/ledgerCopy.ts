/**
 * This repository's copy of the ledger, as deciders use it. Adds entries while no other task of
 * this process writes, fetches entries from elsewhere, and keeps the files up to date.
 */
import { say } from '../../core/phrase.js';
import { wn } from '../../core/hints/commandLine.js';
import type { CallOptions, Decider } from '../../consensus/driver/decider.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { WnError } from '../../core/errors.js';
import type { MaterialiseResult } from '../../tree/write/materialise.js';
import { ledgerStoreOf, type LedgerStore } from '../workspace/ledger.js';
import { checkNoRevokedFounder } from '../workspace/revokedFounder.js';
import type { Repository } from '../workspace/repository.js';

/** Runs a write to the replica or the files, once no other writer of this process is at work. */
export type ExclusiveWriteRunner = <T>(work: () => Promise<T>) => Promise<T>;

/** Where entries come from. */
export type RecordSource = Pick<Decider, 'records'>;

export class LedgerCopy {
  readonly store: LedgerStore;

  constructor(
    readonly repository: Repository,
    private readonly lockTimeoutMs: number,
    readonly write: ExclusiveWriteRunner,
    /** False if another task of this process keeps the files on disk up to date. */
    private readonly updatesFiles: boolean,
  ) {
    this.store = ledgerStoreOf(repository.replica);
  }

  /** The ledger as it is now. Throws `no_quorum` until the workspace's history has arrived. */
  async open(): Promise<Ledger> {
    if (this.repository.replica.genesis === null) throw missingHistoryError();
    return this.store.open();
  }

  /** Like `LedgerStore.grow`, but first waits for the other writers of this process. */
  async grow<T>(work: (ledger: Ledger) => Promise<T>): Promise<T> {
    await this.flushBatch();
    return this.write(() => this.store.grow(this.lockTimeoutMs, work));
  }

  /** Like `grow`, but leaves the replica alone, and so doesn't wait for its writers. */
  append<T>(work: (ledger: Ledger) => Promise<T>): Promise<T> {
    return this.store.append(this.lockTimeoutMs, work);
  }

  /**
   * Signs and writes the earlier lines of `wn batch`. Applying entries flushes the replica without
   * a key, which fails while commits wait to be signed.
   */
  async flushBatch(): Promise<void> {
    await this.repository.work.flushGroup();
  }

  /** Writes the group's decisions to the files on disk. */
  updateFiles(): Promise<MaterialiseResult> {
    return this.write(() => this.repository.work.updateFiles());
  }

  /**
   * Fetches the ledger from `source`, at least up to entry `index`. Writes changed files at once,
   * because the owner of a new claim reads the task next.
   */
  async fetchUpTo(source: RecordSource, index: number, options: CallOptions): Promise<void> {
    const { replica } = this.repository;
    const before = replica.strong.index;
    while ((await this.open()).head().index < index) {
      const hasGrown = await this.fetchNext(source, options);
      if (!hasGrown && (await this.open()).head().index < index) {
        throw new WnError('unreachable', 'the ledger that was promised did not come');
      }
    }
    // Another process may have fetched these entries already, without applying them yet.
    if (this.updatesFiles) replica.catchUp();
    if (replica.strong.index < index) await this.grow(() => Promise.resolve());
    if (replica.strong.index > before && this.updatesFiles) await this.updateFiles();
  }

  /** Writes what a storage has brought to the files, unless the owner of a shared replica does. */
  async showFetched(): Promise<void> {
    const { replica } = this.repository;
    if (this.updatesFiles && replica.dirtyNodes().length > 0) await this.updateFiles();
  }

  /**
   * Fetches every entry that `source` has, without asking the group whether there are more. That is
   * for a recovery, so it also takes entries that a storage has lost.
   */
  async fetchAll(source: RecordSource, options: CallOptions): Promise<void> {
    while (await this.fetchNext(source, options, true));
  }

  /** False if `source` has no further entries that belong to this ledger. */
  private async fetchNext(
    source: RecordSource,
    options: CallOptions,
    isTrusted = false,
  ): Promise<boolean> {
    const { index } = (await this.open()).head();
    const records = await source.records(index, options);
    if (records.length === 0) return false;
    this.store.checkStandIns(records);
    checkNoRevokedFounder(this.repository.replica, await this.open(), { after: index, records });
    await this.grow((ledger) => ledger.take(index, records, () => isTrusted));
    return (await this.open()).head().index > index;
  }
}

/** The error for a copy that lacks the workspace's first commit. */
export function missingHistoryError(): WnError {
  return new WnError('no_quorum', 'the history of this workspace is not here yet', {
    safe: 'nothing was changed',
    hint: say`fetch it first: ${wn('pull')}`,
  });
}
