/** Serves a decider to another device over a channel, one call at a time (`rpcMessages.ts`). */
import { STOP_TEXTS, stopReasonOf } from '../strong/draws.js';
import { batches } from '../../core/collections.js';
import { rethrowIfBug, type ErrorCode, type WnError } from '../../core/errors.js';
import {
  STRONG_RPC_TIMEOUT_MS_MAX,
  STRONG_RPC_IDLE_MS,
  STRONG_RECORDS_BATCH_BYTES,
} from '../limits.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { decodeLedgerRecord } from '../ledger/records.js';
import type { Decider } from './decider.js';
import { withFragmentation } from './pieces.js';
import {
  decodeCall,
  DISK_FAILED_TEXT,
  encodeReply,
  type RpcReply,
  type RpcCall,
} from './rpcMessages.js';

/** Entries and certificates in one message. */
const RECORDS_PER_MESSAGE = 4_096;

/**
 * Answers until the caller hangs up, stays idle too long, or `mayAsk` returns false: a right can
 * end while the connection is open. Always closes the channel. Throws `invalid` for an unknown
 * call, `unreachable` if the connection broke.
 */
export async function serveRpc(
  opened: SecureChannel,
  decider: Decider,
  clock: Pick<Clock, 'after'>,
  mayAsk: () => Promise<boolean>,
): Promise<void> {
  const channel = withFragmentation(opened);
  const hangUpLater = (): (() => void) =>
    clock.after(STRONG_RPC_IDLE_MS, () => void channel.close());
  let cancel = hangUpLater();
  try {
    let submitted = 0;
    const messages = channel.frames()[Symbol.asyncIterator]();
    for (let upcoming = messages.next(); ;) {
      const message = await upcoming;
      cancel();
      if (message.done === true) return;
      const isAdmitted = await mayAsk();
      if (!isAdmitted && submitted === 0) return;
      const call = decodeCall(message.value);
      // A member who has just left must still get the entry that says so.
      if (!isAdmitted && (call.ask !== 'after' || call.index >= submitted)) return;
      const upTo = isAdmitted ? Infinity : submitted;
      // Reads ahead, so that a long wait ends when its caller hangs up.
      const hungUp = new AbortController();
      upcoming = messages.next();
      upcoming.then(
        ({ done }) => done && hungUp.abort(),
        () => hungUp.abort(),
      );
      for await (const reply of repliesTo(call, decider, hungUp.signal, upTo)) {
        if (reply.say === 'reached' && call.ask !== 'refresh') submitted = reply.index;
        if ((call.ask === 'wait' || call.ask === 'queue') && hungUp.signal.aborted) return;
        await channel.send(encodeReply(reply));
      }
      cancel = hangUpLater();
    }
  } finally {
    cancel();
    await channel.close();
  }
}

async function* repliesTo(
  call: RpcCall,
  decider: Decider,
  signal: AbortSignal,
  upTo: number,
): AsyncGenerator<RpcReply> {
  try {
    if (call.ask === 'after') {
      // This call carries no options, because the callee reads its own ledger.
      const options = { timeoutMs: STRONG_RPC_TIMEOUT_MS_MAX, hops: 0 };
      yield* recordsIn(recordsUpTo(await decider.records(call.index, options), upTo));
    } else yield await replyTo(call, decider, signal);
  } catch (error) {
    yield { say: 'refused', ...refusalFor(rethrowIfBug(error)) };
  }
}

async function replyTo(
  call: Exclude<RpcCall, { ask: 'after' }>,
  decider: Decider,
  signal: AbortSignal,
): Promise<RpcReply> {
  const timeoutMs = Math.min(call.timeoutMs, STRONG_RPC_TIMEOUT_MS_MAX);
  const options = { timeoutMs, hops: call.hops };
  switch (call.ask) {
    case 'submit':
    case 'submitEarly': {
      const early = call.ask === 'submitEarly' && { isEarly: true };
      return {
        say: 'reached',
        index: await decider.submit(call.requests, { ...options, ...early }),
      };
    }
    case 'refresh':
      return { say: 'reached', index: await decider.refresh(options) };
    case 'wait':
      await decider.waitForEntry(call.index, { ...options, signal });
      return { say: 'woken' };
    case 'queue':
      return {
        say: 'placed',
        place: await decider.waitInQueue(call.waiter, { ...options, signal }),
      };
    case 'status':
      return { say: 'state', ...(await decider.status(options)) };
    case 'attest': {
      const { nonce, node } = call;
      return { say: 'attested', attestations: await decider.attest({ nonce, node }, options) };
    }
  }
}

/** Ends with the first certificate that covers entry `index`. */
function recordsUpTo(records: readonly Uint8Array[], index: number): readonly Uint8Array[] {
  const covers = (payload: Uint8Array): boolean => {
    const record = decodeLedgerRecord(payload);
    return record.record === 'certificate' && record.certificate.index >= index;
  };
  const last = index === Infinity ? -1 : records.findIndex(covers);
  return last === -1 ? records : records.slice(0, last + 1);
}

/**
 * Splits records into several replies, since the records up to one certificate may not fit in one.
 */
function recordsIn(records: readonly Uint8Array[]): readonly RpcReply[] {
  const sizeOf = ({ byteLength }: Uint8Array): number => byteLength;
  const [bytesMax, countMax] = [STRONG_RECORDS_BATCH_BYTES, RECORDS_PER_MESSAGE];
  const messages = [...batches(records, sizeOf, bytesMax, countMax)];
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
const REFUSAL_TEXTS: Partial<Record<ErrorCode, string>> = {
  no_quorum: 'the device that was asked reaches no majority of the voters',
  unknown_outcome: 'no majority has answered in time',
  busy: 'it is busy',
  denied: 'the group would refuse this, because the right is missing',
  clock: 'the group would refuse this, because the clocks differ too much',
};

function refusalFor(error: WnError): { readonly code: string; readonly text: string } {
  const { code, message } = error;
  const stop = stopReasonOf(error);
  if (stop !== undefined) return { code, text: STOP_TEXTS[stop] };
  const text = message === DISK_FAILED_TEXT ? message : REFUSAL_TEXTS[code];
  return text === undefined ? { code: 'failed', text: 'its store failed' } : { code, text };
}
