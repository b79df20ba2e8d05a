/** Lists claims and jobs for the board, and claims or releases cards for its users. */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { nullOn } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { claimPath, ownTokenOn, renewClaim } from '../../app/claims/claims.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { readOutput } from '../../jobs/client/logs.js';
import { findJobOrThrow } from '../../jobs/client/findByName.js';
import { findJob, jobPath, readJobField } from '../../jobs/client/load.js';
import { listJobs } from '../../jobs/client/control.js';
import { recordedSteps } from '../../jobs/client/replay.js';
import { isFinished } from '../../jobs/model/job.js';
import { parseDate } from '../../tree/fields/dates.js';
import type { FieldValue } from '../../tree/fields/field.js';
import type { Repository } from '../../app/workspace/repository.js';
import { cardFileById } from './card.js';
import { listCardClaims } from './cardClaims.js';
import type { JobStepSummary, JobSummary, JobOutputPart, ClaimsAndJobs } from './types.js';
import { pushAndReleaseClaim } from '../../app/claims/handIn.js';
import { isClaimedHere } from '../../app/claims/worktreeClaims.js';
import type { BoardSession } from './session.js';
import type { Warn } from '../../app/claims/findCurrent.js';
import { triggerStatuses, triggerText } from '../../jobs/triggers/status.js';
import { printText } from '../../core/phrase.js';

/** How long a claim lasts that somebody makes on the board. */
const CARD_LEASE_MS = 60 * 60_000;
const STEP_CHARS_MAX = 200;

export async function loadClaimsAndJobs(repository: Repository): Promise<ClaimsAndJobs> {
  const { replica } = repository;
  const triggers = (await triggerStatuses(replica)).map((each) => ({
    name: each.trigger,
    text: printText(triggerText(each)),
  }));
  const jobs = listJobs(replica, replica.ports.clock.wallMs()).map((shown): JobSummary => {
    const { job: name, state, waits = null, command, attempt } = shown;
    const { node, job } = findJob(replica, name)!;
    const { wake, woken, parent } = job;
    const question = wake === null || woken ? null : wake.question;
    // The parent's name may belong to a newer job by now.
    // A run has a row of its own, so that its result shows at once.
    const above = job.runNumber === null && parent && replica.view.entry(jobPath(parent.name));
    return {
      ...{ name, state, waits, command, attempt, question },
      parent: above && showId(above.node) === parent.id ? parent.name : null,
      submitted: new Date(job.submittedMs).toISOString(),
      // A job that waits for its next attempt still has the times of the last one.
      started: state === 'queued' ? null : timeOrNull(readJobField(replica, node, 'started')),
      finished: isFinished(job) ? timeOrNull(readJobField(replica, node, 'finished')) : null,
    };
  });
  return { claims: listCardClaims(repository), jobs, triggers };
}

/** Members can write anything into a job's fields. */
function timeOrNull(value: FieldValue): string | null {
  const ms = typeof value === 'string' ? parseDate(value) : null;
  return ms === null ? null : new Date(ms).toISOString();
}

/** The output of a job's last attempt, starting at the character offset `from`. */
export function readJobOutputFrom(
  { replica }: Repository,
  name: string,
  from: number,
): JobOutputPart {
  const { job } = findJobOrThrow(replica, name);
  const output = readOutput(replica, job, job.attempt);
  return { attempt: job.attempt, text: output.slice(from), next: output.length };
}

/** The steps of a script's last attempt. Empty for a command. */
export async function loadJobSteps(
  group: ConsensusClient,
  name: string,
): Promise<readonly JobStepSummary[]> {
  const steps = await recordedSteps(group, findJobOrThrow(group.repository.replica, name));
  return steps.map(({ step, call, args, ms = null, result, error }) => {
    // What a command has printed is in the job's output.
    const exit =
      call === 'run' ? (result as { exit?: number } | null | undefined)?.exit : undefined;
    const outcome = exit === undefined ? result : exit === 0 ? '' : `Exit code ${exit}`;
    return {
      step,
      call,
      args: shortText(args.flat().map(shortText).join(' ')),
      ms,
      result: shortText(error?.message ?? outcome),
      failed: error !== undefined || (exit ?? 0) !== 0,
    };
  });
}

function shortText(value: unknown): string {
  const text = typeof value === 'string' ? value : value == null ? '' : JSON.stringify(value);
  return text.length > STEP_CHARS_MAX ? `${text.slice(0, STEP_CHARS_MAX)}…` : text;
}

/** Claims a card, or renews the claim on it as `wn renew` does. */
export async function claimCard(
  { group, repository }: BoardSession,
  id: string,
  warn: Warn,
): Promise<void> {
  const { node, path } = cardFileById(repository, id);
  const options = { leaseMs: CARD_LEASE_MS, timeoutMs: STRONG_TIMEOUT_MS, handsIn: true };
  const held = claimOn(repository.replica, node);
  if (held !== null && isClaimedHere(repository, node, held)) {
    // The lease may have ended without this copy knowing.
    const renewed = await renewClaim(group, held.token, options).catch(nullOn('fenced'));
    if (renewed !== null) return;
  }
  await claimPath(group, path, { ...options, warn });
}

/**
 * Does nothing if the card is free: its claim may have expired, or the request is a repeat. Throws
 * `fenced` if another device or worktree has claimed it.
 */
export async function releaseCard(
  { group, live, repository }: BoardSession,
  id: string,
): Promise<void> {
  const { node, path } = cardFileById(repository, id);
  if (claimOn(repository.replica, node) === null) return;
  const token = ownTokenOn(repository, node, path);
  await pushAndReleaseClaim(group, token, STRONG_TIMEOUT_MS, { shared: live.shared });
}
