/**
 * Sleeping, back-off, retries, and which errors are worth a retry.
 *
 * Half of each delay is random, so that devices that lost their connections together don't all
 * return together ("equal jitter" in M. Brooker, "Exponential Backoff And Jitter", AWS Architecture
 * Blog, 2015). The other half is fixed, so that every failure slows the caller down.
 */
import { hasCode, WnError } from './errors.js';
import { STORAGE_RACE_TRIES_MAX } from './limits.js';
import { whenAborted } from './listeners.js';
import type { Clock, Rng } from './ports.js';

/** Waits for `ms`, or until `signal` is aborted. Never rejects. */
export function sleep(
  clock: Pick<Clock, 'after'>,
  ms: number,
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    // A signal that is already aborted fires no event.
    if (signal?.aborted) return resolve();
    const wake = (): void => {
      cancel();
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const cancel = clock.after(ms, wake);
    signal?.addEventListener('abort', wake);
  });
}

/**
 * Waits for `work`, but no longer than `ms`, or until `signal` is aborted. Unlike a race with
 * `sleep`, it leaves no timer behind that would keep the process alive.
 */
export async function waitAtMost(
  clock: Pick<Clock, 'after'>,
  ms: number,
  work: Promise<unknown>,
  signal?: AbortSignal,
): Promise<void> {
  const timer = new AbortController();
  const forget = whenAborted(signal, () => timer.abort());
  await Promise.race([work, sleep(clock, ms, timer.signal)]).finally(() => {
    forget();
    timer.abort();
  });
}

const COMPUTE_MS_MAX = 250;

/**
 * Returns a function for each step of a long computation. It lets timers run from time to time, so
 * that this process goes on showing its peers that it lives. Null if no pause is due.
 */
export function timeSlicer(clock: Clock): () => Promise<void> | null {
  let sinceMs = clock.monotonicMs();
  return () => {
    if (clock.monotonicMs() - sinceMs < COMPUTE_MS_MAX) return null;
    sinceMs = clock.monotonicMs();
    return sleep(clock, 0);
  };
}

/** Calls `run` every `everyMs` milliseconds, until the returned function is called. */
export function every(clock: Clock, everyMs: number, run: () => void): () => void {
  const next = (): (() => void) =>
    clock.after(everyMs, () => {
      cancel = next();
      run();
    });
  let cancel = next();
  return () => cancel();
}

/** A random whole number from 0 to `bound - 1`. */
export function randomBelow(rng: Rng, bound: number): number {
  const value = rng.bytes(4).reduce((sum, byte) => sum * 256 + byte, 0);
  return Math.floor((value / 2 ** 32) * bound);
}

/** How the delay grows with consecutive failures. */
export interface BackOff {
  /** The delay after the first failure. */
  readonly firstMs: number;
  readonly maxMs: number;
  /** Each further failure multiplies the delay by this. Default: 2. */
  readonly factor?: number;
}

/**
 * The delay after `failures` consecutive failures (1 or more). With `rng`, jitter shortens it by up
 * to half. Pass null only if another process must be able to compute the same delay.
 */
export function backOffMs(backOff: BackOff, failures: number, rng: Rng | null): number {
  const { firstMs, maxMs, factor = 2 } = backOff;
  const fullMs = Math.min(maxMs, firstMs * factor ** (failures - 1));
  if (rng === null) return fullMs;
  const [byte = 0] = rng.bytes(1);
  return ((1 + byte / 256) * fullMs) / 2;
}

export interface RetryPolicy {
  readonly backOff: BackOff;
  /** Other errors are thrown at once. */
  readonly retryIf: (error: WnError) => boolean;
  /** No retry starts later than this after the first attempt started. Default: no limit. */
  readonly forMs?: number;
  readonly retriesMax?: number;
  /** Ends the delay before a retry, and prevents that retry. */
  readonly signal?: AbortSignal;
  /** Called before each delay, such as for the debug log. */
  readonly onRetry?: (error: WnError, delayMs: number) => void;
}

/** Calls `attempt` until it succeeds or `policy` allows no more retries. Throws its last error. */
export async function retry<T>(
  { clock, rng }: { readonly clock: Clock; readonly rng: Rng },
  policy: RetryPolicy,
  attempt: () => Promise<T>,
): Promise<T> {
  const { backOff, retryIf, forMs = Infinity, retriesMax = Infinity, signal, onRetry } = policy;
  const untilMs = clock.monotonicMs() + forMs;
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof WnError) || !retryIf(error) || failures > retriesMax) throw error;
      const delayMs = Math.max(backOffMs(backOff, failures, rng), requestedPauseMs(error));
      if (signal?.aborted || clock.monotonicMs() + delayMs >= untilMs) throw error;
      onRetry?.(error, delayMs);
      await sleep(clock, delayMs, signal);
      if (signal?.aborted) throw error;
    }
  }
}

/** Repeats a write to a storage at once if another device has deleted its folder meanwhile. */
export async function retryInSharedFolder(
  write: () => Promise<void>,
  isMissing: (error: unknown) => boolean,
  beforeRetry: () => void | Promise<void>,
): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await write();
    } catch (error) {
      if (!isMissing(error) || tries === STORAGE_RACE_TRIES_MAX) throw error;
      await beforeRetry();
    }
  }
}

/** The time for which a service wants no more requests, or 0. */
export function requestedPauseMs(error: unknown): number {
  return error instanceof WnError ? Number(error.details['retry_after_ms'] ?? 0) : 0;
}

/** Values of `details.reason` for a connection that failed or broke. Relays send the last five. */
const CONNECTION_FAULTS: ReadonlySet<unknown> = new Set([
  'no_connection',
  'no_dht',
  'no_path',
  'not_found',
  'cut_short',
  'no_answer',
  'hung_up',
  'unavailable',
  'too_much',
  'draining',
]);

/** A remote or the group gave no usable answer. */
export function isUnanswered(error: unknown): boolean {
  return hasCode(error, 'unreachable', 'no_quorum', 'unknown_outcome');
}

/** The same request may succeed later: it got no answer, or another process held a lock. */
export function isRetryable(error: unknown): boolean {
  return isUnanswered(error) || hasCode(error, 'busy');
}

/**
 * Retryable, and likely to end without anybody's help. This leaves out an `unreachable` whose
 * reason a person must fix, such as a changed host key or the remote's full disk.
 */
export function isTransient(error: WnError): boolean {
  if (error.code !== 'unreachable') return isRetryable(error);
  if (requestedPauseMs(error) > 0 || isOverloaded(error)) return true;
  return CONNECTION_FAULTS.has(error.details['reason']) || error.details['refusal'] === 'timeout';
}

/** The other side works, but has said that it has too many callers at the moment. */
export function isOverloaded({ details }: WnError): boolean {
  return details['overloaded'] === true || details['reason'] === 'too_much';
}

/** Like `isOverloaded`, but also true if a login began and broke, as at a busy SSH server. */
export function mayBeOverloaded(error: WnError): boolean {
  return isOverloaded(error) || error.details['brokenLogin'] === true;
}

/** `details.reason` if the host was reached but refuses this user. */
export const LOGIN_REFUSED_REASON = 'login_refused';
/** `details.reason` if a shared SSH login no longer answers. The next attempt makes a new one. */
export const DEAD_LOGIN_REASON = 'dead_login';

/** Many hosts block a client for hours after five failures in ten minutes. This allows three. */
export const REFUSED_LOGIN_BACK_OFF: BackOff = { firstMs: 60_000, maxMs: 3_600_000, factor: 3 };

/** The pause after so many consecutive refusals, in milliseconds. */
export function loginPauseMs(refusals: number): number {
  return backOffMs(REFUSED_LOGIN_BACK_OFF, refusals, null);
}

export function isRefusedLogin(error: WnError | null): boolean {
  return error?.details['reason'] === LOGIN_REFUSED_REASON;
}

export function isDeadLogin({ details }: WnError): boolean {
  return details['reason'] === DEAD_LOGIN_REASON;
}

/** One side of a login has refused the other, or no `wn` runs there. Waiting doesn't help. */
export function isLastingLoginFailure(error: WnError): boolean {
  const { reason, stderr } = error.details;
  // An anchor that has lost its key also fails with `host_key`, but its successor may be let in.
  const isHostRefused = reason === 'host_key' && stderr !== undefined;
  return (
    isRefusedLogin(error) || isHostRefused || reason === 'wn_missing' || reason === 'node_missing'
  );
}

/** This copy can't be written for now: another process holds its lock, or the disk is full. */
export function isWriteBlocked(error: unknown): boolean {
  return hasCode(error, 'busy', 'disk_full');
}

/** The other side refuses this device, for its rights or its clock. A retry can't help. */
export function isDeviceRefused(
  error: unknown,
): error is WnError & { readonly code: 'denied' | 'clock' } {
  return hasCode(error, 'denied', 'clock');
}
