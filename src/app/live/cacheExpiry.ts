/**
 * A replica's caches are sized for a large transfer or merge. In a process that stays, small
 * changes would fill them over weeks, with entries that nobody reads again.
 */
import { BackgroundTask } from '../../core/backgroundTask.js';
import type { SharedReplica } from '../../sync/shared.js';

/** What isn't used stays for at most twice this time. */
const EXPIRY_MS = 5_000;

/** Begins with each change, and sets no timer once the caches are empty. Returns a function that stops this. */
export function expireCaches(
  shared: SharedReplica,
  onBug: (error: unknown) => void,
): () => Promise<void> {
  const { replica } = shared;
  const expire = async (): Promise<number | void> => (replica.trimCaches() ? EXPIRY_MS : undefined);
  const task = new BackgroundTask(replica.ports.clock, expire, onBug);
  const schedule = (): void => task.schedule(EXPIRY_MS);
  const stopListening = [shared.listenPromptly(schedule), shared.listenToChunkWrites(schedule)];
  return () => {
    for (const stop of stopListening) stop();
    return task.stop();
  };
}
