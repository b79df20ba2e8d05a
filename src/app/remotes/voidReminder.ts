/**
 * Only the exchange that learns of void changes fails because of them. If that was the pull of a
 * `wn join`, which succeeds, the next exchange must fail instead, or a script would never notice.
 */
import type { Storage } from '../../core/ports.js';

const PATH = 'void-reminder';

export function leaveVoidReminder(storage: Storage): Promise<void> {
  return storage.replace(PATH, new Uint8Array());
}

/** True once after each `leaveVoidReminder`. */
export async function takeVoidReminder(storage: Storage): Promise<boolean> {
  if (storage.readSync(PATH) === null) return false;
  await storage.remove(PATH);
  return true;
}
