/**
 * Says in words what a job waits for, and why it can't go on if that will never happen by itself.
 */
import { orNull } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { parseId } from '../../core/model/ids.js';
import { hasLostWorker, isFinished, type Job, failureText } from '../model/job.js';
import { JOB_DUE_MS_MAX } from '../model/limits.js';
import { waitReasons, type WaitReason, triggerWaitText } from '../model/scheduling.js';
import { wn } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { shownJob } from './findByName.js';
import { findJob, runnableJob, whyMisplaced, type LoadedJob } from './load.js';
import { DEFAULT_QUEUE } from './parseSpec.js';

/** A summary names this many waits, and counts the others. */
const SUMMARY_WAITS_MAX = 3;

/** The reason why a job can't go on. */
export interface Obstacle {
  readonly text: string;
  /** False if a sync may remove it, by bringing a job or a right that this copy lacks. */
  readonly isCertain: boolean;
}

type JobWait = Extract<WaitReason, { readonly name: string }>;

/** Null if the job can go on without a user's help, or has ended with a result that may count. */
export function findObstacle(replica: Replica, { node }: LoadedJob): Obstacle | null {
  const found = shownJob(replica, node);
  return found && new WaitExplainer(replica, replica.ports.clock.wallMs()).obstacle(found);
}

/** Keeps what it has read, so it serves for one moment only. */
export class WaitExplainer {
  /** The first cause of each job's obstacle. Null if the job can go on. */
  private readonly causes = new Map<string, Obstacle | null>();

  constructor(
    private readonly replica: Replica,
    private readonly nowMs: number,
    private readonly jobs = new Map<string, LoadedJob | null>(),
  ) {}

  /**
   * One text for each thing that the job waits for, besides a free worker. `more` are the waits that
   * only the record of a running script has.
   */
  all(found: LoadedJob, more: readonly WaitReason[] = []): readonly string[] {
    const { job, refusal } = found;
    if (isFinished(job)) return [];
    if (refusal !== null) return [refusal];
    if (job.isOrphaned) return [`it won’t run: ${job.parent?.name} was cancelled`];
    if (hasLostWorker(job)) return ['for another worker: its worker was lost'];
    this.findCauses(found);
    const blocked: string[] = [];
    const open: string[] = [];
    for (const wait of [...this.waitsOf(job), ...more]) {
      if (wait.for === 'worker') continue;
      const cause = 'name' in wait && !job.claimed ? this.causeOfWait(job, wait) : null;
      if (cause === null) open.push(waitText(wait));
      else if (wait.for === 'job' && this.ownCause(job, wait) !== null)
        blocked.push(`it can’t start: ${cause.text}`);
      else blocked.push(`${waitText(wait)}, but ${cause.text}`);
    }
    return [...blocked, ...open];
  }

  summary(found: LoadedJob): string | null {
    const all = this.all(found);
    const more = all.length - SUMMARY_WAITS_MAX;
    const parts = more > 1 ? [...all.slice(0, SUMMARY_WAITS_MAX), `and for ${more} more`] : all;
    return all.length === 0 ? null : parts.join('; ');
  }

  obstacle(found: LoadedJob): Obstacle | null {
    const misplaced = whyMisplaced(this.replica, found.node);
    if (misplaced !== null) return { text: `workers refuse it: ${misplaced}`, isCertain: true };
    this.findCauses(found);
    return this.causes.get(found.job.name) ?? null;
  }

  private find(name: string): LoadedJob | null {
    if (!this.jobs.has(name)) this.jobs.set(name, findJob(this.replica, name));
    return this.jobs.get(name) ?? null;
  }

  private waitsOf(job: Job): readonly WaitReason[] {
    return [...waitReasons(job, (name) => runnableJob(this.find(name)), this.nowMs)];
  }

  /**
   * Finds the causes for a job and all that it waits for, depth first. Uses no recursion, because a
   * chain of jobs can be thousands long.
   */
  private findCauses(first: LoadedJob): void {
    const entered = new Set<string>();
    const stack = [first];
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const { job } = top;
      if (this.causes.has(job.name)) stack.pop();
      else if (entered.has(job.name)) this.causes.set(job.name, this.causeOf(job));
      else {
        entered.add(job.name);
        for (const wait of this.waitsOf(job)) {
          const next = 'name' in wait && !entered.has(wait.name) ? this.find(wait.name) : null;
          if (next !== null) stack.push(next);
        }
      }
    }
  }

  /** One obstacle stops a queued job. A script stops only if all its waits have one. */
  private causeOf(job: Job): Obstacle | null {
    const causes = this.waitsOf(job).map((wait) =>
      'name' in wait ? this.causeOfWait(job, wait) : null,
    );
    if (job.state !== 'queued' && causes.includes(null)) return null;
    return (
      causes.find((cause) => cause?.isCertain) ?? causes.find((cause) => cause !== null) ?? null
    );
  }

  private causeOfWait(job: Job, wait: JobWait): Obstacle | null {
    const own = this.ownCause(job, wait);
    if (own !== null) return own;
    const cause = this.causes.get(wait.name);
    // The search hasn't returned from that job yet, so the job waits for this one.
    if (cause === undefined)
      return { text: `${job.name} and ${wait.name} wait for each other`, isCertain: false };
    return cause;
  }

  /** What is wrong with the other job itself. */
  private ownCause(job: Job, { for: kind, name }: JobWait): Obstacle | null {
    const other = this.find(name);
    if (other === null || (kind === 'job' && other.job.id !== job.after[name])) {
      const renamed = orNull(() => shownJob(this.replica, parseId(job.after[name] ?? '')));
      const text = renamed ? `${name} is now called ${renamed.job.name}` : `${name} was deleted`;
      return { text, isCertain: true };
    }
    if (isFinished(other.job) && other.job.state !== 'succeeded') {
      return { text: failureText(other.job), isCertain: true };
    }
    if (other.refusal === null) return null;
    const isCertain = whyMisplaced(this.replica, other.node) !== null;
    return { text: `workers refuse ${name}: ${other.refusal}`, isCertain };
  }
}

/** The command that starts a worker for this job. */
export function workerCommandFor({ queue }: Job): UserText {
  return wn('worker', { queue: queue === DEFAULT_QUEUE ? null : queue });
}

function waitText(wait: Exclude<WaitReason, { readonly for: 'worker' }>): string {
  switch (wait.for) {
    case 'time':
      return wait.untilMs >= JOB_DUE_MS_MAX ? 'for ever' : `until ${showWallTime(wait.untilMs)}`;
    case 'job':
      return `for ${wait.name} to succeed`;
    case 'end':
      return `for ${wait.name} to end`;
    case 'answer':
      return `for an answer: ${wait.question}`;
    case 'trigger':
      return triggerWaitText(wait.trigger);
    case 'files':
      return `for a file: ${wait.query}`;
  }
}
