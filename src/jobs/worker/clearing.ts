/** Deletes expired jobs with their files. The history keeps them, as it keeps every deleted file. */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { CLEARING_MESSAGE } from '../../core/model/jobFiles.js';
import { isRetryable } from '../../core/retry.js';
import type { Replica } from '../../repo/replica.js';
import { deleteOps } from '../../tree/commit/edit.js';
import { effectsOrThrow } from '../../app/group/requests/refusals.js';
import { updateFilesAfterDecision } from '../../app/live/liveGroup.js';
import { marksFor } from '../../app/strong/marking.js';
import { rethrowIfBug } from '../../core/errors.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import { parseDate } from '../../tree/fields/dates.js';
import { clearedKeyWrites } from '../client/clearedKeys.js';
import {
  hasJobStateChanged,
  loadJobs,
  readJobField,
  type LoadedJob,
  jobPath,
} from '../client/load.js';
import { storedOutputPath } from '../client/logs.js';
import { ATTACHMENT_KINDS, attachmentPath } from '../client/program.js';
import { expectUnchanged } from '../client/transitions.js';
import { isWasmPath } from '../engine/engine.js';
import { isFinished, JOBS_FOLDER, type Job } from '../model/job.js';
import type { WorkerContext } from './workerContext.js';
import { lastRunNumber, listTriggers, runsDownFrom } from '../../tree/history/triggerRuns.js';
import { shownJob } from '../client/findByName.js';
import { TRIGGER_RUNS_KEPT } from '../model/limits.js';

/** Keeps a request small, and the pause short that it causes for running jobs. */
const JOBS_PER_REQUEST = 64;
/** Interval for checking whether `wn.yaml` has a rule, or a shorter one. */
const CHECK_RULE_MS = 10_000;

/** Clears jobs now, and then at intervals until the worker ends. `isMyTurn` spares the others of a fleet the search. */
export function startClearingJobs(
  worker: WorkerContext,
  timeoutMs: number,
  warn: (text: string) => Promise<void>,
  isMyTurn: () => boolean,
): BackgroundTask {
  const { live, context, repository } = worker;
  let lastMs = -Infinity;
  return live.start(async () => {
    const intervalMs = await live.read(() => clearingIntervalMs(repository.replica));
    if (intervalMs === null || !isMyTurn() || context.clock.monotonicMs() < lastMs + intervalMs)
      return CHECK_RULE_MS;
    lastMs = context.clock.monotonicMs();
    try {
      await clearExpiredJobs(worker, timeoutMs);
    } catch (thrown) {
      const error = rethrowIfBug(thrown);
      // In a conflict, another worker was faster or a user has retried a job.
      if (error.code !== 'conflict' && !isRetryable(error))
        await warn(`ended jobs can’t be cleared away: ${error.message}`);
    }
    return CHECK_RULE_MS;
  });
}

async function clearExpiredJobs(worker: WorkerContext, timeoutMs: number): Promise<void> {
  const { live, context } = worker;
  const { replica } = worker.repository;
  await worker.catchUp();
  const expired = await live.read(() =>
    expiredJobs(replica, context.clock.wallMs()).filter(({ node }) =>
      replica.author.reaches([node], 'strong'),
    ),
  );
  if (expired.length > 0) await worker.group.refresh(timeoutMs);
  for (let from = 0; from < expired.length && !live.signal.aborted; from += JOBS_PER_REQUEST) {
    await deleteJobs(worker, expired.slice(from, from + JOBS_PER_REQUEST), timeoutMs);
    updateFilesAfterDecision(live);
  }
}

/**
 * Deletes the output first: if the worker dies in between, the next search finds the job again, but
 * nothing would find output without its job. A module goes last, since a user may retry its job
 * until the group has decided.
 */
async function deleteJobs(
  worker: WorkerContext,
  expired: readonly LoadedJob[],
  timeoutMs: number,
): Promise<void> {
  const { live, group } = worker;
  const { replica } = worker.repository;
  const isUnchanged = (found: LoadedJob): boolean =>
    replica.view.record(found.node).shown && !hasJobStateChanged(replica, found);
  const jobs = await live.read(() => expired.filter(isUnchanged));
  if (jobs.length === 0) return;
  await deleteFiles(
    worker,
    await live.read(() => jobs.flatMap((found) => outputPaths(replica, found))),
  );
  const actions = await live.read(() => {
    const deletes = jobs.map(({ node }): StrongWrite => ({ action: 'delete', node }));
    const keys = jobs.flatMap((found) => clearedKeyWrites(replica, found));
    return [...keys, ...deletes, ...marksFor(replica, deletes)];
  });
  const settled = await group.decide({ actions, expects: jobs.map(expectUnchanged) }, timeoutMs);
  effectsOrThrow(replica, settled, JOBS_FOLDER);
  await deleteFiles(worker, jobs.flatMap(modulePaths));
}

/** Uses an ordinary commit, because the group remembers each file that it deletes for ever. */
async function deleteFiles(
  { live, repository }: WorkerContext,
  paths: readonly string[],
): Promise<void> {
  if (paths.length === 0) return;
  await live.commit(async () =>
    repository.own.change(
      CLEARING_MESSAGE,
      (draft) => {
        for (const path of paths)
          for (const op of deleteOps(repository.replica, path)) draft.add(op);
      },
      { skipsCheck: true },
    ),
  );
}

function outputPaths(replica: Replica, { job }: LoadedJob): readonly string[] {
  return Array.from(
    { length: job.attempt },
    (_, before) => storedOutputPath(replica, job, before + 1) ?? [],
  ).flat();
}

function modulePaths({ job }: LoadedJob): readonly string[] {
  if (!isWasmPath(job.script?.name ?? '')) return [];
  return ATTACHMENT_KINDS.map((kind) => attachmentPath(job.name, kind));
}

// Finds the ended jobs that the rule `jobs.keep` in the committed `wn.yaml` no longer keeps, and
// the old runs of triggers.

/**
 * The time between two searches for expired jobs: a quarter of the shortest time in the rule,
 * because a search reads all jobs. Null if there is nothing to look for.
 */
function clearingIntervalMs(replica: Replica): number | null {
  if (hasSurplusRuns(replica)) return SURPLUS_INTERVAL_MS;
  const times = [...committedSchema(replica).keepJobsMs.values()];
  return times.length === 0 ? null : Math.min(Math.max(Math.min(...times) / 4, 10_000), 3_600_000);
}

/** Runs go some at a time, so that not each new run causes a search. */
const SURPLUS_RUNS_MIN = 10;
const SURPLUS_INTERVAL_MS = 60_000;

function hasSurplusRuns(replica: Replica): boolean {
  return listTriggers(replica).some(({ node, name }) => {
    const [run] = runsDownFrom(
      replica,
      name,
      lastRunNumber(replica, node) - TRIGGER_RUNS_KEPT - SURPLUS_RUNS_MIN,
    );
    const found = run === undefined ? null : shownJob(replica, run.node);
    return found !== null && isFinished(found.job) && isSurplusRun(replica, found.job);
  });
}

/** Each scan of the folder looks at each run's files, so runs can't stay for ever without a rule. */
function isSurplusRun(replica: Replica, { runNumber, parent, state }: Job): boolean {
  if (runNumber === null || committedSchema(replica).keepJobsMs.has(state)) return false;
  const trigger = replica.view.entry(jobPath(parent?.name ?? ''));
  return trigger !== null && runNumber <= lastRunNumber(replica, trigger.node) - TRIGGER_RUNS_KEPT;
}

/** Leaves out the jobs that another job still needs. */
function expiredJobs(replica: Replica, nowMs: number): readonly LoadedJob[] {
  const { keepJobsMs } = committedSchema(replica);
  const isExpired = ({ node, job, decidedAt }: LoadedJob): boolean => {
    if (!isFinished(job) || job.claimed || decidedAt === null) return false;
    if (isSurplusRun(replica, job)) return true;
    const finished = readJobField(replica, node, 'finished');
    const endMs = typeof finished === 'string' ? parseDate(finished) : null;
    const keepMs = Math.max(keepJobsMs.get(job.state) ?? Infinity, KEEP_MS_MIN);
    return endMs !== null && endMs + keepMs <= nowMs;
  };
  const all = [...loadJobs(replica)];
  // A trigger doesn't end, and finds its last run in the history.
  const open = new Set(all.flatMap(({ job }) => (isFinished(job) || job.trigger ? [] : job.id)));
  const expired = new Map(
    all
      .filter((found) => isExpired(found) && !open.has(found.job.parent?.id ?? ''))
      .map((found) => [found.job.id, found]),
  );
  const kept = all.filter(({ job }) => !expired.has(job.id));
  // The loop also visits the jobs that it adds.
  for (const { job } of kept) {
    for (const id of neededBy(job)) {
      const needed = expired.get(id);
      if (needed !== undefined) kept.push(needed);
      expired.delete(id);
    }
  }
  return [...expired.values()];
}

/** Gives `wn job submit --wait` and `wn job logs -f` the time to read a result. */
const KEEP_MS_MIN = 10_000;

/** The ids of the jobs that must stay as long as this one does. */
function neededBy({ name, state, after, parent }: Job): readonly string[] {
  // Unless the job has succeeded, it may still start, or a user may retry it.
  const before = state === 'succeeded' ? [] : Object.values(after);
  // A new script with the parent's name would need this job's name for its own step.
  const isStep = parent !== null && name.startsWith(`${parent.name}-`);
  return isStep ? [...before, parent.id] : before;
}
