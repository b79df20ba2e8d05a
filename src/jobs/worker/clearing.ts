/** Deletes expired jobs with their files. The history keeps them, as it keeps every deleted file. */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { isRetryable } from '../../core/retry.js';
import { deleteOps } from '../../tree/commit/edit.js';
import { effectsOrThrow } from '../../app/group/requests/refusals.js';
import { updateFilesAfterDecision } from '../../app/live/liveGroup.js';
import { marksFor } from '../../app/strong/marking.js';
import { rethrowIfBug } from '../../app/workspace/failure.js';
import { clearedKeyWrites } from '../client/clearedKeys.js';
import { clearingIntervalMs, expiredJobs } from '../client/expiredJobs.js';
import { hasJobStateChanged, type LoadedJob } from '../client/load.js';
import { outputPath } from '../client/logs.js';
import { ATTACHMENT_KINDS, attachmentPath } from '../client/program.js';
import { expectUnchanged } from '../client/transitions.js';
import { isWasmPath } from '../engine/engine.js';
import { JOBS_FOLDER } from '../model/job.js';
import type { WorkerContext } from './workerContext.js';

/** Keeps a request small, and the pause short that it causes for running jobs. */
const JOBS_PER_REQUEST = 64;
/** Interval for checking whether `wn.yaml` has a rule, or a shorter one. */
const CHECK_RULE_MS = 10_000;

/** Clears jobs now, and then at intervals until the worker ends. `isMyTurn` spares the others of a fleet the search. */
export function startClearingJobs(
  worker: WorkerContext,
  timeoutMs: number,
  warn: (text: string) => Promise<void>,
  isMyTurn: () => boolean = () => true,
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
  await deleteFiles(worker, jobs.flatMap(outputPaths));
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
      'Clear ended jobs away',
      (draft) => {
        for (const path of paths)
          for (const op of deleteOps(repository.replica, path)) draft.add(op);
      },
      { skipsCheck: true },
    ),
  );
}

function outputPaths({ job }: LoadedJob): readonly string[] {
  return Array.from({ length: job.attempt }, (_, before) => outputPath(job.name, before + 1));
}

function modulePaths({ job }: LoadedJob): readonly string[] {
  if (!isWasmPath(job.script?.name ?? '')) return [];
  return ATTACHMENT_KINDS.map((kind) => attachmentPath(job.name, kind));
}
