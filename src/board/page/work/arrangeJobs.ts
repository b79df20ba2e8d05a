/** Chooses the rows of the list of jobs: folds jobs under the job that submitted them, or filters. */
import type { JobSummary } from '../../api.js';
import { foldText, typedWords } from '../../common/search.js';
import { pluralWithCount, showNumber } from '../data/format.js';

export const STATE_LABELS: Readonly<Record<JobSummary['state'], string>> = {
  failed: 'Failed',
  quarantined: 'Put aside',
  running: 'Running',
  cancelling: 'Stopping',
  waiting: 'Waiting',
  queued: 'Queued',
  cancelled: 'Cancelled',
  succeeded: 'Succeeded',
};

export interface JobFamily {
  readonly job: JobSummary;
  /** Its children, each followed by its own descendants. Siblings are in the order of submission. */
  readonly descendants: readonly JobSummary[];
}

/** Takes and returns the newest job first. A filter folds nothing, so that it hides no match. */
export function arrangeJobs(jobs: readonly JobSummary[], filter: string): readonly JobFamily[] {
  const words = typedWords(filter);
  if (words.length === 0) return foldJobs(jobs);
  return jobs.filter((job) => hasWords(job, words)).map((job) => ({ job, descendants: [] }));
}

function hasWords({ name, state, command }: JobSummary, words: readonly string[]): boolean {
  const text = foldText([name, state, STATE_LABELS[state], ...command].join(' '));
  return words.every((word) => text.includes(word));
}

/** Uses no recursion, because a script that submits itself makes a chain of any length. */
function foldJobs(jobs: readonly JobSummary[]): readonly JobFamily[] {
  const children = new Map(jobs.map(({ name }): [string, JobSummary[]] => [name, []]));
  for (const job of jobs) if (job.parent !== null) children.get(job.parent)?.push(job);
  const folded = new Set<JobSummary>();
  const families = jobs.map((job): JobFamily => {
    const descendants: JobSummary[] = [];
    const stack = job.parent === null ? [...children.get(job.name)!] : [];
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      descendants.push(next);
      folded.add(next);
      for (const child of children.get(next.name)!) stack.push(child);
    }
    return { job, descendants };
  });
  // Edited files can make jobs each other's parents. Such jobs keep rows of their own.
  return families.filter(({ job }) => !folded.has(job));
}

/** Such as `12 jobs: 1 failed, 11 succeeded`. Failures come first, so that folding doesn't hide them. */
export function countByState(jobs: readonly JobSummary[]): string {
  const counts = Object.entries(STATE_LABELS).flatMap(([state, label]) => {
    const { length } = jobs.filter((job) => job.state === state);
    return length === 0 ? [] : `${showNumber(length)} ${label.toLowerCase()}`;
  });
  return `${pluralWithCount(jobs.length, 'job')}: ${counts.join(', ')}`;
}
