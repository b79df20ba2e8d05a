/** Tells the commits that only record jobs from a person's work, which may be in a folder `jobs`, too. */
import type { NodeId } from '../../core/model/ids.js';
import {
  CLEARING_MESSAGE,
  FILE_BESIDE_JOB,
  JOB_SPEC_FIELD,
  JOBS_FOLDER,
} from '../../core/model/jobFiles.js';
import { shownFieldAt } from '../../crdt/registry.js';
import { commitsOfChange, type CommitRef } from '../../repo/history/api.js';
import { nodeOpsInCommits } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';

/**
 * True if the folder was created as the top-level `jobs`. Its current name proves nothing: a member
 * could rename any folder in which they may execute.
 */
export function isJobsFolder({ view, root }: Replica, node: NodeId | undefined): boolean {
  const created = node === undefined ? null : view.record(node).created;
  return created?.parent === root && created.name === JOBS_FOLDER;
}

function isJobFile(replica: Replica, node: NodeId): boolean {
  const { created, fields } = replica.view.record(node);
  if (created === null || !isJobsFolder(replica, created.parent)) return false;
  const isJob = shownFieldAt(fields, [JOB_SPEC_FIELD])?.value instanceof Map;
  return isJob || FILE_BESIDE_JOB.test(created.name);
}

export function areOnlyJobFiles(replica: Replica, nodes: Iterable<NodeId>): boolean {
  let hasJob = false;
  for (const node of nodes) {
    if (isJobFile(replica, node)) hasJob = true;
    else if (!isJobsFolder(replica, node)) return false;
  }
  return hasJob;
}

/** A person's delete or move of a job's file isn't such a commit. */
export function onlyRecordsJobs(replica: Replica, ref: CommitRef): boolean {
  const { history, fold } = replica;
  const [message] = fold.groups.messagesOf(history.commit(ref));
  if (message != null && message !== CLEARING_MESSAGE) return false;
  const nodes = function* (): Iterable<NodeId> {
    for (const { node, op } of nodeOpsInCommits(replica, commitsOfChange(history, ref))) {
      const isByHand = message == null && (op.op === 'delete' || op.op === 'place');
      yield isByHand ? replica.root : node;
    }
  };
  return areOnlyJobFiles(replica, nodes());
}
