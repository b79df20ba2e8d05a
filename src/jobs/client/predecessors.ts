/** The jobs that `--after` names, directly or through others. */
import { orNull } from '../../core/errors.js';
import { parseId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { Job } from '../model/job.js';
import { jobOfNode, type LoadedJob } from './load.js';

/** By id. A job comes after those that it has waited for. */
export function predecessorsOf(
  replica: Replica,
  after: Job['after'],
): ReadonlyMap<string, LoadedJob> {
  const ordered = new Map<string, LoadedJob>();
  const seen = new Set<string>();
  const stack: (string | LoadedJob)[] = Object.values(after);
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const id = next;
    if (typeof id !== 'string') ordered.set(id.job.id, id);
    if (typeof id !== 'string' || seen.has(id)) continue;
    seen.add(id);
    const found = orNull(() => jobOfNode(replica, parseId(id)));
    if (found !== null) stack.push(found, ...Object.values(found.job.after));
  }
  return ordered;
}

export function hasOutputs({ job }: LoadedJob): boolean {
  return (job.at?.output.length ?? 0) > 0;
}
