/**
 * Limits the wait for a peer's answer. A process that was stopped or starved runs its timers before
 * it reads what has arrived meanwhile, so a plain timer would blame a peer that answered at once.
 */
import { nodeClock } from '../clock.js';

/** A timer that is this late shows that the process didn't run. */
const LATE_MS = 500;

/** Calls `giveUp` after `ms`, or after as much again if this process didn't run. Returns a function that cancels it. */
export function startAnswerTimer(ms: number, giveUp: () => void): () => void {
  const dueMs = nodeClock.monotonicMs() + ms;
  let lastLook: NodeJS.Immediate | undefined;
  // A busy process can reach the timer on time, and still not have read the answer.
  const expire = (): void => void (lastLook = setImmediate(giveUp));
  let timer = setTimeout(() => {
    if (nodeClock.monotonicMs() - dueMs < LATE_MS) expire();
    else timer = setTimeout(expire, ms);
  }, ms);
  return () => {
    clearTimeout(timer);
    clearImmediate(lastLook);
  };
}
