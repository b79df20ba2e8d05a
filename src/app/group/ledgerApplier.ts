/**
 * Applies new entries of a ledger to the replica, in the replica's turns. If the replica can't be
 * written now, tries again later; the ledger keeps the entries.
 */
import { isWriteBlocked, sleep } from '../../core/retry.js';
import { STRONG_FOLD_AGAIN_MS } from '../../consensus/limits.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { SharedReplica } from '../../sync/shared.js';
import { takenFrom } from '../workspace/ledger.js';

export class LedgerApplier {
  private unfolded = false;
  private running: Promise<void> | null = null;
  private ended = false;
  private dropped = false;

  constructor(
    private readonly shared: SharedReplica,
    private readonly ledger: Ledger,
    private readonly failed: (error: unknown) => void,
  ) {}

  /** Call this when the ledger has new entries. */
  begin(): void {
    this.unfolded = true;
    this.running ??= this.run()
      .catch(this.failed)
      .finally(() => (this.running = null));
  }

  /** Resolves once the replica has all entries of the ledger, or can't be written. */
  async end(): Promise<void> {
    this.ended = true;
    while (this.running !== null && !this.dropped) await this.running;
  }

  /** Call this when another ledger has replaced this one. No more of its entries are applied. */
  drop(): void {
    this.dropped = true;
  }

  private async run(): Promise<void> {
    const { shared, ledger } = this;
    const { replica } = shared;
    while (this.unfolded) {
      this.unfolded = false;
      try {
        await shared.write(async () => {
          if (this.dropped) return;
          await replica.takeStrong(() => Promise.resolve(takenFrom(ledger, replica.strong.index)));
        });
        shared.announce();
      } catch (error) {
        if (!isWriteBlocked(error)) throw error;
        if (this.ended) return;
        this.unfolded = true;
        const { clock } = replica.ports;
        await sleep(clock, STRONG_FOLD_AGAIN_MS);
      }
    }
  }
}
