/** Claims and jobs as a page shows them, and claims that people make there. */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { CARD_LEASE_MS } from '../../core/limits.js';
import { claimPath, release, renew } from '../../app/claims/claims.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { readOutput } from '../../jobs/client/logs.js';
import { findJob, jobNamed } from '../../jobs/client/load.js';
import { listJobs } from '../../jobs/client/control.js';
import type { Repository } from '../../app/workspace/repository.js';
import { entryWith } from './cardOf.js';
import { claimsShown } from './claimsShown.js';
import type { Job, JobLog, Work } from './types.js';

export function workOf(repository: Repository, nowMs: number): Work {
  const { replica } = repository;
  const jobs = listJobs(replica, nowMs).map((shown): Job => {
    const { job: name, state, waits = null, command, attempt } = shown;
    const { wake = null, woken = false } = findJob(replica, name)?.job ?? {};
    const question = wake === null || woken ? null : wake.question;
    return { name, state, waits, command, attempt, question };
  });
  return { claims: claimsShown(repository), jobs };
}

/** The output of a job's last attempt, from a character on. */
export function jobLog({ replica }: Repository, name: string, from: number): JobLog {
  const { job } = jobNamed(replica, name);
  const output = readOutput(replica, job.name, job.attempt);
  return { attempt: job.attempt, text: output.slice(from), next: output.length };
}

/** Claims a card for as long as people work at one, or extends this device's claim. */
export async function claimCard(group: ConsensusClient, id: string): Promise<void> {
  const { repository } = group;
  const { node, path } = entryWith(repository, id);
  const terms = { leaseMs: CARD_LEASE_MS, timeoutMs: STRONG_TIMEOUT_MS };
  const held = claimOn(repository.replica, node);
  if (held?.owner === repository.replica.device) await renew(group, held.token, terms);
  else await claimPath(group, path, terms);
}

/** Throws `fenced` if this device has no claim on the card. */
export async function releaseCard(group: ConsensusClient, id: string): Promise<void> {
  const { replica } = group.repository;
  const held = claimOn(replica, entryWith(group.repository, id).node);
  await release(group, held?.owner === replica.device ? held.token : 0, STRONG_TIMEOUT_MS);
}
