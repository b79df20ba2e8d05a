/** Lists jobs, retries them, and answers their questions. */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import {
  changesForRefusedRetry,
  changesForRetry,
  hasLostWorker,
  isFinished,
  type JobFieldUpdates,
  type Job,
} from '../model/job.js';
import { WaitExplainer } from './explainWaits.js';
import type { Replica } from '../../repo/replica.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { changeWithoutClaim } from './transitions.js';
import { findJobOrThrow, type JobRef } from './findByName.js';
import {
  ANSWERED_QUESTION_FIELD,
  loadJobs,
  readJobField,
  whySubmissionIsRefused,
  type LoadedJob,
} from './load.js';
import { checkExecuteRight } from './submit.js';
import { shownFieldAt } from '../../crdt/registry.js';
import { registerWriteOp } from '../../tree/fields/fieldOps.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { queueStoppedJobs } from './stoppedJobs.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';

export interface JobStatus {
  readonly job: string;
  readonly path: string;
  readonly state: Job['state'];
  /** What the job waits for besides a free worker, or why no worker will run it. */
  readonly waits?: string;
  readonly attempt: number;
  readonly command: readonly string[];
  readonly queue: string;
  readonly priority: number;
}

/** Newest first. */
export function listJobs(replica: Replica, nowMs: number): readonly JobStatus[] {
  const jobs = new Map([...loadJobs(replica)].map((found) => [found.job.name, found]));
  const newestFirst = [...jobs.values()].sort(
    ({ job: a }, { job: b }) => b.submittedMs - a.submittedMs || (a.name < b.name ? -1 : 1),
  );
  const explainer = new WaitExplainer(replica, nowMs, jobs);
  return newestFirst.map((found) => toJobResult(found, explainer));
}

export interface JobTimes {
  /** An ISO time. */
  readonly submitted: string;
  /** How long the last attempt took, or has taken so far. Null if that is unknown. */
  readonly tookMs: number | null;
  /** The worker that took the job last. Null while the job is queued. */
  readonly worker: string | null;
}

export function jobTimes(replica: Replica, name: string, nowMs: number): JobTimes {
  const { node, job } = findJobOrThrow(replica, name);
  // A queued job still has the fields of its previous attempt.
  const text = (key: string): string | null => {
    const value = job.state === 'queued' ? null : readJobField(replica, node, key);
    return typeof value === 'string' ? value : null;
  };
  const endMs = isFinished(job) ? Date.parse(text('finished') ?? '') : nowMs;
  const tookMs = endMs - Date.parse(text('started') ?? '');
  return {
    submitted: new Date(job.submittedMs).toISOString(),
    tookMs: Number.isNaN(tookMs) || hasLostWorker(job) ? null : tookMs,
    worker: text('worker'),
  };
}

export function jobStatusByName(replica: Replica, ref: JobRef, nowMs: number): JobStatus {
  return toJobResult(findJobOrThrow(replica, ref), new WaitExplainer(replica, nowMs));
}

function toJobResult(found: LoadedJob, explainer: WaitExplainer): JobStatus {
  const { name, state, attempt, command, queue, priority } = found.job;
  const waits = explainer.summary(found);
  return {
    ...{ job: name, path: found.path, state, ...(waits !== null && { waits }) },
    ...{ attempt, command, queue, priority },
  };
}

/** Throws `denied` if workers will never run this job, whatever its state. */
function checkSubmission(replica: Replica, found: LoadedJob): void {
  const why = whySubmissionIsRefused(replica, found);
  if (why === null) return;
  throw new WnError('denied', `workers refuse ${found.job.name}: ${why}`, {
    safe: 'nothing was changed',
    hint: say`read its command with ${wn('job show', [found.job.name])}, and submit that as a new job`,
  });
}

export interface RetriedJob extends LoadedJob {
  /** The names of the jobs that its failure had cancelled, and that wait for it again. */
  readonly followers: readonly string[];
}

/**
 * Throws `denied` without the `execute` right or if workers would still refuse the job, and
 * `conflict` if the job is waiting or running.
 */
export async function queueAgain(
  group: ConsensusClient,
  ref: JobRef,
  timeoutMs = STRONG_TIMEOUT_MS,
): Promise<RetriedJob> {
  const { replica } = group.repository;
  checkExecuteRight(replica);
  let hadFailed = false;
  const queued = await changeWithRetries(group, ref, timeoutMs, (found) => {
    const { job, refusal } = found;
    hadFailed = job.state !== 'succeeded' && job.trigger === null;
    checkSubmission(replica, found);
    if (refusal !== null && !job.claimed) return changesForRefusedRetry(job);
    if (isFinished(job) || hasLostWorker(job)) return changesForRetry(job);
    throw new WnError('conflict', `${job.name} has not ended: ${job.state}`, {
      safe: 'nothing was changed',
      hint: say`end it first: ${wn('job cancel', [job.name])}`,
    });
  });
  const followers = hadFailed ? await queueStoppedJobs(group, queued, timeoutMs) : [];
  if (followers.length > 0) await group.updateFiles();
  return { ...queued, followers };
}

const TRIES_MAX = 5;

/** Reads the job again and retries if somebody else changed it at the same time. */
export async function changeWithRetries(
  group: ConsensusClient,
  ref: JobRef,
  timeoutMs: number,
  decide: (found: LoadedJob, nowMs: number) => JobFieldUpdates | null,
): Promise<LoadedJob> {
  const { replica } = group.repository;
  for (let tries = 1; ; tries++) {
    await group.refresh(timeoutMs);
    const found = findJobOrThrow(replica, ref);
    const changes = decide(found, replica.ports.clock.wallMs());
    if (changes === null) return found;
    try {
      await changeWithoutClaim(group, [found], () => changes, timeoutMs);
      await group.updateFiles();
      return findJobOrThrow(replica, found);
    } catch (error) {
      if (rethrowIfBug(error).code !== 'conflict' || tries === TRIES_MAX) throw error;
    }
  }
}

export interface AnswerJobResult {
  readonly job: string;
  readonly path: string;
  readonly question: string;
  readonly answer: string;
  /** Why no worker will resume the job for now. */
  readonly waits?: string;
}

/** Answers the question of a waiting script. Throws `conflict` if the job asks nothing, or `denied`. */
export async function answerJob(
  work: WorkCopy,
  ref: JobRef,
  answer: string,
  takesSecrets = false,
): Promise<AnswerJobResult> {
  const { replica } = work;
  const found = findJobOrThrow(replica, ref);
  const { node, path, job, refusal } = found;
  const question = readJobField(replica, node, 'question');
  if (typeof question !== 'string' || isFinished(job)) {
    throw new WnError('conflict', `${job.name} asks nothing`, {
      safe: 'nothing was changed',
      hint: say`see what it does: ${wn('job show', [job.name])}`,
    });
  }
  checkSubmission(replica, found);
  // Writes even an unchanged value, because an answer counts only if it is newer than the question.
  await work.change(
    null,
    (draft) => {
      draft.takesSecrets = takesSecrets;
      const fields = { answer, [ANSWERED_QUESTION_FIELD]: question };
      for (const [key, value] of Object.entries(fields)) {
        const seen = shownFieldAt(replica.view.record(node).fields, [key])?.value;
        draft.add(registerWriteOp(replica, node, [key], value, seen));
      }
    },
    { skipsCheck: true },
  );
  return { job: job.name, path, question, answer, ...(refusal !== null && { waits: refusal }) };
}

export function stateText({ state, waits }: Pick<JobStatus, 'state' | 'waits'>): string {
  return waits === undefined ? state : `${state} (${waits})`;
}
