/**
 * Applies a running voter's new entries to the replica, in the background, so that the voter never
 * waits for the replica's lock. First fetches the commits that the entries rest on. If they can't
 * be fetched now, or the replica can't be written, tries again later.
 *
 * A busy voter applies entries in larger batches. A job writes its worknode several times in quick
 * succession, and a batch folds and stores that worknode only once.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { mergeBases } from '../../consensus/strong/basis.js';
import { isWriteBlocked, sleep, waitAtMost } from '../../core/retry.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import type { Replica } from '../../repo/replica.js';
import { ledgerChangesAfter } from '../workspace/ledgerChanges.js';
import type { ExclusiveWriteRunner } from './ledgerCopy.js';
import type { VoterCommits } from './voterCommits.js';

const RETRY_MS = 1_000;
/** After a batch, the applier pauses so many times as long as the batch took, within limits. */
const PAUSE_FACTOR = 20;
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 400;

export interface ApplierOptions {
  readonly replica: Replica;
  /** Runs the writes that apply new entries to the replica. */
  readonly write: ExclusiveWriteRunner;
  /** Exchanges the commits that requests rest on with the other voters. */
  readonly commits: VoterCommits;
}

export class LedgerApplier {
  private hasNewEntries = false;
  private running: Promise<void> | null = null;
  private isFinishing = false;
  private isCancelled = false;
  /** Set during the pause after a batch. */
  private pause: WakeableSleep | null = null;
  private readonly batchWaiters: (() => void)[] = [];

  constructor(
    private readonly options: ApplierOptions,
    private readonly ledger: Ledger,
    private readonly failed: (error: unknown) => void,
  ) {}

  /** Call this when the ledger has new entries. */
  schedule(): void {
    this.hasNewEntries = true;
    this.running ??= this.run();
  }

  /** Applies the entries that only wait for the end of a pause. Doesn't wait long for other voters. */
  async hurry(): Promise<void> {
    if (this.pause === null || !this.hasNewEntries) return;
    const applied = new Promise<void>((resolve) => this.batchWaiters.push(resolve));
    this.pause.ring();
    await waitAtMost(this.options.replica.ports.clock, PAUSE_MS_MAX, applied);
  }

  /** Resolves once the replica has all entries of the ledger, or can't be written. */
  async finish(): Promise<void> {
    this.isFinishing = true;
    this.pause?.ring();
    while (this.running !== null && !this.isCancelled) await this.running;
  }

  /** Call this when another ledger has replaced this one. No more of its entries are applied. */
  cancel(): void {
    this.isCancelled = true;
    this.pause?.ring();
  }

  private async run(): Promise<void> {
    const { clock } = this.options.replica.ports;
    while (this.hasNewEntries) {
      this.hasNewEntries = false;
      try {
        const tookMs = await this.apply();
        for (const resolve of this.batchWaiters.splice(0)) resolve();
        if (tookMs !== null) {
          await this.pauseAfter(tookMs);
          continue;
        }
      } catch (error) {
        if (!isWriteBlocked(error)) {
          this.failed(error);
          break;
        }
      }
      if (this.isFinishing) break;
      this.hasNewEntries = true;
      await sleep(clock, RETRY_MS);
    }
    this.running = null;
  }

  private async pauseAfter(tookMs: number): Promise<void> {
    if (this.isFinishing || this.isCancelled) return;
    this.pause = new WakeableSleep(this.options.replica.ports.clock);
    await this.pause.sleep(Math.min(PAUSE_MS_MIN + PAUSE_FACTOR * tookMs, PAUSE_MS_MAX));
    this.pause = null;
  }

  /**
   * Applies the entries that the ledger has now, and returns how long the writing took. Null if their
   * commits couldn't be fetched.
   */
  private async apply(): Promise<number | null> {
    const { replica, write, commits } = this.options;
    const { ledger } = this;
    const update = ledgerChangesAfter(ledger, replica.strong.index);
    const basis = mergeBases(update.changes.map((change) => change.basis ?? new Map()));
    if (!(await commits.fetch(ledger.state.configuration, basis))) return null;
    return write(async () => {
      if (this.isCancelled) return 0;
      const { clock } = replica.ports;
      const startMs = clock.monotonicMs();
      await replica.takeStrong(() => {
        // Another process may have applied entries meanwhile.
        const applied = replica.strong.index;
        const changes = update.changes.filter(({ index }) => index > applied);
        return Promise.resolve({ ...update, index: Math.max(update.index, applied), changes });
      });
      return clock.monotonicMs() - startMs;
    });
  }
}
