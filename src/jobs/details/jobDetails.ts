/** A job in all detail, as `wn job show` shows it. */
import {
  childJobName,
  isFinished,
  type Job,
  type JobSpec,
  type TriggerSpec,
} from '../model/job.js';
import type { WaitReason } from '../model/scheduling.js';
import { deviceIdAndName } from '../../app/results/authorship.js';
import { claimAndOwnedFields, type ClaimAndOwnedFields } from '../../app/results/worknode.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { toJson } from '../../tree/fields/field.js';
import { recordedSteps, type JobStepResult } from '../client/replay.js';
import { lostWorkers, type LostWorker } from '../client/lostWorkers.js';
import { storedOutputPath } from '../client/logs.js';
import { WaitExplainer, workerCommandFor } from '../client/explainWaits.js';
import { findJobOrThrow, type JobRef } from '../client/findByName.js';
import { readJobField, submitterOf } from '../client/load.js';
import { jobStatusByName, type JobStatus } from '../client/control.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { triggerStatus } from '../triggers/status.js';
import { isTrigger } from '../client/triggerFile.js';

export interface JobDetails extends JobStatus, Pick<JobSpec, 'env' | 'retries'> {
  readonly after: readonly string[];
  /** Each thing that the job waits for. `waits` sums up those that need more than a worker. */
  readonly waitsFor: readonly UserText[];
  /** Present if workers don't trust the job's success, or if its worker's claim has run out. */
  readonly warning?: UserText;
  /** The job that submitted this one. */
  readonly parent?: string;
  readonly timeoutMs?: number;
  /** The revision whose files the command gets, and the paths whose changes are committed. */
  readonly at?: string;
  readonly outputPaths?: readonly string[];
  /** Only for a trigger. `daily` is a time and a zone. */
  readonly on?: readonly string[];
  readonly daily?: string;
  readonly trustsWriters?: boolean;
  readonly lastRun?: string;
  /** The device that wrote the job's command. */
  readonly by: string;
  readonly byName: string | null;
  readonly worker?: unknown;
  readonly lostWorkers?: readonly LostWorker[];
  readonly started?: unknown;
  readonly finished?: unknown;
  readonly exit?: unknown;
  readonly reason?: unknown;
  /** What a script returned. */
  readonly result?: unknown;
  readonly question?: unknown;
  readonly input?: unknown;
  /** The steps of a script's last attempt. Missing for a command. */
  readonly steps?: readonly JobStepResult[];
  /** The worker's claim, which ends at `until` unless the worker renews it. */
  readonly claim?: ClaimAndOwnedFields['claim'];
  readonly outputs: readonly { readonly attempt: number; readonly path: string }[];
}

const RESULT_FIELDS = [
  'worker',
  'started',
  'finished',
  'exit',
  'reason',
  'result',
  'question',
] as const;

/** Throws `not_found` for an unknown job. */
export async function jobDetails(
  group: ConsensusClient,
  ref: JobRef,
  nowMs: number,
): Promise<JobDetails> {
  const { replica } = group.repository;
  const found = findJobOrThrow(replica, ref);
  const { node, job, refusal } = found;
  const { env, after, retries, timeoutMs } = job;
  const { device, deviceName } = deviceIdAndName(replica, submitterOf(replica, node) ?? '');
  const { claim } = claimAndOwnedFields(replica, replica.view.record(node).strong);
  const attempts = Array.from({ length: job.attempt }, (_, before) => before + 1);
  const steps = await recordedSteps(group, found);
  const lost = await lostWorkers(group, found);
  // The job may have ended meanwhile, so its result must be as new as its status.
  const fields = RESULT_FIELDS.map((key) => [key, readJobField(replica, node, key)] as const);
  const waits = new WaitExplainer(replica, nowMs).all(found, waitsOfRunningScript(job, steps));
  const ofTrigger = isTrigger(found) ? await triggerStatus(replica, found) : null;
  const isDue = waits.length === 0 && !job.claimed && !isFinished(job);
  // The group ends a claim only when somebody asks it, which may be long after the last worker died.
  const isOverdue = claim !== undefined && Date.parse(claim.until) < nowMs && !isFinished(job);
  const worker = readJobField(replica, node, 'worker');
  return {
    ...jobStatusByName(replica, found, nowMs),
    waitsFor: ofTrigger
      ? [ofTrigger.next]
      : isDue
        ? [say`for a worker: ${workerCommandFor(job)}`]
        : waits,
    ...(job.trigger !== null && triggerDetails(job.trigger)),
    ...(ofTrigger?.lastRun && { lastRun: ofTrigger.lastRun.job }),
    ...(job.state === 'succeeded' &&
      refusal !== null && { warning: `jobs that wait for this one won’t start: ${refusal}` }),
    ...(isOverdue &&
      typeof worker === 'string' && {
        warning: say`the worker ${worker} may be lost, since its claim has run out; for the latest state: ${wn('sync')}`,
      }),
    ...(job.at !== null && { at: job.at.revision, outputPaths: job.at.output }),
    ...(job.parent !== null && { parent: job.parent.name }),
    ...{ env, after: Object.keys(after), retries, ...(timeoutMs !== null && { timeoutMs }) },
    ...{ by: device, byName: deviceName },
    ...Object.fromEntries(
      fields.flatMap(([key, value]) => (value === null ? [] : [[key, toJson(value)]])),
    ),
    ...(lost.length > 0 && { lostWorkers: lost }),
    ...(job.script !== null && {
      input: job.script.input,
      steps,
    }),
    ...(claim !== undefined && { claim }),
    outputs: attempts.flatMap((attempt) => {
      const path = storedOutputPath(replica, job, attempt);
      return path === null ? [] : { attempt, path };
    }),
  };
}

function triggerDetails({ paths, daily, trustsWriters, output }: TriggerSpec): Partial<JobDetails> {
  const on = paths.map((path) => path || '.');
  return {
    on,
    ...(daily && { daily: `${daily.time} ${daily.zone}` }),
    trustsWriters,
    outputPaths: output,
  };
}

/** A script that waits for files or jobs while a command of it runs has no `until` in its file. */
function waitsOfRunningScript(job: Job, steps: readonly JobStepResult[]): readonly WaitReason[] {
  const open = job.claimed ? steps.filter(({ ms }) => ms === undefined) : [];
  return open.flatMap(({ step, call, args: [first] }): readonly WaitReason[] => {
    if (call === 'submit') return [{ for: 'end', name: childJobName(job, step) }];
    return call === 'waitFor' ? [{ for: 'files', query: String(first) }] : [];
  });
}
