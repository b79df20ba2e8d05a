/** What `wn purge` does for the jobs among its files. */
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { sleep } from '../../core/retry.js';
import type { Replica } from '../../repo/replica.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import { nullOn } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { FILE_BESIDE_JOB } from '../model/job.js';
import { cancelJob } from './cancel.js';
import { hasJobEnded, jobNameOfNode, readJobField } from './load.js';
import { JOB_SPEC_FIELD } from '../../core/model/jobFiles.js';
import { isJobsFolder } from '../../tree/history/jobRecords.js';
import { lastingNames, outputPath } from './logs.js';

const POLL_MS = 250;

function isJob(replica: Replica, node: NodeId): boolean {
  const { created } = replica.view.record(node);
  return (
    isJobsFolder(replica, created?.parent) && readJobField(replica, node, JOB_SPEC_FIELD) !== null
  );
}

/** The output, modules and inputs of the jobs among `nodes`, also if they were deleted or moved. */
export function filesBesideJobs(replica: Replica, nodes: readonly NodeId[]): readonly NodeId[] {
  const { view, index, purges } = replica;
  const namesOf = (node: NodeId): readonly (string | undefined)[] => {
    const { created, placed } = view.record(node);
    const { suffixed } = lastingNames({
      name: created!.name.replace(/\.md$/, ''),
      id: showId(node),
    });
    return [created!.name, placed?.name, `${suffixed}.md`];
  };
  const names = new Set(nodes.filter((node) => isJob(replica, node)).flatMap(namesOf));
  if (names.size === 0) return [];
  return index.nodes().filter((node) => {
    const { created } = view.record(node);
    return (
      created?.type === 'file' &&
      FILE_BESIDE_JOB.test(created.name) &&
      names.has(created.name.replace(FILE_BESIDE_JOB, '.md')) &&
      isJobsFolder(replica, created.parent) &&
      !purges.scope.nodes.has(node)
    );
  });
}

/**
 * Cancels the running jobs among `nodes`, and gives their workers the time to stop. Otherwise their
 * last steps and output would arrive after the purge. Returns a note for each job that hasn't stopped.
 */
export async function stopJobs(
  group: ConsensusClient,
  nodes: readonly NodeId[],
  timeoutMs: number,
): Promise<readonly UserText[]> {
  const { replica } = group.repository;
  const { clock } = replica.ports;
  const open = nodes.filter((node) => isJob(replica, node) && !hasJobEnded(replica, node));
  if (open.length === 0) return [];
  await group.refresh(timeoutMs);
  const isClaimed = (node: NodeId): boolean => claimOn(replica, node) !== null;
  const running = open.filter(isClaimed);
  for (const name of running.flatMap((node) => jobNameOfNode(replica, node) ?? [])) {
    // In a conflict, the job has ended by itself.
    await cancelJob(group, name, timeoutMs).catch(nullOn('conflict'));
  }
  const untilMs = clock.monotonicMs() + CLAIM_COMMAND_STOP_GRACE_MS + timeoutMs;
  while (running.some(isClaimed) && clock.monotonicMs() < untilMs) {
    await sleep(clock, POLL_MS);
    await group.refresh(timeoutMs);
  }
  return running.flatMap((node) => {
    const name = hasJobEnded(replica, node) ? null : jobNameOfNode(replica, node);
    if (name === null) return [];
    const output = outputPath(name, Number(readJobField(replica, node, 'attempt')));
    return say`the worker of ${name} hasn’t answered; if its output arrives later, run: ${wn('purge', [workspacePath(output)])}`;
  });
}
