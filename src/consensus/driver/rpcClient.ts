/**
 * Asks a group over a channel, one question at a time, each with a timeout. After a timeout the
 * line is closed, because a late answer would be taken for the next question's. A request that was
 * sent but not answered has an unknown outcome, not a failed one.
 */
import { batches } from '../../core/batches.js';
import { WnError, type ErrorCode } from '../../core/errors.js';
import { STRONG_TAKEN_BYTES_MAX } from '../../core/limits.js';
import {
  STRONG_ANSWER_SHARE,
  STRONG_FORWARDED_TOGETHER_MAX,
  STRONG_RECORDS_BYTES,
} from '../limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import type { Attestation, Inquiry, SignedRequest } from '../strong/types.js';
import type { DeciderConnection, GroupStatus, CallOptions } from './decider.js';
import { inPieces } from './pieces.js';
import { decodeReply, encodeCall, type RpcReply, type RpcCall } from './rpcMessages.js';
import { unknownOutcome } from './waiters.js';

export class RpcClient implements DeciderConnection {
  private readonly channel: SecureChannel;
  private readonly frames: AsyncIterator<Uint8Array>;
  private ended = false;
  /** The next frame, if it was awaited before its question. */
  private early: Promise<IteratorResult<Uint8Array>> | null = null;

  constructor(
    channel: SecureChannel,
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
    /** Number of members that may still forward the question to reach a voter. */
    private readonly hops: number,
  ) {
    this.channel = inPieces(channel);
    this.frames = this.channel.frames()[Symbol.asyncIterator]();
  }

  async submit(requests: readonly SignedRequest[], timeoutMs: number): Promise<number> {
    const untilMs = this.clock.monotonicMs() + timeoutMs;
    let reached = 0;
    const sizeOf = ({ bytes }: SignedRequest): number => bytes.byteLength;
    const [bytesMax, most] = [STRONG_RECORDS_BYTES, STRONG_FORWARDED_TOGETHER_MAX];
    for (const together of batches(requests, sizeOf, bytesMax, most)) {
      const leftMs = untilMs - this.clock.monotonicMs();
      const question = { ask: 'submit', ...this.terms(leftMs), requests: together } as const;
      try {
        reached = (await this.ask(question, 'reached', leftMs)).index;
      } catch (error) {
        // An earlier batch may have been accepted already, so the outcome as a whole is unknown.
        const isNothing = error instanceof NothingDone && reached === 0;
        throw error instanceof WnError && !isNothing ? unknownOutcome(error) : error;
      }
    }
    return reached;
  }

  async refresh(timeoutMs: number): Promise<number> {
    const question = { ask: 'refresh', ...this.terms(timeoutMs) } as const;
    return (await this.ask(question, 'reached', timeoutMs)).index;
  }

  async records(after: number, timeoutMs: number): Promise<readonly Uint8Array[]> {
    const records: Uint8Array[] = [];
    let bytes = 0;
    await this.ask({ ask: 'after', index: after }, 'records', timeoutMs, (answer) => {
      records.push(...answer.records);
      bytes += answer.records.reduce((sum, { byteLength }) => sum + byteLength, 0);
      if (bytes > STRONG_TAKEN_BYTES_MAX) throw new WnError('invalid', 'too many records at once');
      return answer.last;
    });
    return records;
  }

  async status(timeoutMs: number): Promise<GroupStatus> {
    const question = { ask: 'status', ...this.terms(timeoutMs) } as const;
    const { say: _say, ...status } = await this.ask(question, 'state', timeoutMs);
    return status;
  }

  async attest(inquiry: Inquiry, timeoutMs: number): Promise<readonly Attestation[]> {
    const question = { ask: 'attest', ...this.terms(timeoutMs), ...inquiry } as const;
    return (await this.ask(question, 'attested', timeoutMs)).attestations;
  }

  get isOpen(): boolean {
    return !this.ended;
  }

  /**
   * Closes the line as soon as the other side hangs up between two questions. Otherwise the next
   * request would have an unknown outcome, though nobody has received it.
   */
  rest(): void {
    const early = this.frames.next();
    this.early = early;
    const hangUp = (): Promise<void> | null => (this.early === early ? this.close() : null);
    early.then(hangUp, hangUp).catch(() => undefined);
  }

  async close(): Promise<void> {
    this.ended = true;
    await this.channel.close();
  }

  private terms(timeoutMs: number): CallOptions {
    return { timeoutMs: Math.max(0, timeoutMs * STRONG_ANSWER_SHARE), hops: this.hops };
  }

  /** Returns the answer, of which there may be several until `isLast` returns true. */
  private async ask<Say extends RpcReply['say']>(
    question: RpcCall,
    say: Say,
    timeoutMs: number,
    isLast: (answer: AnswerOf<Say>) => boolean = () => true,
  ): Promise<AnswerOf<Say>> {
    if (this.ended) throw new NothingDone('unreachable', 'the connection to the group is closed');
    const cancel = this.clock.after(Math.max(0, timeoutMs), () => void this.close());
    let isAnswered = false;
    let { early } = this;
    this.early = null;
    try {
      await this.channel.send(encodeCall(question));
      for (;;) {
        const next = await (early ?? this.frames.next());
        early = null;
        if (next.done === true) throw new WnError('unreachable', 'no answer came in time');
        const answer = decodeReply(next.value);
        isAnswered = answer.say === 'refused';
        if (answer.say === 'refused') throw refused(answer.code, answer.text);
        if (answer.say !== say) {
          throw new WnError('invalid', 'an answer that doesn’t match the question');
        }
        isAnswered = isLast(answer as AnswerOf<Say>);
        if (isAnswered) return answer as AnswerOf<Say>;
      }
    } finally {
      cancel();
      // A late answer would be taken for the next question's.
      if (!isAnswered) await this.close();
    }
  }
}

type AnswerOf<Say> = Extract<RpcReply, { readonly say: Say }>;

/** The request had no effect: it was never sent, or the other side refused it. */
class NothingDone extends WnError {}

const NOTHING_DONE: readonly ErrorCode[] = ['no_quorum', 'unreachable', 'busy', 'denied', 'clock'];

function refused(code: string, text: string): WnError {
  const known = NOTHING_DONE.find((one) => one === code);
  return known === undefined ? new WnError('unreachable', text) : new NothingDone(known, text);
}
