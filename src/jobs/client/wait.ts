/**
 * Waits for a job as a shell waits for a command, wherever the job runs. Meanwhile it syncs with
 * the remotes, so that the job reaches a worker and its output arrives here.
 */
import { firstFew } from '../../core/text/firstFew.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { Warn } from '../../app/claims/findCurrent.js';
import { GROUP_POLL_INTERVAL_MS } from '../../core/limits.js';
import { EXIT, WnError, type ExitCode } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { isFinished, type Job } from '../model/job.js';
import type { Context } from '../../app/workspace/context.js';
import { interruptedError } from '../../app/workspace/failure.js';
import type { Repository } from '../../app/workspace/repository.js';
import { jobStatusByName } from './control.js';
import { isOutputIncomplete } from './logs.js';
import { findObstacle, workerCommandFor } from './explainWaits.js';
import { findJobOrThrow } from './findByName.js';
import { readJobField, type LoadedJob } from './load.js';
import { newFolderFor, whyUncommitted } from './uncommittedOutputs.js';
import { pollGroupDecisions, sharedConsensusClient } from '../../app/live/liveGroup.js';
import { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { ProblemDeduplicator } from '../../app/live/problemFilter.js';
import { BackgroundRemoteSync } from '../../app/live/remoteSync.js';

/** Time to wait for the output of a finished job. Its worker may never come back. */
const OUTPUT_WAIT_MS = 10_000;
/** If no worker has taken the job after this time, the user learns why, or how to start one. */
const NO_WORKER_HINT_MS = 10_000;
/** Time for a sync to show that a job which has failed here was retried elsewhere. */
const OBSTACLE_WAIT_MS = 3_000;
/** Interval for checking a job that hasn't changed, because callers have time limits. */
const RECHECK_MS = 500;

/**
 * Calls `isDone` with the job, now and after each change, until it returns true. `warn` receives
 * problems with remotes. Throws `failed` once the job can't go on because of another job.
 */
export async function watchJob(
  context: Context,
  repository: Repository,
  watched: LoadedJob,
  warn: Warn,
  isDone: (found: LoadedJob, live: LiveWorkspace) => boolean | Promise<boolean>,
): Promise<LoadedJob> {
  const live = new LiveWorkspace(context, repository);
  const group = sharedConsensusClient(live);
  new BackgroundRemoteSync(live, warn).start();
  pollGroupDecisions(live, () => group.poll(GROUP_POLL_INTERVAL_MS));
  const options = { signal: context.interruption.signal, maxWaitMs: () => RECHECK_MS };
  const problems = new ProblemDeduplicator();
  let giveUpMs = context.clock.monotonicMs() + OBSTACLE_WAIT_MS;
  try {
    for await (const found of live.changes(
      () => findJobOrThrow(repository.replica, watched),
      options,
    )) {
      if (await isDone(found, live)) return found;
      const { name } = found.job;
      const obstacle = await live.read(() => findObstacle(repository.replica, found));
      const nowMs = context.clock.monotonicMs();
      if (obstacle?.isCertain === false && problems.isNew(name, obstacle.text))
        await warn(`${name} can’t go on for now: ${obstacle.text}`);
      if (obstacle?.isCertain !== true) giveUpMs = nowMs + OBSTACLE_WAIT_MS;
      else if (nowMs >= giveUpMs) {
        throw new WnError('failed', `${name} can’t go on: ${obstacle.text}`, {
          hint: say`see what it waits for: ${wn('job show', [name])}`,
        });
      }
    }
    throw interruptedError();
  } finally {
    await live.close();
    await live.files.flush();
  }
}

/**
 * Waits for the rest of an attempt's output, which can arrive after the job's result. Returns false
 * if some is still missing after `OUTPUT_WAIT_MS`.
 */
export async function waitForOutput(
  context: Context,
  repository: Repository,
  found: LoadedJob,
  attempt: number,
  warn: Warn,
): Promise<boolean> {
  const { replica } = repository;
  const isComplete = (): boolean =>
    !isOutputIncomplete(replica, findJobOrThrow(replica, found), attempt);
  return waitForArrival(context, repository, found, warn, isComplete);
}

/** Syncs until something that an ended job has committed is here, or `OUTPUT_WAIT_MS` are over. */
export async function waitForArrival(
  context: Context,
  repository: Repository,
  found: LoadedJob,
  warn: Warn,
  isHere: () => boolean,
): Promise<boolean> {
  if (isHere()) return true;
  const untilMs = context.clock.monotonicMs() + OUTPUT_WAIT_MS;
  await watchJob(
    context,
    repository,
    found,
    warn,
    () => isHere() || context.clock.monotonicMs() >= untilMs,
  );
  return isHere();
}

export interface JobExitStatus {
  readonly exit: ExitCode;
  readonly message: UserText;
}

export interface JobWaitOptions {
  /** Called whenever output may have arrived. */
  readonly onChange: (found: LoadedJob) => Promise<void>;
}

function noWorkerText(job: Job): UserText {
  return say`no worker has taken it yet; start one on a machine of the workspace: ${workerCommandFor(job)}`;
}

/**
 * Waits until the job ends. Returns its exit code, or 1 if it failed without one. Ignores a result
 * unless this copy knows that its author has the `execute` right.
 */
export async function waitForJob(
  context: Context,
  repository: Repository,
  watched: LoadedJob,
  warn: Warn,
  { onChange }: JobWaitOptions,
): Promise<JobExitStatus> {
  const { replica } = repository;
  const { clock } = context;
  let hintMs = clock.monotonicMs() + NO_WORKER_HINT_MS;
  const problems = new ProblemDeduplicator();
  const ended = await watchJob(context, repository, watched, warn, async (found) => {
    const { job, refusal } = found;
    const { name } = job;
    await onChange(found);
    if (refusal === null) problems.clear(name);
    else if (problems.isNew(name, refusal)) await warn(`${name}: ${refusal}`);
    if (job.state !== 'queued') hintMs = Infinity;
    if (clock.monotonicMs() > hintMs) {
      hintMs = Infinity;
      const { waits } = jobStatusByName(replica, found, clock.wallMs());
      const why = waits === undefined ? noWorkerText(job) : `queued (${waits})`;
      if (refusal === null) await warn(say`${name}: ${why}`);
    }
    return refusal === null && isFinished(job);
  });
  const { node, job } = ended;
  const { name } = job;
  const isWhole = await waitForOutput(context, repository, ended, job.attempt, warn);
  await onChange(ended);
  if (!isWhole) {
    await warn(say`${name}: not all of its output is here yet: ${wn('job logs', [name])}`);
  }
  const message = await whyOutputIsUnwritten(context, repository, ended, warn);
  if (message !== null) return { exit: EXIT.partly, message };
  return jobExitStatus(
    job,
    readJobField(replica, node, 'exit'),
    readJobField(replica, node, 'reason'),
  );
}

/**
 * The caller's next step would read another file than the one that the job has built. Outputs that are
 * only in the job's record are no failure, so this only says where they are.
 */
async function whyOutputIsUnwritten(
  context: Context,
  repository: Repository,
  found: LoadedJob,
  warn: Warn,
): Promise<UserText | null> {
  const [{ own, replica }, { job }] = [repository, found];
  const output = job.at?.output ?? [];
  if (job.state !== 'succeeded' || output.length === 0) return null;
  const why = whyUncommitted(replica, found);
  if (why !== null) {
    const to = asTyped(newFolderFor(context, repository, job.name));
    await warn(
      say`${job.name}: its outputs aren’t in this folder, because ${why}; to get them: ${wn('job output', [job.name], { to })}`,
    );
    return null;
  }
  const { unwritten, waiting, incomplete } = await own.updateFiles();
  const paths = [...unwritten.map(({ path }) => path), ...waiting, ...incomplete].filter((path) =>
    matchesPathFilter(path, output),
  );
  if (paths.length === 0) return null;
  return say`${job.name}: succeeded, but this folder lacks its version of ${firstFew(paths)}; for the reason: ${wn('status')}`;
}

/** How a command that waited for this ended job exits. */
export function jobExitStatus(
  { name, state }: Pick<Job, 'name' | 'state'>,
  exit: unknown,
  reason: unknown,
): JobExitStatus {
  if (state === 'succeeded') return { exit: EXIT.done, message: '' };
  const message = `${name}: ${state}${typeof reason === 'string' ? `, ${reason}` : ''}`;
  return { exit: isExit(exit) ? exit : EXIT.failed, message };
}

/** True from 1 to 255. A shell sees only the lowest eight bits, so 256 would look like success. */
function isExit(value: unknown): value is ExitCode {
  return Number.isInteger(value) && Number(value) > 0 && Number(value) < 256;
}
