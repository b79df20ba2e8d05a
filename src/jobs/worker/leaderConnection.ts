/** A worker's open connection to the anchor that leads its group. */
import { STRONG_SILENCE_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { every } from '../../core/retry.js';
import type { Remote } from '../../repo/config/api.js';
import { MessageChannel } from '../dispatch/messageChannel.js';
import {
  PING_MS,
  TO_LEADER,
  TO_WORKER,
  type VersionOfFiles,
  type Offer,
  type Submission,
  type ToLeader,
  type ToWorker,
} from '../dispatch/messages.js';

type Reply = Extract<ToWorker, { readonly call: number }>;
export type QueueStatus = Omit<Extract<ToWorker, { readonly say: 'status' }>, 'say'>;
export type Refusal = Extract<ToWorker, { readonly say: 'refusal' }>;

export interface ReceivedOffer extends Offer {
  readonly submission: Submission | null;
}

/** Collects what the leader sends, and calls `onNews` for the worker to look at it. */
export class LeaderConnection {
  /** Null until the anchor has answered that it leads. */
  files: VersionOfFiles | null = null;
  status: QueueStatus = { due: 0, waiting: 0, isFirst: false };
  readonly offers: ReceivedOffer[] = [];
  readonly refusals: Refusal[] = [];
  /** The entries that made the claims on jobs that were cancelled. */
  readonly cancelled = new Set<number>();
  /** The offers that the worker has asked for and not got. */
  private wanted = 0;
  isOpen = true;
  /** Resolves when the connection has ended, for whatever reason. */
  readonly ended: Promise<void>;
  onNews: () => void = () => undefined;
  private readonly channel: MessageChannel<ToWorker, ToLeader>;
  private readonly calls = new Map<number, (reply: Reply | null) => void>();
  private isResting = false;
  private lastCall = 0;
  private lastTimeoutMs = 0;
  private submission: Submission | null = null;

  constructor(
    channel: SecureChannel,
    private readonly clock: Clock,
    readonly leader: { readonly device: DeviceId; readonly remote: Remote },
    queue: string,
  ) {
    this.channel = new MessageChannel(channel, clock, TO_WORKER, TO_LEADER);
    this.send({ say: 'serve', queue });
    this.send({ say: 'ping' });
    this.ended = this.read();
  }

  send(message: ToLeader): void {
    if (this.isOpen) this.channel.send(message);
  }

  /** Asks for offers until there is one for each of so many slots. */
  askFor(slots: number): void {
    const count = slots - this.wanted - this.offers.length;
    if (count <= 0 || this.isResting) return;
    this.wanted += count;
    this.send({ say: 'want', count });
  }

  /** Gives back the offers for `forMs`, and asks for no more. */
  rest(forMs: number): void {
    if (!this.isResting) this.send({ say: 'rest' });
    this.isResting = true;
    for (const { name } of this.offers.splice(0)) this.send({ say: 'pass', name, forMs });
  }

  /** Returns null if the connection ends first. Ends it if the reply is long overdue. */
  async call(message: (call: number) => ToLeader, timeoutMs: number): Promise<Reply | null> {
    if (!this.isOpen) return null;
    const call = ++this.lastCall;
    this.lastTimeoutMs = timeoutMs;
    const cancel = this.clock.after(timeoutMs + STRONG_SILENCE_TIMEOUT_MS, () => this.close());
    const reply = await new Promise<Reply | null>((resolve) => {
      this.calls.set(call, resolve);
      this.send(message(call));
    });
    cancel();
    this.calls.delete(call);
    return reply;
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    for (const resolve of this.calls.values()) resolve(null);
    void this.channel.close();
    this.onNews();
  }

  private async read(): Promise<void> {
    let unansweredPings = 0;
    let sparedPings = 0;
    // Counts pings instead of time, because this process may have been stopped for a while.
    const stopPings = every(this.clock, PING_MS, () => {
      if (sparedPings > 0) return void (sparedPings -= 1);
      if (++unansweredPings > 2) this.close();
      this.send({ say: 'ping' });
    });
    try {
      for await (const messages of this.channel.frames()) {
        unansweredPings = 0;
        for (const message of messages) this.take(message);
        const has = (say: ToWorker['say']): boolean => messages.some((one) => one.say === say);
        // A full worker needs fewer pings if its renewals notice as soon that the leader is gone.
        const needsFewer = this.wanted === 0 && this.lastTimeoutMs <= PING_MS;
        if (has('answers') && has('status')) sparedPings = needsFewer ? 2 : 1;
        if (messages.some((one) => !('call' in one) && one.say !== 'status')) this.onNews();
      }
    } catch (error) {
      rethrowIfBug(error);
    } finally {
      stopPings();
      this.close();
    }
  }

  private take(message: ToWorker): void {
    switch (message.say) {
      case 'files':
        return void (this.files = message.version);
      case 'status':
        return void (this.status = message);
      case 'submission':
        return void (this.submission = message.submission);
      case 'offer':
        if (--this.wanted < 0) throw new WnError('invalid', 'an offer that nobody asked for');
        return void this.offers.push({ ...message.offer, submission: this.submission });
      case 'refusal':
        return void this.refusals.push(message);
      case 'cancel':
        return void this.cancelled.add(message.entry);
      default:
        return this.calls.get(message.call)?.(message);
    }
  }
}
