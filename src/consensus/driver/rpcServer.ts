/**
 * Serves a group's questions on a channel, one after the other, until the caller leaves.
 * `proposals.ts` decides which requests reach the group.
 */
import { batches } from '../../core/batches.js';
import { WnError, type ErrorCode } from '../../core/errors.js';
import {
  STRONG_RPC_TIMEOUT_MS_MAX,
  STRONG_RPC_IDLE_MS,
  STRONG_RECORDS_BYTES,
  STRONG_RECORDS_PER_MESSAGE,
} from '../limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import type { Decider } from './decider.js';
import { inPieces } from './pieces.js';
import { decodeCall, encodeReply, type RpcReply, type RpcCall } from './rpcMessages.js';

/**
 * Answers until the caller hangs up, stays idle too long, or `mayAsk` returns false: a right can
 * end while the line is open. Always closes the channel. Throws `invalid` for an unknown question,
 * `unreachable` if the line broke.
 */
export async function serveRpc(
  opened: SecureChannel,
  host: Decider,
  clock: Pick<Clock, 'after'>,
  mayAsk: () => Promise<boolean>,
): Promise<void> {
  const channel = inPieces(opened);
  const hangUpLater = (): (() => void) =>
    clock.after(STRONG_RPC_IDLE_MS, () => void channel.close());
  let cancel = hangUpLater();
  try {
    for await (const message of channel.frames()) {
      cancel();
      if (!(await mayAsk())) return;
      for await (const answer of answersTo(decodeCall(message), host)) {
        await channel.send(encodeReply(answer));
      }
      cancel = hangUpLater();
    }
  } finally {
    cancel();
    await channel.close();
  }
}

async function* answersTo(question: RpcCall, host: Decider): AsyncGenerator<RpcReply> {
  try {
    if (question.ask === 'after') yield* recordsIn(await host.records(question.index));
    else yield await answerTo(question, host);
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    yield { say: 'refused', ...wordsFor(error.code) };
  }
}

async function answerTo(
  question: Exclude<RpcCall, { ask: 'after' }>,
  host: Decider,
): Promise<RpcReply> {
  const timeoutMs = Math.min(question.timeoutMs, STRONG_RPC_TIMEOUT_MS_MAX);
  const terms = { timeoutMs, hops: question.hops };
  switch (question.ask) {
    case 'submit':
      return { say: 'reached', index: await host.submit(question.requests, terms) };
    case 'refresh':
      return { say: 'reached', index: await host.refresh(terms) };
    case 'status':
      return { say: 'state', ...(await host.status(terms)) };
    case 'attest': {
      const { nonce, node } = question;
      return { say: 'attested', attestations: await host.attest({ nonce, node }, terms) };
    }
  }
}

/** Splits records into messages: those between two certificates may exceed the size of one. */
function recordsIn(records: readonly Uint8Array[]): readonly RpcReply[] {
  const sizeOf = ({ byteLength }: Uint8Array): number => byteLength;
  const [bytesMax, most] = [STRONG_RECORDS_BYTES, STRONG_RECORDS_PER_MESSAGE];
  const messages = [...batches(records, sizeOf, bytesMax, most)];
  const last = messages.pop() ?? [];
  return [
    ...messages.map((some): RpcReply => ({ say: 'records', last: false, records: some })),
    { say: 'records', last: true, records: last },
  ];
}

/**
 * Texts for callers. Any other error becomes "its store failed", so as not to reveal details of
 * this machine.
 */
const WORDS: Partial<Record<ErrorCode, string>> = {
  no_quorum: 'it can’t reach the consensus group',
  unknown_outcome: 'no majority has answered in time',
  busy: 'it is busy',
  denied: 'the group would refuse this, because the right is missing',
  clock: 'the group would refuse this, because the clocks differ too much',
};

function wordsFor(code: ErrorCode): { readonly code: string; readonly text: string } {
  const text = WORDS[code];
  return text === undefined ? { code: 'failed', text: 'its store failed' } : { code, text };
}
