/** Lets a job wait at an anchor until the servers have answered a move of a tag. */
import { onAbort } from '../../core/listeners.js';
import { sleep } from '../../core/retry.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import type { SharedReplica } from '../../sync/shared.js';
import { rolloutOf, type RolloutAnswer, type RolloutQuestion } from '../delivery/rollout.js';
import { verdictOn } from '../delivery/verdict.js';

/** Each look goes through all servers, so the reports that come within this time share one. */
const LOOK_GAP_MS = 100;
/** In a working copy, other processes store reports, too. */
const POLL_MS = 500;

/** Returns once the answer ends the job's wait, after `waitMs`, or when `signal` is aborted. */
export async function watchServers(
  shared: SharedReplica,
  question: RolloutQuestion,
  waitMs: number,
  signal: AbortSignal,
): Promise<RolloutAnswer> {
  const { replica } = shared;
  const { clock, isBare } = replica.ports;
  const store = reportStoreOf(replica);
  const startMs = clock.monotonicMs();
  const wakeUp = new WakeableSleep(clock);
  const wake = (): void => wakeUp.ring();
  const stops = [store.listen(wake), shared.listen(wake), onAbort(signal, wake)];
  try {
    for (let { commit } = question; ;) {
      const reports = await store.all();
      const answer = await shared.read(() => {
        const waitedMs = question.waitedMs + clock.monotonicMs() - startMs;
        return rolloutOf(replica, reports, { ...question, commit, waitedMs });
      });
      commit = answer.commit;
      const leftMs = startMs + waitMs - clock.monotonicMs();
      if (verdictOn(answer) !== null || leftMs <= 0 || signal.aborted) return answer;
      await Promise.all([
        sleep(clock, Math.min(leftMs, LOOK_GAP_MS), signal),
        wakeUp.sleep(isBare === true ? leftMs : Math.min(leftMs, POLL_MS)),
      ]);
    }
  } finally {
    for (const stop of stops) stop();
  }
}
