/**
 * Work that must be done before the process exits. The kernel closes a process's TCP connections, but
 * the peer of a connection over UDP would wait for a time-out.
 */
import { sleep } from '../core/retry.js';
import { nodeClock } from './clock.js';

const DISK_POLL_MS = 10;

const pending = new Set<() => Promise<void>>();

/** `work` must end soon. Returns a function that takes it back. */
export function beforeExit(work: () => Promise<void>): () => void {
  pending.add(work);
  return () => void pending.delete(work);
}

/** Never rejects. */
export async function prepareExit(): Promise<void> {
  await Promise.allSettled([...pending].map((work) => work()));
}

/**
 * Waits for the reads and writes that are in Node's thread pool now, but not for later ones.
 * `process.exit` would wait for them, too, but without running timers or signal listeners. On a disk
 * that hangs, only SIGKILL could then end the process.
 */
export async function untilDiskAnswers(): Promise<void> {
  // The public `getActiveResourcesInfo` gives only names, which don't tell old requests from new ones.
  const internal = process as { _getActiveRequests?(): readonly object[] };
  const active = (): readonly object[] => internal._getActiveRequests?.() ?? [];
  const begun = new Set(active().filter(({ constructor }) => constructor.name.startsWith('FSReq')));
  while (active().some((request) => begun.has(request))) await sleep(nodeClock, DISK_POLL_MS);
}
