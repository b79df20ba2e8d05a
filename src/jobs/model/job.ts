/**
 * A job as recorded in its file, and its state changes. For each event, such as the end of an
 * attempt, a function returns the fields to write. `client/load.ts` checks rights, and
 * `client/transitions.ts` ensures that only one worker takes a job.
 */
import { showWallTime } from '../../core/model/hlc.js';
import type { Value } from '../../core/encoding/value.js';
import { backOffMs } from '../../core/retry.js';
import {
  JOB_DUE_MS_MAX,
  JOB_LOST_WORKERS_MAX,
  JOB_NAMED_WAITS_MAX,
  JOB_RETRY_BACK_OFF,
} from './limits.js';

export { FILE_BESIDE_JOB, JOBS_FOLDER } from '../../core/model/jobFiles.js';

export const JOB_STATES = [
  'queued',
  'running',
  /** Cancelled while running; its worker hasn't ended it yet. */
  'cancelling',
  /**
   * A trigger, or a script that waits for a time, an answer, a file or another job. No worker is
   * busy with it.
   */
  'waiting',
  'succeeded',
  'failed',
  'cancelled',
  'quarantined',
] as const;

export type JobState = (typeof JOB_STATES)[number];

/** The script that a job runs, with its input. */
export interface JobScriptSpec {
  /** Its path when it was submitted. */
  readonly name: string;
  /** Hash of the stored program, which doesn't change if the file does. */
  readonly program: string;
  readonly input: unknown;
}

/** The state of the files on which a command runs, in a folder of its own. */
export interface JobStateSpec {
  /** For people: a tag, or the id of a commit. */
  readonly revision: string;
  /** See `client/storedState.ts`. */
  readonly state: string;
  /** The files and folders that the worker commits. */
  readonly output: readonly string[];
  /** Only for a trigger's run, whose folder has nothing but these paths. */
  readonly paths?: readonly string[];
}

/** When a trigger creates a run, and on which files (docs/design/triggers.md). */
export interface TriggerSpec {
  readonly paths: readonly string[];
  /** Null if a change of the paths starts a run. */
  readonly daily: { readonly time: string; readonly zone: string } | null;
  readonly trustsWriters: boolean;
  readonly output: readonly string[];
  /** The state that its owner has approved by creating it. */
  readonly state: string;
}

/** What a job runs and with which settings, as given at its submission. */
export interface JobSpec {
  /** The words of the command. No shell parses them. For a script, its name alone. */
  readonly command: readonly string[];
  /** Null for a command. */
  readonly script: JobScriptSpec | null;
  /** Null for a job that runs in its worker's own folder. */
  readonly at: JobStateSpec | null;
  /** Set for a job that never runs itself, but creates runs with its command and settings. */
  readonly trigger: TriggerSpec | null;
  /** Set for a run. Its `parent` is its trigger. */
  readonly runNumber: number | null;
  readonly env: Readonly<Record<string, string>>;
  readonly queue: string;
  /** Greater values run first. */
  readonly priority: number;
  /**
   * Jobs that must succeed first, as ids by name. A name alone could later refer to another job.
   */
  readonly after: Readonly<Record<string, string>>;
  /** The job whose script or command submitted this one. */
  readonly parent: { readonly name: string; readonly id: string } | null;
  readonly timeoutMs: number | null;
  /** Number of times that a failed job is tried again. */
  readonly retries: number;
}

/** The part of a job that changes as workers run it: its state and its counts of attempts. */
export interface JobRunState {
  readonly state: JobState;
  /** Number of attempts that have begun. */
  readonly attempt: number;
  /** Failed attempts and lost workers since the job was submitted or last retried by a user. */
  readonly failures: number;
  readonly lost: number;
  /** Earliest start of the next attempt, or the time at which a waiting script resumes. */
  readonly dueMs: number | null;
}

/** What a waiting script waits for besides a time. The first of these events resumes it. */
export interface WakeCondition {
  readonly question: string | null;
  /** Queries as in `wn list`. Each waits until it finds a file. */
  readonly files: readonly string[];
  /**
   * Ids of other jobs, by name. Each waits until that job has ended. An empty id stands for any job
   * of that name.
   */
  readonly jobs: Readonly<Record<string, string>>;
}

export interface Job extends JobSpec, JobRunState {
  readonly id: string;
  readonly name: string;
  readonly submittedMs: number;
  /** True while a worker holds the claim. */
  readonly claimed: boolean;
  /** Null unless the job is a script that waits or runs. A running one can have a question. */
  readonly wake: WakeCondition | null;
  /** True once one of the events in `wake` has happened, or a trigger was found to be due. */
  readonly woken: boolean;
  /** True if its parent was cancelled, and the cancellation missed this job before it started. */
  readonly isOrphaned: boolean;
  /** For a queued job: one in its `after` that has ended without success. Any worker then cancels it. */
  readonly failedBefore: FailedPredecessor | null;
}

export interface FailedPredecessor {
  readonly name: string;
  readonly state: JobState;
  /** The entry that has written that state. */
  readonly decidedAt: number;
}

/** Names the job whose failure has cancelled this one. A retry of that job queues this one again. */
export const STOPPED_BY_FIELD = 'stopped_by';

export function failureText({ name, state }: Pick<Job, 'name' | 'state'>): string {
  return `${name} ${state === 'failed' ? 'has failed' : `was ${state}`}`;
}

/** Fields to write. Null removes a field. */
export type JobFieldUpdates = Readonly<Record<string, Value>>;

/**
 * Why a worker stopped an attempt. `drained`: the worker shuts down. `lost`: its claim is ending.
 */
export type StopReason = 'timeout' | 'cancelled' | 'drained' | 'lost';

export interface CommandOutcome {
  /** Null if the command couldn't be started. */
  readonly exit: number | null;
  readonly stop: StopReason | null;
  /** Why the attempt has failed before or after its command. */
  readonly fault?: string | undefined;
  /**
   * Length of the output in characters. The output may reach other devices after the result does.
   */
  readonly printed: number;
}

export function isFinished({ state }: Pick<JobRunState, 'state'>): boolean {
  return !['queued', 'running', 'cancelling', 'waiting'].includes(state);
}

/** The name of the job that a step of a script submits. */
export function childJobName(
  { name, attempt }: Pick<Job, 'name' | 'attempt'>,
  step: number,
): string {
  return `${name}-${attempt}-${step}`;
}

/** Checks for a lost worker: its claim has ended, but it recorded no result. */
export function hasLostWorker({ state, claimed }: Pick<Job, 'state' | 'claimed'>): boolean {
  return !claimed && (state === 'running' || state === 'cancelling');
}

/** True if a worker continues the script's last attempt. Commands always begin again. */
export function shouldResumeLastAttempt(job: Job): boolean {
  return job.script !== null && (job.state === 'waiting' || hasLostWorker(job));
}

/**
 * The changes that a worker writes when it takes a job. The command may run only if the new state
 * is `running`. A cancelled job ends instead, and a job that has lost too many workers is
 * quarantined.
 */
export function changesForStart(job: Job, worker: string, nowMs: number): JobFieldUpdates {
  const lost = job.lost + (hasLostWorker(job) ? 1 : 0);
  if (job.state === 'cancelling') return cancelledChanges(job, nowMs);
  if (job.isOrphaned) return cancelledChanges(job, nowMs, `${job.parent?.name} was cancelled`);
  if (job.failedBefore !== null) {
    const reason = failureText(job.failedBefore);
    return { ...cancelledChanges(job, nowMs, reason), [STOPPED_BY_FIELD]: job.failedBefore.name };
  }
  if (lost >= JOB_LOST_WORKERS_MAX) {
    return {
      ...wakeChanges(job, null),
      state: 'quarantined',
      lost,
      finished: timeText(nowMs),
      reason: 'its workers were lost',
    };
  }
  return {
    state: 'running',
    worker,
    ...(!shouldResumeLastAttempt(job) && { attempt: job.attempt + 1, started: timeText(nowMs) }),
    ...(lost > 0 && { lost }),
    ...(job.dueMs !== null && { due: null }),
    ...(job.attempt > 0 &&
      !shouldResumeLastAttempt(job) && {
        finished: null,
        exit: null,
        reason: null,
        printed: null,
        result: null,
      }),
  };
}

/** The changes that the worker writes when the command has ended. */
export function changesForCommandEnd(
  job: Job,
  ending: CommandOutcome,
  nowMs: number,
): JobFieldUpdates {
  const { printed } = ending;
  return { ...stateAfterCommand(job, ending, nowMs), ...(printed > 0 && { printed }) };
}

function stateAfterCommand(
  job: Job,
  { exit, stop, fault }: CommandOutcome,
  nowMs: number,
): JobFieldUpdates {
  const finished = timeText(nowMs);
  if (stop === 'cancelled')
    return { ...cancelledChanges(job, nowMs), ...(exit !== null && { exit }) };
  if (stop === 'drained') return { state: 'queued', finished, reason: 'its worker was stopped' };
  if (exit === 0 && stop === null && fault === undefined)
    return { state: 'succeeded', finished, exit };
  const failures = job.failures + 1;
  const failure = { finished, exit, reason: failureReason({ exit, stop, fault }), failures };
  if (failures > job.retries) return { state: 'failed', ...failure };
  return { state: 'queued', ...failure, due: timeText(nowMs + retryDelayMs(failures)) };
}

/** How a script stopped. */
export type ScriptRunOutcome =
  | { readonly end: 'done'; readonly result: Value }
  /** `final` rules out retries, because the script would fail again in the same way. */
  | {
      readonly end: 'failed';
      readonly reason: string;
      readonly final: boolean;
      /** The exit code of a compiled module. */
      readonly exit?: number | undefined;
    }
  | { readonly end: 'waits'; readonly dueMs: number | null; readonly wake: WakeCondition };

/** The changes that the worker writes when a script has ended or waits. */
export function changesForScriptEnd(
  job: Job,
  outcome: ScriptRunOutcome,
  { stop, printed }: Pick<CommandOutcome, 'stop' | 'printed'>,
  nowMs: number,
): JobFieldUpdates {
  // A stop replaces the script's own outcome. Unless handled below, it counts as a time-out.
  const end = stop === null ? outcome : TIMED_OUT;
  const common = {
    ...wakeChanges(job, end.end === 'waits' ? end.wake : null),
    ...(printed > 0 && { printed }),
  };
  if (stop === 'cancelled') return { ...common, ...cancelledChanges(job, nowMs) };
  // The state `waiting` without a wake condition lets another worker resume the script at once.
  if (stop === 'drained') return { ...common, state: 'waiting', reason: 'its worker was stopped' };
  if (end.end === 'waits') {
    return { ...common, state: 'waiting', ...(end.dueMs !== null && { due: timeText(end.dueMs) }) };
  }
  const finished = timeText(nowMs);
  if (end.end === 'done') {
    return { ...common, state: 'succeeded', finished, exit: 0, result: end.result };
  }
  const failures = job.failures + 1;
  const { reason, exit, final } = end;
  const failure = { ...common, finished, reason, failures, ...(exit !== undefined && { exit }) };
  if (failures > job.retries || final) return { state: 'failed', ...failure };
  return { state: 'queued', ...failure, due: timeText(nowMs + retryDelayMs(failures)) };
}

/**
 * The changed fields of a wake condition. Rewriting an unchanged question would discard its answer,
 * because an answer counts only if it is newer than its question.
 */
function wakeChanges(job: Job, after: WakeCondition | null): JobFieldUpdates {
  const question = after?.question ?? null;
  return {
    ...(question !== (job.wake?.question ?? null) && { question }),
    ...(untilKey(job.wake) !== untilKey(after) && { until: untilField(after) }),
  };
}

function untilKey(wake: WakeCondition | null): string {
  return JSON.stringify([wake?.files ?? [], Object.keys(wake?.jobs ?? {}).sort()]);
}

function untilField(wake: WakeCondition | null): Value {
  const { files = [], jobs = {} } = wake ?? {};
  const until = new Map<string, Value>();
  if (files.length > 0) until.set('files', files);
  const all = Object.entries(jobs);
  if (all.length > 0) until.set('jobs', new Map(all.slice(0, JOB_NAMED_WAITS_MAX)));
  // The names and ids of thousands of jobs wouldn't fit into a request. A name ends with its step.
  const steps = all.slice(JOB_NAMED_WAITS_MAX).map(([name]) => Number(name.split('-').at(-1)));
  if (steps.length > 0) until.set('steps', steps);
  return until.size === 0 ? null : until;
}

const TIMEOUT_REASON = 'it took too long';
const TIMED_OUT: ScriptRunOutcome = { end: 'failed', reason: TIMEOUT_REASON, final: false };

function failureReason({ exit, stop, fault }: Omit<CommandOutcome, 'printed'>): string {
  if (stop === 'timeout') return TIMEOUT_REASON;
  return fault ?? (exit === null ? 'the command can’t be run' : 'the command failed');
}

/** Delay before the next attempt after `failures` failures. */
export function retryDelayMs(failures: number): number {
  return backOffMs(JOB_RETRY_BACK_OFF, failures, null);
}

/** The changes for a cancellation. If a job is running, its worker ends it. */
export function changesForCancel(job: Job, nowMs: number, reason?: string): JobFieldUpdates {
  if (job.claimed) return { state: 'cancelling' };
  const changes = cancelledChanges(job, nowMs, reason);
  return job.state === 'cancelled' ? { ...changes, [STOPPED_BY_FIELD]: null } : changes;
}

function cancelledChanges(job: Job, nowMs: number, reason = 'it was cancelled'): JobFieldUpdates {
  return {
    ...wakeChanges(job, null),
    ...(job.dueMs !== null && { due: null }),
    ...{ state: 'cancelled', finished: timeText(nowMs), reason },
  };
}

/** Replaces a result that would let the job go on, if the job was cancelled just before. */
export function changesForLateCancel(
  job: Job,
  result: JobFieldUpdates,
  nowMs: number,
): JobFieldUpdates {
  return { ...result, question: null, until: null, due: null, ...cancelledChanges(job, nowMs) };
}

/** True if this result of an attempt also cancels the jobs that the attempt submitted. */
export function cancelsDescendants({ state, reason }: JobFieldUpdates): boolean {
  return state === 'cancelled' || reason === TIMEOUT_REASON;
}

/** The changes for a manual retry, which resets the number of retries. */
export function changesForRetry({ trigger, state, attempt }: Job): JobFieldUpdates {
  const neverRan = state === 'cancelled' && attempt === 0;
  return {
    ...{ state: trigger === null ? 'queued' : 'waiting', failures: null, lost: null, due: null },
    ...(state === 'cancelled' && { [STOPPED_BY_FIELD]: null }),
    // Only the start of a second attempt removes the reason.
    ...(neverRan && { reason: null }),
  };
}

/**
 * The changes for a retry of a job that workers refuse. They replace all that an earlier worker
 * wrote, because other workers don't trust a field of a worker that was revoked.
 */
export function changesForRefusedRetry(job: Job): JobFieldUpdates {
  return { ...changesForRetry(job), attempt: job.attempt, question: null, until: null };
}

export function timeText(ms: number): string {
  return showWallTime(Math.min(ms, JOB_DUE_MS_MAX));
}
