/**
 * Keeps autosaves back while a strong commit of files waits for the group. An autosave of the same
 * file would create it a second time, or be overruled by its own author's decision.
 */
import { WnError } from '../../core/errors.js';
import type { Storage } from '../../core/ports.js';

const LOCK_PATH = 'tree/deciding.lock';

/**
 * Call it under the repository's lock, as `refuseWhileDeciding` is called. Returns the function that
 * releases the lock, or null if another strong commit holds it.
 */
export function beginDeciding(storage: Storage): Promise<(() => void) | null> {
  return storage.lock(LOCK_PATH);
}

export class DecidingError extends WnError {}

export async function refuseWhileDeciding(storage: Storage): Promise<void> {
  const release = await storage.lock(LOCK_PATH);
  if (release === null) throw new DecidingError('busy', 'a strong commit waits for the group');
  release();
}
