/** Finds the workers that were lost while they ran a job. The job's file only counts them. */
import type { ConsensusClient } from '../../app/group/client.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import { lastStrongWrite } from '../../consensus/strong/worknodes.js';
import type { NodeId } from '../../core/model/ids.js';
import { hasLostWorker } from '../model/job.js';
import { readJobField, type LoadedJob } from './load.js';

export interface LostWorker {
  readonly worker: string;
  readonly attempt: number;
}

/** Oldest first. */
export async function lostWorkers(
  group: ConsensusClient,
  { node, job }: LoadedJob,
): Promise<readonly LostWorker[]> {
  if (job.attempt === 0) return [];
  const worker = readJobField(group.repository.replica, node, 'worker');
  const isLostNow = hasLostWorker(job) && typeof worker === 'string';
  const replaced = replacedWorkers(await group.ledger(), node);
  return isLostNow ? [...replaced, { worker, attempt: job.attempt }] : replaced;
}

/** A worker was lost if another took the job, or quarantined it, while it was still running. */
function replacedWorkers(ledger: Ledger, node: NodeId): readonly LostWorker[] {
  const lost: LostWorker[] = [];
  let before: FieldWrites = {};
  for (const writes of writesUpToLastLoss(ledger, node)) {
    const { state, worker, attempt } = before;
    const isTaken = writes['state'] === 'running' || writes['state'] === 'quarantined';
    if (isTaken && state === 'running' && typeof worker === 'string' && typeof attempt === 'number')
      lost.push({ worker, attempt });
    before = { ...before, ...writes };
  }
  return lost;
}

type FieldWrites = Readonly<Record<string, unknown>>;

/** What each entry of the strong log wrote to the job. Reads no entry if it never lost a worker. */
function writesUpToLastLoss(ledger: Ledger, node: NodeId): readonly FieldWrites[] {
  const newestFirst: FieldWrites[] = [];
  const last = lastStrongWrite(ledger.state.nodes, node, ['lost'])?.index ?? 0;
  for (let index = last; index > 0 && newestFirst.at(-1)?.['attempt'] !== 1; index--) {
    const writes = effectsOf(ledger.settled(index).outcome).flatMap((effect) =>
      effect.effect === 'set' && effect.node === node ? [[effect.path[0], effect.value]] : [],
    );
    if (writes.length > 0) newestFirst.push(Object.fromEntries(writes) as FieldWrites);
  }
  return newestFirst.reverse();
}
