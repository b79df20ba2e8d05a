/**
 * Decides what wn's signals do to a claimed command. They don't interrupt wn itself until the claim
 * is released, so renewals, the last commit and its hook work as they do without a signal.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import type { Context, InterruptReason } from '../workspace/context.js';
import type { GuardedCommand } from '../workspace/guardedCommand.js';

/** After a second Ctrl-C, the time in which the command can abort by itself. */
const ABORT_MS = 1_000;
/** After a signal, the time to finish a renewal, confirm the claim for a commit, and release it. */
const HAND_IN_MS = 3 * STRONG_TIMEOUT_MS;

export class CommandStop {
  private readonly received = new Set<InterruptReason>();
  private hasInsisted = false;
  private hasCommandEnded = false;
  private cancelTimer: (() => void) | undefined;
  private readonly stopDiverting: () => void;

  constructor(
    private readonly context: Context,
    private readonly command: Pick<GuardedCommand, 'passOn' | 'kill'>,
    private readonly killAfterMs: number,
  ) {
    const forget = context.interruption.onInterrupt(() => command.kill());
    const undo = context.interruption.divert?.((reason) => this.receive(reason));
    this.stopDiverting = () => (forget(), undo?.());
  }

  get isRequested(): boolean {
    return this.received.size > 0;
  }

  commandEnded(): void {
    this.hasCommandEnded = true;
    this.limitHandIn();
  }

  /** Lets the first signal, if there was one, interrupt wn. */
  close(): void {
    this.cancelTimer?.();
    this.stopDiverting();
  }

  private receive(reason: InterruptReason): void {
    const isRepeated = this.received.has(reason);
    // Nobody insists by these: a terminal that closes sends several, and each write finds the pipe closed.
    if ((reason === 'SIGHUP' && isRepeated) || (reason === 'EPIPE' && this.isRequested)) return;
    if (this.hasInsisted) {
      this.command.kill();
      return this.close();
    }
    // A service manager sends SIGHUP after SIGTERM. The command must not get SIGTERM again.
    const isTold = reason !== 'SIGINT' && [...this.received].some((each) => each !== 'SIGINT');
    this.received.add(reason);
    this.hasInsisted = isRepeated;
    const signal = reason === 'SIGINT' ? reason : 'SIGTERM';
    // GitHub's SIGTERM after its SIGINT is no repetition, and must leave time for the release.
    if (isRepeated) this.command.passOn(signal, { withinMs: ABORT_MS });
    else if (!isTold)
      this.command.passOn(signal, { withinMs: this.killAfterMs, waitsAfterKey: true });
    this.limitHandIn();
  }

  private limitHandIn(): void {
    if (this.hasCommandEnded && this.isRequested)
      this.cancelTimer ??= this.context.clock.after(HAND_IN_MS, () => this.close());
  }
}
