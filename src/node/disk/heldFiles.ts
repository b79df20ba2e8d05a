/**
 * Repeats a rename or a removal while another program holds the file. Virus scanners, indexers and
 * Dropbox open each new file for a moment. Windows then refuses the call, and so does a Windows
 * share that another system has mounted.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { errnoOf } from './faults.js';

const HELD: ReadonlySet<string | undefined> = new Set(['EACCES', 'EBUSY', 'EPERM']);
const DELAYS_MS = [5, 15, 50, 130, 300, 500, 1_000, 1_000];
/**
 * A lack of permission has the same codes, and may concern thousands of files. So after waiting in
 * vain, calls get only one retry for this long.
 */
const IMPATIENT_MS = 30_000;
let impatientUntilMs = -Infinity;

/** The delay before the next attempt. Throws `error` if there is to be none. */
function delayAfter(error: unknown, retries: number): number {
  if (!HELD.has(errnoOf(error))) throw error;
  const nowMs = performance.now();
  if (retries > 0 && nowMs < impatientUntilMs) throw error;
  const delayMs = DELAYS_MS[retries];
  if (delayMs !== undefined) return delayMs;
  impatientUntilMs = nowMs + IMPATIENT_MS;
  throw error;
}

export async function retryWhileHeld<T>(change: () => T | Promise<T>): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await change();
    } catch (error) {
      await sleep(delayAfter(error, retries));
    }
  }
}

/** Blocks the thread while it waits. */
export function retryWhileHeldSync<T>(change: (retries: number) => T): T {
  for (let retries = 0; ; retries++) {
    try {
      return change(retries);
    } catch (error) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayAfter(error, retries));
    }
  }
}
