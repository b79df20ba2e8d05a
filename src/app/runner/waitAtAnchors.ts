/** Waits at the anchors until the servers have answered a move of a tag. */
import { isRetryable, sleep } from '../../core/retry.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { RolloutAnswer } from '../delivery/rollout.js';
import { showProgress, verdictOn, type ServerWait, type WaitResult } from '../delivery/verdict.js';
import type { RunnerQuestion } from '../runnerHost/calls.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { AnchorCalls } from './anchorCalls.js';

/** An anchor answers this often without news, so that the job notices one that has gone silent. */
const CALL_WAIT_MS = 10_000;
const RETRY_MS = 1_000;

/** Goes on while no anchor answers, until the time is over. Throws `interrupted` and `denied`. */
export async function waitAtAnchors(
  context: Context,
  anchors: AnchorCalls,
  { name, maxLagMs, timeoutMs, needsEqualFiles, ...wait }: ServerWait,
): Promise<WaitResult> {
  const { clock } = context;
  const { signal } = context.interruption;
  const startMs = clock.monotonicMs();
  const call = needsEqualFiles === true ? 'watchRelease' : 'watchServers';
  let last: RolloutAnswer | null = null;
  for (;;) {
    const waitedMs = Math.floor(clock.monotonicMs() - startMs);
    const waitMs = Math.max(0, Math.min(Math.floor(wait.waitMs) - waitedMs, CALL_WAIT_MS));
    const commit: string | null = last?.commit ?? wait.commit;
    const question: RunnerQuestion<'watchServers'> = { name, commit, waitedMs, maxLagMs, waitMs };
    // The first call of `--show` also asks the voters for the newest move.
    const gatherMs: number = commit === null ? timeoutMs : 0;
    const limits = { timeoutMs, waitMs: waitMs + gatherMs, signal };
    const answer: RolloutAnswer | WnError = await anchors
      .call<typeof call, RolloutAnswer>(call, question, limits)
      .catch(rethrowIfBug);
    if (signal.aborted) throw interruptedError();
    const leftMs = startMs + wait.waitMs - clock.monotonicMs();
    if (!(answer instanceof WnError)) {
      last = answer;
      showProgress(context, answer);
      if (verdictOn(answer) !== null || leftMs <= 0) return { answer };
      // This anchor may be cut off from those that the servers call.
      await anchors.turnToNext();
      continue;
    }
    if (!isRetryable(answer)) throw answer;
    if (leftMs <= 0) return { answer: last, obstacle: answer.message };
    await sleep(clock, Math.min(leftMs, RETRY_MS), signal);
  }
}
