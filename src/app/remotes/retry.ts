/**
 * Retries after passing errors. Uses exponential back-off with full jitter, so that many
 * disconnected devices don't return at the same moment (M. Brooker, "Exponential Backoff And
 * Jitter", AWS Architecture Blog, 2015). The caller limits the time, and `RETRIES_MAX` the number.
 */
import type { WnError } from '../../core/errors.js';
import { RETRIES_MAX, RETRY_MS_MAX, RETRY_MS_MIN } from '../../core/limits.js';
import type { Clock, Rng } from '../../core/ports.js';

/** Values of `details.reason` in `unreachable` errors that can pass by themselves. */
const PASSING: ReadonlySet<unknown> = new Set([
  'no_connection',
  'cut_short',
  // From a relay: the relay or the other device is absent or overloaded.
  'no_answer',
  'hung_up',
  'unavailable',
  'too_much',
  'draining',
]);

/** True if a retry can succeed without anybody's help. */
export function isTransient({ code, details }: WnError): boolean {
  if (code === 'busy') return true;
  if (code !== 'unreachable') return false;
  return PASSING.has(details['reason']) || details['refusal'] === 'timeout';
}

export interface RetryPolicy {
  readonly clock: Clock;
  readonly rng: Rng;
  /** Ends retries and pauses. */
  readonly signal: AbortSignal;
  /** The time for retries, from the first attempt on. 0 for a single attempt. */
  readonly forMs: number;
}

/**
 * Calls `attempt` until it succeeds, fails for good, or the time is over. Returns the last result.
 */
export async function withRetries<T extends { readonly error: WnError | null }>(
  attempt: () => Promise<T>,
  { clock, rng, signal, forMs }: RetryPolicy,
): Promise<T> {
  const untilMs = clock.monotonicMs() + forMs;
  for (let retries = 0; ; retries++) {
    const ended = await attempt();
    if (ended.error === null || !isTransient(ended.error)) return ended;
    const waitMs = randomBelow(rng, Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** retries));
    const late = clock.monotonicMs() + waitMs >= untilMs;
    if (late || retries >= RETRIES_MAX || signal.aborted) return ended;
    await pause(clock, waitMs, signal);
    if (signal.aborted) return ended;
  }
}

export function randomBelow(rng: Rng, ms: number): number {
  return Math.floor((Buffer.from(rng.bytes(4)).readUInt32BE() / 2 ** 32) * ms);
}

/** Waits for `ms`, or until `signal` is aborted. */
export function pause(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      cancel();
      signal.removeEventListener('abort', done);
      resolve();
    };
    const cancel = clock.after(ms, done);
    // A signal that is already aborted fires no event.
    if (signal.aborted) done();
    else signal.addEventListener('abort', done);
  });
}
