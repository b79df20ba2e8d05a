/** Retries a job, unless its worker would refuse to commit the build. */
import type { ConsensusClient } from '../../app/group/client.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { overlapsPathFilter } from '../../tree/paths/names.js';
import { queueAgain } from '../client/control.js';
import type { JobRef } from '../client/findByName.js';
import { loadJobs, type LoadedJob } from '../client/load.js';
import { hasOutputs, predecessorsOf } from '../client/predecessors.js';
import { BuildHistory, compareStates, stateOfJob } from './builds.js';
import { filesAt, leftFieldOf } from './outputRecord.js';

/** Throws like `queueAgain`, and `conflict` after a later build. */
export function retryJob(
  group: ConsensusClient,
  ref: JobRef,
  timeoutMs = STRONG_TIMEOUT_MS,
): Promise<LoadedJob> {
  const { replica } = group.repository;
  return queueAgain(group, ref, timeoutMs, (found) => refuseOutdatedBuild(replica, found));
}

/** The new attempt could only fail, and its failure would replace the job's good result. */
function refuseOutdatedBuild(replica: Replica, found: LoadedJob): void {
  const later = hasOutputs(found) ? laterBuild(replica, found) : undefined;
  if (later === undefined) return;
  const { name, state } = found.job;
  const hasFiles = state === 'succeeded' && leftFieldOf(replica, found) !== null;
  const message = `a retry of ${name} would fail, because ${later.job.name} has built a later state`;
  throw new WnError('conflict', message, {
    safe: 'nothing was changed',
    hint: hasFiles
      ? say`to get the files that ${name} has built: ${wn('job output', [name], { to: `../${name}` })}`
      : 'submit its command as a new job, on the newest files',
    details: { reason: 'other_build' },
  });
}

/** A build at the same outputs that has a change which this job's state lacks. */
function laterBuild(replica: Replica, found: LoadedJob): LoadedJob | undefined {
  const state = orNull(() => stateOfJob(replica, found));
  if (state === null) return undefined;
  const { output } = found.job.at!;
  const history = new BuildHistory(replica);
  const listed = [...loadJobs(replica)].filter(({ job }) => job.state === 'succeeded');
  // Only its files still lead to a job that was cleared away.
  const writers = filesAt(replica, output).flatMap(({ node }) => {
    const write = history.lastWrite(replica, node);
    return (write && history.jobOf(write)) ?? [];
  });
  const before = predecessorsOf(replica, found.job.after);
  return [...new Set([...writers, ...listed])].find((other) => {
    const { id, at } = other.job;
    if (before.has(id) || (other.decidedAt ?? 0) <= (state.strongIndex ?? 0)) return false;
    if (!at?.output.some((path) => overlapsPathFilter(path, output))) return false;
    const order = orNull(() => compareStates(replica, stateOfJob(replica, other), state));
    return order === 'later' || order === 'concurrent';
  });
}
