/**
 * Calls a decider on another device over a channel. A call needn't wait for the one before it: the
 * device answers them in order. A timeout closes the channel, because a late reply would be mistaken
 * for the next call's. A request that was sent but got no reply has an unknown outcome.
 */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { STOP_REASONS, STOP_TEXTS } from '../strong/draws.js';
import { batches } from '../../core/collections.js';
import { WnError, safeAndNext, type ErrorCode } from '../../core/errors.js';
import { STRONG_RECEIVED_BYTES_MAX } from '../../core/limits.js';
import { onAbort } from '../../core/listeners.js';
import {
  STRONG_FORWARDED_TOGETHER_MAX,
  STRONG_RECORDS_BATCH_BYTES,
  STRONG_SILENCE_TIMEOUT_MS,
} from '../limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import type { Attestation, FreshnessInquiry, SignedRequest } from '../strong/types.js';
import type {
  ClaimWaiter,
  DeciderConnection,
  QueuePlace,
  GroupStatus,
  CallOptions,
  SubmitOptions,
  WaitForEntryOptions,
} from './decider.js';
import { withFragmentation } from './pieces.js';
import { decodeReply, encodeCall, type RpcReply, type RpcCall } from './rpcMessages.js';
import { unknownOutcomeError } from './waiters.js';
import { semaphore } from '../../core/pool.js';
import { SilenceTimer } from '../../core/silenceTimer.js';

/** Fraction of our timeout that the callee gets, so that its reply arrives before we give up. */
const ANSWER_SHARE = 0.9;

export class RpcClient implements DeciderConnection {
  private readonly channel: SecureChannel;
  private readonly frames: AsyncIterator<Uint8Array>;
  private isClosed = false;
  private readonly sendInTurn = semaphore(1);
  private readonly readInTurn = semaphore(1);

  constructor(
    channel: SecureChannel,
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
  ) {
    this.channel = withFragmentation(channel);
    this.frames = this.channel.frames()[Symbol.asyncIterator]();
  }

  async submit(requests: readonly SignedRequest[], options: SubmitOptions): Promise<number> {
    const untilMs = this.clock.monotonicMs() + options.timeoutMs;
    let reached = 0;
    const sizeOf = ({ bytes }: SignedRequest): number => bytes.byteLength;
    const [bytesMax, countMax] = [STRONG_RECORDS_BATCH_BYTES, STRONG_FORWARDED_TOGETHER_MAX];
    for (const batch of batches(requests, sizeOf, bytesMax, countMax)) {
      const leftMs = untilMs - this.clock.monotonicMs();
      const limits = forCallee({ ...options, timeoutMs: leftMs });
      const call = {
        ask: options.isEarly === true ? 'submitEarly' : 'submit',
        ...limits,
        requests: batch,
      } as const;
      try {
        reached = (await this.call(call, 'reached', leftMs)).index;
      } catch (error) {
        // An earlier batch may have been accepted already, so the outcome as a whole is unknown.
        const hadNoEffect = error instanceof NoEffect && reached === 0;
        throw error instanceof WnError && !hadNoEffect ? unknownOutcomeError(error) : error;
      }
    }
    return reached;
  }

  async refresh(options: CallOptions): Promise<number> {
    const call = { ask: 'refresh', ...forCallee(options) } as const;
    return (await this.call(call, 'reached', options.timeoutMs)).index;
  }

  async waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    const { timeoutMs, hops } = options;
    await this.longCall({ ask: 'wait', timeoutMs, hops, index: after }, 'woken', options);
  }

  async waitInQueue(waiter: ClaimWaiter, options: WaitForEntryOptions): Promise<QueuePlace | null> {
    const { timeoutMs, hops } = options;
    const call = { ask: 'queue', timeoutMs, hops, waiter } as const;
    return (await this.longCall(call, 'placed', options))?.place ?? null;
  }

  /** The callee usually uses all of its time, so its reply gets time of its own. */
  private async longCall<Say extends RpcReply['say']>(
    call: RpcCall,
    say: Say,
    { signal, timeoutMs }: WaitForEntryOptions,
  ): Promise<ReplyOf<Say> | null> {
    if (signal.aborted) return null;
    const stopListening = onAbort(signal, () => void this.close());
    return this.call(call, say, timeoutMs + STRONG_SILENCE_TIMEOUT_MS).finally(stopListening);
  }

  async records(after: number, { timeoutMs }: CallOptions): Promise<readonly Uint8Array[]> {
    const records: Uint8Array[] = [];
    let bytes = 0;
    await this.call({ ask: 'after', index: after }, 'records', timeoutMs, (reply) => {
      records.push(...reply.records);
      bytes += reply.records.reduce((sum, { byteLength }) => sum + byteLength, 0);
      if (bytes > STRONG_RECEIVED_BYTES_MAX)
        throw new WnError('invalid', 'too many records at once');
      return reply.last;
    });
    return records;
  }

  async status(options: CallOptions): Promise<GroupStatus> {
    const call = { ask: 'status', ...forCallee(options) } as const;
    const { say: _say, ...status } = await this.call(call, 'state', options.timeoutMs);
    return status;
  }

  async attest(inquiry: FreshnessInquiry, options: CallOptions): Promise<readonly Attestation[]> {
    const call = { ask: 'attest', ...forCallee(options), ...inquiry } as const;
    return (await this.call(call, 'attested', options.timeoutMs)).attestations;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await this.channel.close();
  }

  /** Sends a call, and reads replies until `isLast` returns true. Returns the last reply. */
  private async call<Say extends RpcReply['say']>(
    call: RpcCall,
    say: Say,
    timeoutMs: number,
    isLast: (reply: ReplyOf<Say>) => boolean = () => true,
  ): Promise<ReplyOf<Say>> {
    if (this.isClosed) throw new NoEffect('unreachable', 'the connection to the group is closed');
    const activity = (): number => this.channel.activity?.() ?? 0;
    const timer = new SilenceTimer(this.clock, timeoutMs, () => void this.close(), activity);
    const sent = this.sendInTurn(() => this.channel.send(encodeCall(call)));
    // `readReplies` throws this error once the earlier calls have their replies.
    sent.catch(() => undefined);
    return this.readInTurn(() => this.readReplies(sent, say, isLast)).finally(() => timer.stop());
  }

  private async readReplies<Say extends RpcReply['say']>(
    sent: Promise<void>,
    say: Say,
    isLast: (reply: ReplyOf<Say>) => boolean,
  ): Promise<ReplyOf<Say>> {
    let isAnswered = false;
    try {
      await sent;
      for (;;) {
        const next = await this.frames.next();
        if (next.done === true) throw new WnError('unreachable', 'no answer came in time');
        const reply = decodeReply(next.value);
        isAnswered = reply.say === 'refused';
        if (reply.say === 'refused') throw refused(reply.code, reply.text);
        if (reply.say !== say) {
          throw new WnError('invalid', 'an answer that doesn’t match the question');
        }
        isAnswered = isLast(reply as ReplyOf<Say>);
        if (isAnswered) return reply as ReplyOf<Say>;
      }
    } finally {
      // A late reply would be mistaken for the next call's.
      if (!isAnswered) await this.close();
    }
  }
}

/** The callee gets less time than the caller waits, so that its reply can still arrive. */
function forCallee({ timeoutMs, hops }: CallOptions): CallOptions {
  return { timeoutMs: Math.max(0, timeoutMs * ANSWER_SHARE), hops };
}

type ReplyOf<Say> = Extract<RpcReply, { readonly say: Say }>;

/** The request had no effect: it was never sent, or the other side refused it. */
class NoEffect extends WnError {}

const NO_EFFECT_CODES: readonly ErrorCode[] = [
  'no_quorum',
  'unreachable',
  'busy',
  'denied',
  'clock',
];

const MISSING_RIGHT_HINT = safeAndNext(
  'nothing was changed',
  say`${wn('cap list')} shows this device’s rights; claims need strong: ask a member for a ticket (${elsewhere(wn('invite', { act: 'write,strong' }))}) and use it here (${wn('join', ['TICKET'])})`,
);

function refused(code: string, text: string): WnError {
  const known = NO_EFFECT_CODES.find((one) => one === code);
  if (known === undefined) return new WnError('unreachable', text);
  const reason = STOP_REASONS.find((one) => STOP_TEXTS[one] === text);
  if (reason !== undefined)
    return new NoEffect(known, text, { safe: 'nothing was changed', details: { reason } });
  const ofRight = { hint: MISSING_RIGHT_HINT, details: { reason: 'no_right' } };
  return new NoEffect(known, text, known === 'denied' ? ofRight : {});
}
