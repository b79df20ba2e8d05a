/** Settles the requests of interrupted commands, in a process that syncs without ever running `wn sync`. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { printTextsIn } from '../../core/phrase.js';
import { sharedConsensusClient } from '../live/liveGroup.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { hasRequests, settleRequests } from '../strong/settleRequests.js';

const CHANGE_DELAY_MS = 1_000;
const RETRY_MS = 60_000;

export function watchStoredRequests(live: LiveWorkspace, tell: (text: string) => void): void {
  const task = live.start(async () => {
    if (!(await hasRequests(live.repository.replica.ports.storage))) return undefined;
    const notes = await settleRequests(sharedConsensusClient(live)).catch(rethrowIfBug);
    if (notes instanceof WnError) return RETRY_MS;
    for (const text of printTextsIn(notes)) tell(text);
    return undefined;
  });
  const unsubscribe = live.subscribe(() => task.schedule(CHANGE_DELAY_MS));
  live.signal.addEventListener('abort', unsubscribe);
}
