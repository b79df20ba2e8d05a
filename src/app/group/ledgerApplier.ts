/**
 * Applies a running voter's new entries to the replica, in the background, so that the voter never
 * waits for the replica's lock. If the replica can't be written now, tries again later.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { isWriteBlocked, sleep } from '../../core/retry.js';
import type { Replica } from '../../repo/replica.js';
import { ledgerChangesAfter } from '../workspace/ledger.js';
import type { ExclusiveWriteRunner } from './ledgerCopy.js';

const RETRY_MS = 1_000;

export class LedgerApplier {
  private hasNewEntries = false;
  private running: Promise<void> | null = null;
  private isFinishing = false;
  private isCancelled = false;

  constructor(
    private readonly replica: Replica,
    private readonly write: ExclusiveWriteRunner,
    private readonly ledger: Ledger,
    private readonly failed: (error: unknown) => void,
  ) {}

  /** Call this when the ledger has new entries. */
  schedule(): void {
    this.hasNewEntries = true;
    this.running ??= this.run();
  }

  /** Resolves once the replica has all entries of the ledger, or can't be written. */
  async finish(): Promise<void> {
    this.isFinishing = true;
    while (this.running !== null && !this.isCancelled) await this.running;
  }

  /** Call this when another ledger has replaced this one. No more of its entries are applied. */
  cancel(): void {
    this.isCancelled = true;
  }

  private async run(): Promise<void> {
    const { replica, ledger } = this;
    while (this.hasNewEntries) {
      this.hasNewEntries = false;
      try {
        await this.write(async () => {
          if (this.isCancelled) return;
          await replica.takeStrong(() =>
            Promise.resolve(ledgerChangesAfter(ledger, replica.strong.index)),
          );
        });
      } catch (error) {
        if (!isWriteBlocked(error)) this.failed(error);
        if (!isWriteBlocked(error) || this.isFinishing) break;
        this.hasNewEntries = true;
        await sleep(replica.ports.clock, RETRY_MS);
      }
    }
    this.running = null;
  }
}
