/** A command compresses a large change and received chunks when it ends. A server does that once no more of it arrives. */
import { BackgroundTask } from '../../core/backgroundTask.js';
import { WnError } from '../../core/errors.js';
import type { SharedReplica } from '../../sync/shared.js';
import { LOCK_TIMEOUT_MS } from '../../core/limits.js';
import { sleep } from '../../core/retry.js';
import { dueRepack, repack } from '../../repo/upkeep/api.js';
import { interruptedError } from '../workspace/failure.js';

const IDLE_MS = 2_000;
/** A few builds can double the size of an anchor's index. Compacting it after each would take too long. */
const REST_MS = 30_000;

/** Returns a function that stops this, and waits for a compression that has begun. */
export function compressWhenIdle(
  shared: SharedReplica,
  onBug: (error: unknown) => void,
): () => Promise<void> {
  const { replica } = shared;
  const { clock } = replica.ports;
  let idleAtMs = 0;
  let isStopped = false;
  const inTurn = async <T>(step: () => Promise<T>): Promise<T> => {
    await sleep(clock, 0);
    if (isStopped) throw interruptedError();
    return shared.write(() => replica.transact(step, LOCK_TIMEOUT_MS, false));
  };
  const compress = async (): Promise<number | void> => {
    const leftMs = idleAtMs - clock.monotonicMs();
    if (leftMs > 0) return leftMs;
    const scope = await shared.read(() => dueRepack(replica));
    if (scope !== null) await repack(replica, scope, inTurn);
    const untilRestMs = replica.ports.isBare ? idleAtMs + REST_MS - clock.monotonicMs() : null;
    const hasRested = untilRestMs !== null && untilRestMs <= 0;
    if (hasRested || replica.indexCopy.hasLargeChange) {
      // Folds no pending commits, because nobody would announce them.
      await shared.write(() => replica.transact(() => replica.indexCopy.saveIfDue(), 0, false));
    }
    if (untilRestMs !== null && !hasRested) return untilRestMs;
  };
  // If another process has the lock, the next change or the end of this process tries again.
  const task = new BackgroundTask(clock, compress, (error) => {
    if (!(error instanceof WnError)) onBug(error);
  });
  const putOff = (): void => {
    idleAtMs = clock.monotonicMs() + IDLE_MS;
    task.schedule(IDLE_MS);
  };
  const stopListening = shared.listenPromptly(() => {
    if (replica.indexCopy.hasLargeChange) putOff();
  });
  const stopListeningToChunks = shared.listenToChunkWrites(putOff);
  if (dueRepack(replica) !== null) putOff();
  return () => {
    isStopped = true;
    stopListening();
    stopListeningToChunks();
    return task.stop();
  };
}
