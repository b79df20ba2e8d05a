/**
 * The steps of a job that the consensus group decides, as atomic requests. The first request claims
 * the job and marks it as running. The last one writes the result and releases the claim. The group
 * refuses it from a worker whose claim has ended.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { StrongWrite } from '../../core/model/strong.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import type { Action, Expectation } from '../../consensus/strong/types.js';
import { register } from '../../crdt/register.js';
import type { Changes } from '../model/job.js';
import type { LeaseOptions } from '../../app/claims/claims.js';
import { claimMadeBy, type ClaimHere } from '../../app/group/requests/claimsHere.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { effectsOf } from '../../app/group/requests/refusals.js';
import { send } from '../../app/group/send.js';
import type { FoundJob } from './load.js';
import type { WorkerClient } from '../../app/group/workerClient.js';

/** Claims a job that hasn't changed since it was read. Throws `conflict` if it has changed. */
export async function take(
  group: WorkerClient,
  found: FoundJob,
  changes: Changes,
  { leaseMs, timeoutMs }: LeaseOptions,
  more: readonly StrongWrite[] = [],
): Promise<ClaimHere> {
  const { node, path } = found;
  const claim = { action: 'claim', nodes: [node], leaseMs } as const;
  const actions = [claim, ...writesOf(node, changes), ...more];
  const settled = await group.decide({ actions, expects: [asSeen(found)] }, timeoutMs);
  effectsOf(group.repository.replica, settled, path);
  return claimMadeBy(group.repository.replica, settled);
}

/**
 * Writes the result and releases the claim. Retries for as long as the group can't be reached:
 * without the group, nobody else can get the job. Throws `fenced` if another worker may have it by
 * now.
 */
export async function letGo(
  group: WorkerClient,
  { node, path }: FoundJob,
  token: number,
  changes: Changes,
  timeoutMs: number,
  more: readonly StrongWrite[] = [],
): Promise<void> {
  const unclaim = { action: 'unclaim', node, token } as const;
  const writes = [...more, ...writesOf(node, changes)];
  await write(group, { node, path }, token, [...writes, unclaim], timeoutMs);
}

/**
 * Writes under the claim, retrying like `letGo`. Returns the entry. Throws `fenced` if the claim has
 * ended.
 */
export async function write(
  group: WorkerClient,
  { node, path }: Pick<FoundJob, 'node' | 'path'>,
  token: number,
  actions: readonly Action[],
  timeoutMs: number,
): Promise<Settled> {
  const expects = [{ expect: 'token', node, token } as const];
  const settled = await group.decide({ actions, expects }, timeoutMs, true);
  effectsOf(group.repository.replica, settled, path);
  return settled;
}

/** Like `write`, for the record of a script's steps, which no file shows. */
export async function record(
  group: WorkerClient,
  { node, path }: Pick<FoundJob, 'node' | 'path'>,
  token: number,
  actions: readonly StrongWrite[],
  timeoutMs: number,
): Promise<Settled> {
  const expects = [{ expect: 'token', node, token } as const];
  const settled = await group.record({ actions, expects }, timeoutMs);
  if (settled.outcome.outcome === 'rejected') effectsOf(group.repository.replica, settled, path);
  return settled;
}

/** Changes a job without claiming it. Throws `conflict` if it has changed since it was read. */
export async function change(
  group: ConsensusClient,
  found: FoundJob,
  changes: Changes,
  timeoutMs: number,
): Promise<void> {
  const { node, path } = found;
  const options = { actions: writesOf(node, changes), expects: [asSeen(found)], about: path };
  await send(group, options, timeoutMs);
}

export function writesOf(node: NodeId, changes: Changes): readonly StrongWrite[] {
  return Object.entries(changes).map(([key, value]) => ({
    action: 'set',
    node,
    path: [key],
    type: register.number,
    value: value ?? undefined,
  }));
}

/**
 * Expects that the job hasn't changed since it was read. Every step writes `state`, so the entry
 * that wrote it last identifies the job's version. This copy may know a newer entry by now; the one
 * that was read counts.
 */
function asSeen({ node, decidedAt }: FoundJob): Expectation {
  const path = ['state'];
  if (decidedAt === null) return { expect: 'unowned', node, path };
  return { expect: 'index', node, path, index: decidedAt };
}
