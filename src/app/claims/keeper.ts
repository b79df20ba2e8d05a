/**
 * Keeps a claim while a command runs. Renews it after each third of the usable lease, and releases
 * it when the command ends. If the claim is lost, or can't be renewed in time, stops the command
 * before anybody else can start.
 */
import { WnError } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { CLAIM_COMMAND_STOP_GRACE_MS, STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { RENEWALS_PER_LEASE } from '../../core/limits.js';
import type { Clock } from '../../core/ports.js';
import { every } from '../../core/retry.js';
import { notice, type Context } from '../workspace/context.js';
import { toWnError } from '../workspace/failure.js';
import type { ClaimResult, LeaseOptions } from './claims.js';

/** The time for the group to confirm a claim that may have expired while this machine slept. */
const CONFIRM_AFTER_SLEEP_MS = 10_000;
/**
 * The share of a lease that must be left when the command has ended. It covers differences between
 * clocks, and delays on busy machines.
 */
const MARGIN_SHARE = 1 / 20;
/** The largest share of a lease that the command gets to exit between SIGTERM and SIGKILL. */
const STOP_SHARE = 1 / 4;

/** A claim that this process holds, with its lease options. */
export interface ClaimWithLease extends LeaseOptions {
  readonly claimed: ClaimResult;
  /**
   * The monotonic time just before the claim was requested. The lease counts from this time, so it
   * ends for this process before it ends for the group.
   */
  readonly sinceMs: number;
  /** The time that the claim's command gets between SIGTERM and SIGKILL. */
  readonly killAfterMs?: number | undefined;
}

export function killAfterMsOf({ killAfterMs }: ClaimWithLease): number {
  return killAfterMs ?? CLAIM_COMMAND_STOP_GRACE_MS;
}

/** What a keeper asks of the group about its claim. */
export interface KeptClaim {
  /** Returns the monotonic time from which the lease counts now. Throws `fenced`. */
  renew(timeoutMs: number): Promise<number>;
  /** Releases the claim. Throws `fenced`. */
  giveUp(timeoutMs: number): Promise<void>;
  /** True if the claim has ended because its holder has released it, as a command may do. */
  wasEndedHere(): Promise<boolean>;
}

export class LeaseKeeper {
  /** The reason why `end` couldn't release the claim. */
  releaseFault: WnError | null = null;
  private renewing: Promise<void> = Promise.resolve();
  private cancelRenewal: () => void = () => undefined;
  private cancelStop: () => void = () => undefined;
  private readonly stopSleepWatch: () => void;
  private isRenewing = false;
  /** The monotonic time at which the machine last woke. */
  private wokeMs = -Infinity;
  /** The command must have ended by this monotonic time. */
  private deadlineMs = 0;
  private until: string;
  private state: 'held' | 'lost' | 'given up' | 'ended' = 'held';
  /** The reason why the last renewal failed. */
  private fault: WnError | null = null;

  /**
   * `stop` must end the command within the given time. The keeper calls it when the claim is lost
   * or about to end.
   */
  constructor(
    private readonly context: Context,
    private readonly kept: KeptClaim,
    private readonly held: ClaimWithLease,
    private readonly stop: (withinMs: number) => void,
  ) {
    this.until = held.claimed.until;
    this.stopSleepWatch = watchMachineSleep(context.clock, (ms) => this.afterSleep(ms));
    this.countFrom(held.sinceMs);
    this.scheduleRenewal();
  }

  /**
   * Releases the claim after the command has ended. Throws `fenced` if the claim was lost while the
   * command ran.
   */
  async end(isInterrupted = this.context.interruption.reason !== undefined): Promise<void> {
    const { state } = this;
    this.stopTimers('ended');
    await this.renewing;
    if (state === 'lost') throw this.lost();
    if (state === 'held') await this.giveUp(isInterrupted);
  }

  /** Lets the claim expire, as if this process had died. */
  abandon(): void {
    this.stopTimers('ended');
  }

  /** True if so little of the lease is left that the command must be stopped now. */
  get isLate(): boolean {
    return this.leftMs <= this.stopMs;
  }

  private get stopMs(): number {
    return Math.min(killAfterMsOf(this.held), this.held.leaseMs * STOP_SHARE);
  }

  private get leftMs(): number {
    return this.deadlineMs - this.context.clock.monotonicMs();
  }

  private countFrom(sinceMs: number): void {
    // A renewal from before a sleep says nothing about the time that is left now.
    if (sinceMs >= this.wokeMs) this.setDeadline(sinceMs + this.held.leaseMs * (1 - MARGIN_SHARE));
  }

  /** Asks the group before it stops the command, because the clock may only have been set. */
  private afterSleep(sleptMs: number): void {
    this.wokeMs = this.context.clock.monotonicMs();
    const earliestMs = this.wokeMs + CONFIRM_AFTER_SLEEP_MS + this.stopMs;
    this.setDeadline(Math.min(this.deadlineMs, Math.max(earliestMs, this.deadlineMs - sleptMs)));
    this.cancelRenewal();
    if (!this.isRenewing) this.startRenewal();
  }

  /** Schedules the stop by a timer of its own, so that it happens even while a renewal hangs. */
  private setDeadline(deadlineMs: number): void {
    this.deadlineMs = deadlineMs;
    this.cancelStop();
    const { clock } = this.context;
    this.cancelStop = clock.after(this.leftMs - this.stopMs, () => this.lose());
  }

  private lose(): void {
    this.stopTimers('lost');
    this.stop(Math.min(this.stopMs, this.leftMs));
  }

  private stopTimers(state: typeof this.state): void {
    this.state = state;
    this.stopSleepWatch();
    this.cancelRenewal();
    this.cancelStop();
  }

  private scheduleRenewal(): void {
    this.isRenewing = false;
    const leftMs = Math.max(this.leftMs - this.stopMs, 0);
    this.cancelRenewal = this.context.clock.after(leftMs / RENEWALS_PER_LEASE, () =>
      this.startRenewal(),
    );
  }

  private startRenewal(): void {
    this.isRenewing = true;
    this.renewing = this.renew();
  }

  private async renew(): Promise<void> {
    const { held } = this;
    const { clock } = this.context;
    const timeoutMs = Math.min(held.timeoutMs, this.leftMs - this.stopMs);
    try {
      const sinceMs = await this.kept.renew(timeoutMs);
      if (this.state !== 'held') return;
      const leftMs = sinceMs + held.leaseMs - clock.monotonicMs();
      this.until = showWallTime(Math.floor(clock.wallMs() + leftMs));
      this.countFrom(sinceMs);
    } catch (error) {
      this.fault = toWnError(error);
      if (this.state !== 'held') return;
      // If the user released the task meanwhile, the command continues without the claim.
      if (await this.endedByThisDevice(this.fault)) return this.stopTimers('given up');
      if (this.fault.code === 'fenced') return this.lose();
    }
    this.scheduleRenewal();
  }

  private async giveUp(isInterrupted: boolean): Promise<void> {
    const { claimed, timeoutMs } = this.held;
    const waitMs = isInterrupted ? Math.min(timeoutMs, STRONG_TIMEOUT_MS) : timeoutMs;
    try {
      await this.kept.giveUp(waitMs);
    } catch (error) {
      this.fault = toWnError(error);
      const { code, message, details } = this.fault;
      if (typeof details['until'] === 'string') this.until = details['until'];
      if (code === 'damage' || code === 'internal') throw this.fault;
      if (code !== 'fenced') {
        this.releaseFault = this.fault;
        return notice(
          this.context,
          `${claimed.path} stays claimed until ${this.until}: ${message}`,
        );
      }
      // If the deadline has passed, the lease may simply have expired after the command ended.
      // Before the deadline, `fenced` means that the claim was lost, unless this device ended it.
      if (await this.endedByThisDevice(this.fault)) return;
      if (this.leftMs > 0) throw this.lost();
      this.releaseFault = this.fault;
    }
  }

  private async endedByThisDevice({ code }: WnError): Promise<boolean> {
    return code === 'fenced' && (await this.kept.wasEndedHere());
  }

  private lost(): WnError {
    const why = this.fault === null ? '' : `: ${this.fault.message}`;
    const { path } = this.held.claimed;
    return new WnError('fenced', `the claim on ${path} was lost while the command ran${why}`, {
      hint: 'the command has ended; somebody else may have the task: look at it before you claim it again',
      details: this.fault?.details ?? {},
      cause: this.fault,
    });
  }
}

const SLEEP_CHECK_MS = 1_000;
const SLEEP_MS_MIN = 1_000;

/**
 * On Linux, timers and the monotonic clock stand still while the machine sleeps. The wall clock
 * doesn't. Calls `woke` with the time that the monotonic clock has missed. A wall clock that was
 * set forward looks the same. Returns a function that stops the watch.
 */
function watchMachineSleep(clock: Clock, woke: (sleptMs: number) => void): () => void {
  const offsetMs = (): number => clock.wallMs() - clock.monotonicMs();
  let lastOffsetMs = offsetMs();
  return every(clock, SLEEP_CHECK_MS, () => {
    const sleptMs = offsetMs() - lastOffsetMs;
    lastOffsetMs += sleptMs;
    if (sleptMs >= SLEEP_MS_MIN) woke(sleptMs);
  });
}
