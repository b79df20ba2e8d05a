/** The failed runs of triggers that this device has to hear of, once. */
import { wn } from '../../core/hints/commandLine.js';
import type { Advice } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import {
  jobFieldValue,
  lastRunNumber,
  listTriggers,
  notifiedId,
  NOTIFY_KEY,
  runsDownFrom,
  specValue,
} from '../../tree/history/triggerRuns.js';
import { readUntold, storeUntold } from '../workspace/untoldFile.js';

export interface FailedRun {
  readonly job: string;
  readonly trigger: string;
  readonly number: number;
  readonly revision: string;
  /** The first run since then that has succeeded. */
  readonly repairedBy?: string;
}

/** By the name of a trigger, the last run that needs no notice any more. */
interface ToldRun {
  readonly path: string;
  readonly number: number;
}

const [RED, NOT_RED] = [
  new Set<unknown>(['failed', 'quarantined']),
  new Set<unknown>(['succeeded', 'cancelled']),
];

const RUNS_PEEKED_MAX = 20;

/**
 * Oldest first. With `mayWrite`, it notes the runs that it needn't read again. Without, each call would
 * read all runs since the last sync, so it leaves the older ones to the next sync.
 */
export async function untoldFailedRuns(
  replica: Replica,
  mayWrite: boolean,
): Promise<readonly FailedRun[]> {
  const untold: FailedRun[] = [];
  for (const { node, name: trigger } of listTriggers(replica)) {
    const stored = readUntold(replica, 'runsTold') as readonly ToldRun[];
    const told = stored.find(({ path }) => path === trigger)?.number ?? 0;
    const failed: FailedRun[] = [];
    let [lastEnded, repairedBy] = [told, undefined as string | undefined];
    const runs = runsDownFrom(replica, trigger, lastRunNumber(replica, node));
    for (const { node: run, name: job, number } of mayWrite ? runs : runs.take(RUNS_PEEKED_MAX)) {
      if (number <= told) break;
      const [state, notified] = [
        jobFieldValue(replica, run, 'state'),
        specValue(replica, run, NOTIFY_KEY),
      ];
      if (RED.has(state) || NOT_RED.has(state)) lastEnded = Math.max(lastEnded, number);
      if (state === 'succeeded') repairedBy = job;
      if (
        !RED.has(state) ||
        !Array.isArray(notified) ||
        !notified.includes(notifiedId(replica.device))
      )
        continue;
      const at = specValue(replica, run, 'at');
      failed.push({
        job,
        trigger,
        number,
        revision: typeof at === 'string' ? at : '',
        ...(repairedBy && { repairedBy }),
      });
    }
    if (mayWrite && failed.length === 0 && lastEnded > told)
      await markRunsTold(replica, [{ trigger, number: lastEnded }]);
    untold.push(...failed.reverse());
  }
  return untold;
}

export function markRunsTold(
  replica: Replica,
  runs: readonly Pick<FailedRun, 'trigger' | 'number'>[],
): Promise<void> {
  const last = new Map(
    runs.map(({ trigger: path, number }): [string, ToldRun] => [path, { path, number }]),
  );
  return storeUntold(replica, 'runsTold', [...last.values()]);
}

export function failedRunAdvice({ job, revision, repairedBy }: FailedRun): Advice {
  const since = repairedBy === undefined ? '' : `, but ${repairedBy} has succeeded since`;
  return {
    message: `the run ${job} has failed on ${revision}${since}`,
    repair: say`to see why: ${wn('job logs', [job])}`,
  };
}
