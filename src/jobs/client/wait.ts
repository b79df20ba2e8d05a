/**
 * Waits for a job as a shell waits for a command, wherever the job runs. Meanwhile it syncs with
 * the remotes, so that the job reaches a worker and its output arrives here.
 */
import { WATCH_GROUP_MS, WATCH_LOOK_MS } from '../../core/limits.js';
import { EXIT, type ExitCode } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import { isOver } from '../model/job.js';
import { JOB_OUTPUT_WAIT_MS } from '../model/limits.js';
import type { Context } from '../../app/workspace/context.js';
import { rethrowIfBug, interrupted } from '../../app/workspace/failure.js';
import type { Repository } from '../../app/workspace/repository.js';
import { isCut } from './logs.js';
import { fieldOf, jobNamed, type FoundJob } from './load.js';
import { BackgroundSync } from '../../app/live/backgroundSync.js';
import { SharedWorkspace } from '../../app/live/sharedWorkspace.js';

/** Without a worker for this long, the user gets a hint. */
const UNTAKEN_MS = 10_000;

type Note = (text: string) => Promise<void>;

/**
 * Calls `done` with the job again and again until it returns true. `note` receives problems with
 * remotes.
 */
export async function watchJob(
  context: Context,
  repository: Repository,
  name: string,
  note: Note,
  done: (found: FoundJob) => boolean | Promise<boolean>,
): Promise<FoundJob> {
  const { signal } = context.interruption;
  const place = new SharedWorkspace(context, repository);
  const syncing = new BackgroundSync(place, note);
  syncing.begin();
  let asking = Promise.resolve();
  let askMs = -Infinity;
  try {
    while (!signal.aborted) {
      if (context.clock.monotonicMs() >= askMs) {
        askMs = Infinity;
        // A device that can't reach the group gets its decisions from remotes.
        asking = place.group
          .refresh(WATCH_GROUP_MS)
          .then(undefined, rethrowIfBug)
          .then(() => {
            askMs = context.clock.monotonicMs() + WATCH_GROUP_MS;
          });
      }
      await place.shared.look();
      const found = await place.shared.read(() => jobNamed(repository.replica, name));
      if (await done(found)) return found;
      await sleep(context.clock, WATCH_LOOK_MS, signal);
    }
    throw interrupted();
  } finally {
    await Promise.all([asking, syncing.end()]);
    await place.write(() => repository.own.updateFiles());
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
  note: Note,
): Promise<boolean> {
  const { replica } = repository;
  const isWhole = (found: FoundJob): boolean => !isCut(replica, found, attempt);
  if (isWhole(jobNamed(replica, name))) return true;
  const untilMs = context.clock.monotonicMs() + JOB_OUTPUT_WAIT_MS;
  const isOverdue = (): boolean => context.clock.monotonicMs() >= untilMs;
  return isWhole(
    await watchJob(context, repository, name, note, (found) => isWhole(found) || isOverdue()),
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
  note: Note,
): Promise<Awaited> {
  const { replica } = repository;
  const { clock } = context;
  let untakenMs = clock.monotonicMs() + UNTAKEN_MS;
  let noted: string | null = null;
  const { node, job } = await watchJob(context, repository, name, note, async ({ job, fault }) => {
    if (fault !== null && fault !== noted) await note(`${name}: ${fault}`);
    noted = fault;
    if (job.state !== 'queued') untakenMs = Infinity;
    if (clock.monotonicMs() > untakenMs) {
      untakenMs = Infinity;
      await note(
        `${name}: no worker has taken it yet; start one on a machine of the workspace: wn worker`,
      );
    }
    return fault === null && isOver(job);
  });
  if (!(await hasOutput(context, repository, name, job.attempt, note))) {
    await note(`${name}: not all of its output is here yet: wn job logs ${name}`);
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
