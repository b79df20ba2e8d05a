/** This repository's copy of the group's ledger. Adds new entries and applies them to the replica. */
import type { DeciderConnection } from '../../consensus/driver/decider.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { WnError } from '../../core/errors.js';
import { growLedger, openLedger, writeLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';

/** Runs writes to a replica that others in this process share. Also updates the files. */
export type RunWrite = <T>(work: () => Promise<T>) => Promise<T>;

export class LedgerCopy {
  constructor(
    readonly repository: Repository,
    private readonly lockTimeoutMs: number,
    /** Null if nobody else in this process uses the replica. */
    private readonly inTurn: RunWrite | null,
  ) {}

  /** Changes the replica or the files, in turns if others in this process share them. */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.inTurn === null ? work() : this.inTurn(work);
  }

  /** The ledger as it is now. Throws `no_quorum` until the workspace's history has arrived. */
  async open(): Promise<Ledger> {
    const { replica } = this.repository;
    if (replica.genesis === null) throw missingHistory();
    return openLedger(replica);
  }

  /** Runs `work` to add entries, while holding the writer's lock. It mustn't wait for others. */
  async grow<T>(work: (ledger: Ledger) => Promise<T>): Promise<T> {
    const { replica, work: files } = this.repository;
    // Commits the earlier lines of a batch first, so that their changes are signed in their
    // author's name.
    await files.flushGroup();
    return this.write(() => growLedger(replica, this.lockTimeoutMs, work));
  }

  /** Like `grow`, but leaves the replica alone, and so doesn't wait for its writers. */
  append<T>(work: (ledger: Ledger) => Promise<T>): Promise<T> {
    return writeLedger(this.repository.replica, this.lockTimeoutMs, work);
  }

  /** Writes the group's decisions to the files on disk. */
  async updateFiles(): Promise<void> {
    await this.write(() => Promise.resolve(this.repository.work.updateFiles()));
  }

  /**
   * Fetches the ledger from `end`, at least up to entry `upTo`. Writes changed files at once,
   * because the owner of a new claim reads the task next.
   */
  async takeFrom(end: DeciderConnection, upTo: number, timeoutMs: number): Promise<void> {
    const { replica, work } = this.repository;
    const before = replica.strong.index;
    while ((await this.open()).head().index < upTo) {
      const isMore = await this.takeNext(end, timeoutMs);
      if (!isMore && (await this.open()).head().index < upTo) {
        throw new WnError('unreachable', 'the ledger that was promised did not come');
      }
    }
    const isShared = this.inTurn !== null;
    // Another process may have fetched these entries already, without applying them yet.
    if (!isShared) replica.catchUp();
    if (replica.strong.index < upTo) await this.grow(() => Promise.resolve());
    if (replica.strong.index > before && !isShared) await work.updateFiles();
  }

  /** Fetches everything that `end` has, committed or not. */
  async takeAll(end: DeciderConnection, timeoutMs: number): Promise<void> {
    while (await this.takeNext(end, timeoutMs));
  }

  /** False if `end` has no further entries that belong to this ledger. */
  private async takeNext(end: DeciderConnection, timeoutMs: number): Promise<boolean> {
    const { index } = (await this.open()).head();
    const records = await end.records(index, { timeoutMs, hops: 0 });
    if (records.length === 0) return false;
    return (await this.grow((ledger) => ledger.take(index, records))).length > 0;
  }
}

/** For a copy that lacks the workspace's first commit. */
export function missingHistory(): WnError {
  return new WnError('no_quorum', 'the history of this workspace is not here yet', {
    hint: 'nothing was changed; fetch it first: wn pull',
  });
}
