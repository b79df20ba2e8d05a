/** `--at HEAD` with `--after` means the sources of that build, whatever colleagues have committed since. */
import { WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { LoadedJob } from '../client/load.js';
import { hasOutputs, predecessorsOf } from '../client/predecessors.js';
import type { Job } from '../model/job.js';
import { compareStates, stateOfJob } from './builds.js';

/** Of the jobs before this one that have outputs, the one with the latest state. Throws `conflict`. */
export function buildToRunOn(replica: Replica, after: Job['after']): LoadedJob | null {
  const builders = [...predecessorsOf(replica, after).values()].filter(hasOutputs);
  if (builders.length === 0) return null;
  return builders.reduce((latest, other) => {
    const [one, next] = [stateOfJob(replica, latest), stateOfJob(replica, other)];
    // A pipeline that waits for one build before it submits the next has that build's files by then.
    if (compareStates(replica, one, next, 'sources') === 'same')
      return compareStates(replica, one, next) === 'earlier' ? other : latest;
    const message = `${latest.job.name} and ${other.job.name} build from different sources`;
    throw new WnError('conflict', message, {
      safe: 'nothing was submitted',
      hint: 'give all builds the same revision with --at; to run on the newest files anyway, write: --at @',
    });
  });
}
