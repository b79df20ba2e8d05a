/** On Linux, timers and the monotonic clock stand still while the machine sleeps. The wall clock doesn't. */
import type { Clock } from '../../core/ports.js';

const CHECK_MS = 1_000;
const SLEEP_MS_MIN = 1_000;

/**
 * Calls `woke` with the time that the monotonic clock has missed. A wall clock that was set forward
 * looks the same. Returns a function that stops the watch.
 */
export function watchMachineSleep(clock: Clock, woke: (sleptMs: number) => void): () => void {
  const offsetMs = (): number => clock.wallMs() - clock.monotonicMs();
  let lastOffsetMs = offsetMs();
  const check = (): void => {
    const sleptMs = offsetMs() - lastOffsetMs;
    lastOffsetMs += sleptMs;
    cancel = clock.after(CHECK_MS, check);
    if (sleptMs >= SLEEP_MS_MIN) woke(sleptMs);
  };
  let cancel = clock.after(CHECK_MS, check);
  return () => cancel();
}
