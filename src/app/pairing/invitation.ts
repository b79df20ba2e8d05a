/**
 * The inviter's rules for its callers: three tries, ten minutes, one use. A caller learns nothing
 * about the device or the workspace before it has proven the words.
 */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { PairingChannel } from '../../sync/pairing/channel.js';
import {
  answerTry,
  PAIRING_LIFETIME_MS,
  PAIRING_TRIES_MAX,
  type PairingSide,
} from '../../sync/pairing/handshake.js';

/** Callers that haven't begun a try. A new one replaces the oldest. */
export const SILENT_CALLERS_MAX = 16;

export interface PairingInvitationOptions<Result> extends PairingSide {
  readonly clock: Clock;
  /**
   * Serves a caller that has proven the words; only one at a time. Must call `spend` before it
   * grants anything. Returns null if the caller left before that. The words then stay valid.
   */
  readonly admit: (
    channel: PairingChannel,
    key: Uint8Array,
    spend: () => void,
  ) => Promise<Result | null>;
  /** Called for each try that led to nothing, while tries are left. */
  readonly onFailedTry: (why: 'wrong_words' | 'left', triesLeft: number) => void;
}

export class PairingInvitation<Result> {
  private readonly ending = Promise.withResolvers<Result>();
  /** Settles with the outcome of `admit`. Rejects with `denied` or `expired` if nobody joined. */
  readonly outcome = this.ending.promise;
  readonly expiresMs: number;
  private readonly channels = new Set<PairingChannel>();
  private readonly silent = new Set<PairingChannel>();
  private triesLeft = PAIRING_TRIES_MAX;
  private triesRunning = 0;
  private state: 'open' | 'admitting' | 'spent' | 'ended' = 'open';
  private readonly cancelTimer: () => void;

  constructor(private readonly options: PairingInvitationOptions<Result>) {
    this.expiresMs = options.clock.wallMs() + PAIRING_LIFETIME_MS;
    this.cancelTimer = options.clock.after(PAIRING_LIFETIME_MS, () => this.end(expiredError()));
  }

  /** Serves one caller, and closes its channel. Never rejects. */
  async answer(secure: SecureChannel): Promise<void> {
    const channel = new PairingChannel(secure, this.options.clock);
    this.channels.add(channel);
    try {
      const share = await this.waitForTry(channel);
      if (share !== null && this.takeTry()) await this.runTry(channel, share);
    } catch (error) {
      this.end(error);
    } finally {
      this.channels.delete(channel);
      await channel.close();
    }
  }

  /** Ends the invitation with this error, and disconnects all callers. */
  end(error: unknown): void {
    this.ending.reject(error);
    this.stop();
  }

  /** Like `end`. But once the words are spent, the outcome still says who got the right. */
  cancel(error: unknown): void {
    if (this.state === 'spent') this.stop();
    else this.end(error);
  }

  private stop(): void {
    this.state = 'ended';
    this.cancelTimer();
    for (const channel of this.channels) void channel.close();
  }

  private async waitForTry(channel: PairingChannel): Promise<Uint8Array | null> {
    if (this.state !== 'open') return null;
    const [oldest] = this.silent;
    if (oldest !== undefined && this.silent.size >= SILENT_CALLERS_MAX) {
      this.silent.delete(oldest);
      void oldest.close();
    }
    this.silent.add(channel);
    try {
      return (await channel.receive('try')).share;
    } catch (error) {
      if (error instanceof WnError) return null;
      throw error;
    } finally {
      this.silent.delete(channel);
    }
  }

  /** Synchronous, so that tries at the same time can't exceed the limit. */
  private takeTry(): boolean {
    if (this.state !== 'open' || this.triesLeft === 0) return false;
    // The timer stands still while the machine sleeps.
    if (this.options.clock.wallMs() >= this.expiresMs) throw expiredError();
    this.triesLeft -= 1;
    this.triesRunning += 1;
    return true;
  }

  private async runTry(channel: PairingChannel, share: Uint8Array): Promise<void> {
    const key = await answerTry(channel, this.options, { share, triesLeft: this.triesLeft });
    if (key !== null && this.state === 'open') await this.admit(channel, key);
    this.triesRunning -= 1;
    if (this.state !== 'open') return;
    if (this.triesLeft > 0)
      this.options.onFailedTry(key === null ? 'wrong_words' : 'left', this.triesLeft);
    else if (this.triesRunning === 0)
      this.end(endedError('denied', 'nobody joined in three tries, so the words no longer work'));
  }

  private async admit(channel: PairingChannel, key: Uint8Array): Promise<void> {
    this.state = 'admitting';
    const result = await this.options.admit(channel, key, () => this.spend());
    if (result !== null) {
      this.ending.resolve(result);
      this.stop();
    } else if (this.state === 'admitting') this.state = 'open';
  }

  /** From here on there is no time limit, since a large workspace takes long to send. */
  private spend(): void {
    if (this.state !== 'admitting') throw expiredError();
    this.state = 'spent';
    this.cancelTimer();
  }
}

function expiredError(): WnError {
  return endedError('expired', 'nobody joined within 10 minutes');
}

function endedError(code: 'denied' | 'expired', message: string): WnError {
  return new WnError(code, message, {
    safe: 'nothing was changed',
    hint: say`for new words, run ${wn('pair')} again`,
  });
}
