/** The list of jobs. The jobs that a job has submitted are folded under its row. */
import { useState } from 'preact/hooks';

import type { JobSummary, WorkspaceInfo } from '../../api.js';
import { showNumber } from '../data/format.js';
import { Icon } from '../parts/icons.js';
import { countByState, type JobFamily } from './arrangeJobs.js';
import { JobRow } from './jobLine.js';

const SHOWN_FIRST = 50;

interface ListProps {
  readonly families: readonly JobFamily[];
  readonly info: WorkspaceInfo | undefined;
}

export function JobList({ families, info }: ListProps) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? families : families.slice(0, SHOWN_FIRST);
  return (
    <>
      <ul class="lines">
        {shown.map(({ job, descendants }) => (
          <JobRow key={job.name} job={job} info={info}>
            {descendants.length > 0 && <Descendants of={job.name} jobs={descendants} info={info} />}
          </JobRow>
        ))}
      </ul>
      {shown.length < families.length && (
        <button type="button" class="link" onClick={() => setShowsAll(true)}>
          Show all {showNumber(families.length)}
        </button>
      )}
    </>
  );
}

interface DescendantsProps {
  /** The name of the job that they are folded under. */
  readonly of: string;
  readonly jobs: readonly JobSummary[];
  readonly info: WorkspaceInfo | undefined;
}

function Descendants({ of, jobs, info }: DescendantsProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <div class="descendants" role="group" aria-label={`Jobs that ${of} submitted`}>
      <button
        type="button"
        class="opener soft"
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        <Icon name="open" />
        {countByState(jobs)}
      </button>
      {isOpen && <JobList families={jobs.map((job) => ({ job, descendants: [] }))} info={info} />}
    </div>
  );
}
