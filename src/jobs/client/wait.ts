/**
 * Waits for a job as a shell waits for a command, wherever the job runs. Meanwhile it syncs with
 * the remotes, so that the job reaches a worker and its output arrives here.
 */
import { WATCH_GROUP_MS } from '../../core/limits.js';
import { EXIT, type ExitCode } from '../../core/errors.js';
import { isOver } from '../model/job.js';
import { JOB_OUTPUT_WAIT_MS } from '../model/limits.js';
import type { Context } from '../../app/workspace/context.js';
import { interrupted } from '../../app/workspace/failure.js';
import type { Repository } from '../../app/workspace/repository.js';
import { isCut } from './logs.js';
import { fieldOf, jobNamed, type FoundJob } from './load.js';
import { followGroup, openGroup } from '../../app/live/liveGroup.js';
import { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { ProblemFilter } from '../../app/live/problemFilter.js';
import { RemoteSync } from '../../app/live/remoteSync.js';

/** Without a worker for this long, the user gets a hint. */
const NO_WORKER_HINT_MS = 10_000;
/** Interval for checking a job that hasn't changed, because callers have time limits. */
const RECHECK_MS = 500;

type Warn = (text: string) => Promise<void>;

/**
 * Calls `isDone` with the job, now and after each change, until it returns true. `warn` receives
 * problems with remotes.
 */
export async function watchJob(
  context: Context,
  repository: Repository,
  name: string,
  warn: Warn,
  isDone: (found: FoundJob) => boolean | Promise<boolean>,
): Promise<FoundJob> {
  const live = new LiveWorkspace(context, repository);
  const group = openGroup(live);
  new RemoteSync(live, warn).start();
  followGroup(live, () => group.refresh(WATCH_GROUP_MS));
  const options = { signal: context.interruption.signal, maxWaitMs: () => RECHECK_MS };
  try {
    for await (const found of live.changes(() => jobNamed(repository.replica, name), options)) {
      if (await isDone(found)) return found;
    }
    throw interrupted();
  } finally {
    await live.close();
    await live.files.flush();
  }
}

/**
 * Waits for the rest of an attempt's output, which can arrive after the job's result. Returns false
 * if some is still missing after `JOB_OUTPUT_WAIT_MS`.
 */
export async function hasOutput(
  context: Context,
  repository: Repository,
  name: string,
  attempt: number,
  warn: Warn,
): Promise<boolean> {
  const { replica } = repository;
  const isWhole = (found: FoundJob): boolean => !isCut(replica, found, attempt);
  if (isWhole(jobNamed(replica, name))) return true;
  const untilMs = context.clock.monotonicMs() + JOB_OUTPUT_WAIT_MS;
  const isOverdue = (): boolean => context.clock.monotonicMs() >= untilMs;
  return isWhole(
    await watchJob(context, repository, name, warn, (found) => isWhole(found) || isOverdue()),
  );
}

export interface Awaited {
  readonly exit: ExitCode;
  readonly message: string;
}

/**
 * Returns the command's exit code, or 1 if there is none. Ignores results by devices without the
 * `execute` right, or whose right hasn't arrived here yet.
 */
export async function waitForJob(
  context: Context,
  repository: Repository,
  name: string,
  warn: Warn,
): Promise<Awaited> {
  const { replica } = repository;
  const { clock } = context;
  let hintMs = clock.monotonicMs() + NO_WORKER_HINT_MS;
  const problems = new ProblemFilter();
  const { node, job } = await watchJob(context, repository, name, warn, async ({ job, fault }) => {
    if (fault === null) problems.clear(name);
    else if (problems.isNew(name, fault)) await warn(`${name}: ${fault}`);
    if (job.state !== 'queued') hintMs = Infinity;
    if (clock.monotonicMs() > hintMs) {
      hintMs = Infinity;
      await warn(
        `${name}: no worker has taken it yet; start one on a machine of the workspace: wn worker`,
      );
    }
    return fault === null && isOver(job);
  });
  if (!(await hasOutput(context, repository, name, job.attempt, warn))) {
    await warn(`${name}: not all of its output is here yet: wn job logs ${name}`);
  }
  if (job.state === 'succeeded') return { exit: EXIT.done, message: '' };
  const exit = fieldOf(replica, node, 'exit');
  const reason = fieldOf(replica, node, 'reason');
  const message = `${name}: ${job.state}${typeof reason === 'string' ? `, ${reason}` : ''}`;
  return { exit: isExit(exit) ? exit : EXIT.failed, message };
}

/** A shell only sees the lowest eight bits of other codes, and those may be 0. */
function isExit(value: unknown): value is ExitCode {
  return Number.isInteger(value) && Number(value) > 0 && Number(value) < 256;
}
