/** Raises counters above void numbers, in a process that syncs without ever running `wn sync`. */
import { sharedConsensusClient } from '../live/liveGroup.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { settleVoidDecisions } from '../strong/raiseNumbers.js';
import { hasVoidNotes } from '../workspace/voidRecord.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { printTextsIn } from '../../core/phrase.js';

const CHANGE_DELAY_MS = 1_000;
const RETRY_MS = 60_000;

/** Calls `tell` once with each thing that the user must know. */
export function watchVoidDecisions(live: LiveWorkspace, tell: (text: string) => void): void {
  const told = new Set<string>();
  const task = live.start(async () => {
    if (!(await live.read(() => hasVoidNotes(live.repository.replica)))) return undefined;
    const texts = await settleVoidDecisions(sharedConsensusClient(live)).catch(rethrowIfBug);
    if (texts instanceof WnError) return RETRY_MS;
    for (const text of printTextsIn(texts).filter((each) => !told.has(each))) {
      told.add(text);
      tell(text);
    }
    return texts.length > 0 ? RETRY_MS : undefined;
  });
  const unsubscribe = live.subscribe(() => task.schedule(CHANGE_DELAY_MS));
  live.signal.addEventListener('abort', unsubscribe);
}
