/**
 * Connects to members, best first. Starts the next attempt when one fails or takes longer than a
 * short head start. So an unreachable member costs only a moment.
 */
import { STRONG_HEAD_START_MS, STRONG_PARALLEL_DIALS_MAX } from '../../consensus/limits.js';
import type { Clock } from '../../core/ports.js';
import type { DeciderConnection } from '../../consensus/driver/decider.js';

/**
 * Connects to a member. The signal cancels an unfinished attempt and closes its connection.
 * Finished connections stay open, since their use may take longer. Throws `WnError`.
 */
export type Dialer = (signal: AbortSignal) => Promise<DeciderConnection>;

/** A connection, or the error that prevented it. */
export type DialResult =
  | {
      readonly end: DeciderConnection;
      /** True if there is nobody else to try. */
      readonly isLast: boolean;
    }
  | { readonly error: unknown };

type Arrived = { readonly end: DeciderConnection } | { readonly error: unknown };

/**
 * Yields each member as soon as it is reached or has failed. Ends if nobody is left, or the time is
 * over. A group's turn comes once all before it have failed. Closes connections that the caller
 * didn't take.
 */
export async function* dialAll(
  clock: Clock,
  groups: readonly (readonly Dialer[])[],
  timeoutMs: number,
): AsyncGenerator<DialResult> {
  const later = groups.filter(({ length }) => length > 0);
  let left: readonly Dialer[] = [];
  const arrived: Arrived[] = [];
  const underWay = new Set<AbortController>();
  let isOver = false;
  let wake: () => void = () => undefined;
  const giveUp = (): void => {
    isOver = true;
    for (const attempt of underWay) attempt.abort();
    wake();
  };
  const begin = (reach: Dialer): void => {
    const attempt = new AbortController();
    underWay.add(attempt);
    const settle = (one: Arrived): void => {
      underWay.delete(attempt);
      if (!isOver) arrived.push(one);
      else if ('end' in one) void one.end.close();
      wake();
    };
    reach(attempt.signal).then(
      (end) => settle({ end }),
      (error: unknown) => settle({ error }),
    );
  };
  const cancel = clock.after(timeoutMs, giveUp);
  try {
    for (;;) {
      const one = arrived.shift();
      const isThrough = arrived.length + left.length + underWay.size === 0;
      const isLast = isThrough && later.length === 0;
      if (one !== undefined) {
        yield 'end' in one ? { ...one, isLast } : one;
        continue;
      }
      if (isOver || isLast) return;
      if (isThrough) left = later.shift() ?? [];
      const [next] = left;
      if (next !== undefined && underWay.size < STRONG_PARALLEL_DIALS_MAX) {
        left = left.slice(1);
        begin(next);
      }
      let cancelStart = (): void => undefined;
      await new Promise<void>((resolve) => {
        wake = resolve;
        if (left.length > 0) cancelStart = clock.after(STRONG_HEAD_START_MS, resolve);
      });
      cancelStart();
    }
  } finally {
    cancel();
    giveUp();
    for (const one of arrived) if ('end' in one) await one.end.close();
  }
}
