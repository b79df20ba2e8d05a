/** A job's turn to deploy: its claim on `deploy.md`, and the signals that may end the turn early. */
import { nullOn, WnError } from '../../core/errors.js';
import type { GuardedCommand } from '../workspace/guardedCommand.js';
import { CommandStop } from '../claims/commandStop.js';
import { LeaseKeeper, type KeptClaim, type ClaimWithLease } from '../claims/keeper.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { LOCK_FILE } from '../../tree/follow/moveRecord.js';

/** After a kill, the next job waits for as long as the lease. */
export const TURN_TERMS = { leaseMs: 2 * 60_000, waitMs: 10 * 60_000 } as const;
/** GitHub kills a cancelled job after ten seconds, and the tags must be back by then. */
const TEST_STOP_MS = 1_000;

export class DeployTurn {
  /** For the steps that a signal or the loss of the claim may cut short. Moves use the usual context. */
  readonly stoppable: Context;
  /** The test that is running. */
  test: GuardedCommand | null = null;
  /** Set once another job may have the turn. */
  loss: WnError | null = null;
  private readonly stopped = new AbortController();
  private readonly signals: CommandStop;
  private keeper: LeaseKeeper | null = null;

  constructor(
    private readonly context: Context,
    readonly token: number,
  ) {
    const { interruption } = context;
    const passOn: GuardedCommand['passOn'] = (signal) => {
      this.stopped.abort();
      this.test?.passOn(signal, { withinMs: TEST_STOP_MS });
    };
    this.signals = new CommandStop(context, { passOn, kill: () => this.test?.kill() }, 0);
    this.stoppable = {
      ...context,
      interruption: {
        signal: AbortSignal.any([this.stopped.signal, interruption.signal]),
        reason: undefined,
        onInterrupt: (cleanup, graceMs) => interruption.onInterrupt(cleanup, graceMs),
        ignoreClosedOutput: () => interruption.ignoreClosedOutput(),
      },
    };
  }

  /** Renews a claim that this job has made, and releases it at the end. */
  keep(kept: KeptClaim, held: Pick<ClaimWithLease, 'claimed' | 'sinceMs' | 'timeoutMs'>): void {
    const terms = { ...held, leaseMs: TURN_TERMS.leaseMs };
    this.keeper = new LeaseKeeper(this.context, kept, terms, () => this.lose());
  }

  get isCancelled(): boolean {
    return this.signals.isRequested || this.context.interruption.reason !== undefined;
  }

  /** Throws `fenced`. */
  requireClaim(): void {
    if (this.loss !== null) throw this.loss;
  }

  /** Like `requireClaim`, and throws `interrupted` after a signal. */
  requireGoingOn(): void {
    this.requireClaim();
    if (this.isCancelled) throw interruptedError();
  }

  /** Releases the claim. Its loss is no error here: each move has checked the claim itself. */
  async end(): Promise<void> {
    this.signals.commandEnded();
    try {
      await this.keeper?.end(this.isCancelled).catch(nullOn('fenced'));
    } finally {
      this.signals.close();
    }
  }

  private lose(): void {
    this.loss = new WnError('fenced', `the claim on ${LOCK_FILE} was lost`);
    this.stopped.abort();
    this.test?.stop('SIGTERM', TEST_STOP_MS);
  }
}
