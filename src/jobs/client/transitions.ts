/**
 * Changes a job's state by atomic requests to the consensus group. A worker's first request claims
 * the job and marks it as running. Its last one writes the result and releases the claim. The group
 * refuses that request if the worker's claim has ended.
 */
import { WnError } from '../../core/errors.js';
import { parseId, type NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import type { Action, Expectation } from '../../consensus/strong/types.js';
import { register } from '../../crdt/register.js';
import type { Job, JobFieldUpdates } from '../model/job.js';
import type { LeaseOptions } from '../../app/claims/claims.js';
import { claimFromOutcome, type ActiveClaim } from '../../app/group/requests/claimsHere.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { effectsOrThrow } from '../../app/group/requests/refusals.js';
import { sendStrongRequest } from '../../app/group/send.js';
import type { LoadedJob } from './load.js';
import type { BatchingConsensusClient } from '../../app/group/workerClient.js';
import { maskedValue } from '../../core/text/secretPatterns.js';

/** A job whose claim this worker holds, and the time that each request to the group may take. */
export interface HeldJob extends Pick<LoadedJob, 'node' | 'path'> {
  readonly token: number;
  readonly timeoutMs: number;
}

/** Claims a job that hasn't changed since it was read. Throws `conflict` if it has changed. */
export async function claimJob(
  group: BatchingConsensusClient,
  found: LoadedJob,
  changes: JobFieldUpdates,
  { leaseMs, timeoutMs }: LeaseOptions,
  otherWrites: readonly StrongWrite[] = [],
  conditions: readonly Expectation[] = [],
): Promise<ActiveClaim> {
  const { node, path } = found;
  const claim = { action: 'claim', nodes: [node], leaseMs } as const;
  const actions = [claim, ...toStrongWrites(node, changes), ...otherWrites];
  const { replica } = group.repository;
  const { id } = (await group.ledger()).state.group;
  const settled = await group.decide(
    { actions, expects: [expectUnchanged(found), ...conditions] },
    timeoutMs,
  );
  effectsOrThrow(replica, settled, path);
  if (!('token' in settled) || settled.token === null) return claimFromOutcome(replica, settled);
  const { token, index: entry, timeMs: sinceMs } = settled;
  group.unfetched.claims.set(token, { entry, group: id });
  return { node, claim: { token, entry, owner: replica.device, leaseMs, renewal: 0, sinceMs } };
}

/**
 * Writes the result and releases the claim. Retries for as long as the group can't be reached:
 * without the group, nobody else can get the job. Throws `fenced` if another worker may have it by
 * now. Throws `conflict` if the result would let a job go on that was cancelled meanwhile.
 */
export async function writeResultAndRelease(
  group: BatchingConsensusClient,
  held: HeldJob,
  changes: JobFieldUpdates,
  otherWrites: readonly StrongWrite[] = [],
): Promise<void> {
  const { node, token } = held;
  const unclaim = { action: 'unclaim', node, token } as const;
  const writes = [...otherWrites, ...toStrongWrites(node, changes)];
  const goesOn = changes['state'] === 'queued' || changes['state'] === 'waiting';
  const notCancelled = { expect: 'value', node, path: ['state'], value: 'running' } as const;
  await writeUnderClaim(group, held, [...writes, unclaim], {
    conditions: goesOn ? [notCancelled] : [],
  });
}

/**
 * Sends actions that apply only while the claim holds, and returns the index of their entry.
 * Retries while the group is unreachable. Throws `fenced` if the claim has ended. `isRecord`: the
 * actions only add to the record of a script's steps, which no file shows.
 */
export async function writeUnderClaim(
  group: BatchingConsensusClient,
  { node, path, token, timeoutMs }: HeldJob,
  actions: readonly Action[],
  { conditions = [] as readonly Expectation[], isRecord = false } = {},
): Promise<number> {
  const transaction = {
    actions,
    expects: [{ expect: 'token', node, token } as const, ...conditions],
  };
  const settled = await (isRecord
    ? group.record(transaction, timeoutMs)
    : group.decide(transaction, timeoutMs, true));
  const { outcome, index } = settled;
  if (outcome.outcome !== 'rejected') return index;
  // Deleting or purging a job ends its claim. A `conflict` would end the worker instead of the attempt.
  if (outcome.reason === 'deleted') throw new WnError('fenced', `${path} was deleted`);
  effectsOrThrow(group.repository.replica, settled, path);
  return index;
}

/** Changes jobs without claiming them. Throws `conflict` if one has changed since it was read. */
export async function changeWithoutClaim(
  group: ConsensusClient,
  jobs: readonly LoadedJob[],
  changesOf: (job: Job) => JobFieldUpdates,
  timeoutMs: number,
  conditions: readonly Expectation[] = [],
): Promise<void> {
  const actions = jobs.flatMap(({ node, job }) => toStrongWrites(node, changesOf(job)));
  const request = {
    actions,
    expects: [...jobs.map(expectUnchanged), ...conditions],
    about: jobs[0]?.path ?? '',
  };
  await sendStrongRequest(group, request, timeoutMs);
}

export function toStrongWrites(node: NodeId, changes: JobFieldUpdates): readonly StrongWrite[] {
  return Object.entries(changes).map(([key, value]) => ({
    action: 'set',
    node,
    path: [key],
    type: register.number,
    value: maskedValue(value) ?? undefined,
  }));
}

/**
 * The condition that the job hasn't changed since `found` was read, as in a compare-and-swap. Each
 * transition writes `state`, so the index of the last such write serves as the job's version.
 */
export function expectUnchanged({ node, decidedAt }: LoadedJob): Expectation {
  return expectLastWrite(node, ['state'], decidedAt);
}

/** The condition that nobody has retried the job whose failure ends this one. */
export function expectStillFailed({ after, failedBefore }: Job): readonly Expectation[] {
  if (failedBefore === null) return [];
  return [expectLastWrite(parseId(after[failedBefore.name]!), ['state'], failedBefore.decidedAt)];
}

/** The condition that the entry `index` last wrote a field. Null: the group doesn't own the field. */
export function expectLastWrite(node: NodeId, path: FieldPath, index: number | null): Expectation {
  if (index === null) return { expect: 'unowned', node, path };
  return { expect: 'index', node, path, index };
}
