/** What people and machines are doing: questions of jobs, claims, and jobs with their output. */
import { useState } from 'preact/hooks';

import type { CardClaim, JobSummary, ClaimsAndJobs, WorkspaceInfo } from '../../api.js';
import { postAndReport } from '../data/actions.js';
import { linkTo } from '../data/address.js';
import { useQuery } from '../data/query.js';
import { Avatar } from '../parts/person.js';
import { SearchBox } from '../parts/searchBox.js';
import { showTimeLeft } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';
import { showAuthor } from '../data/format.js';
import { arrangeJobs } from './arrangeJobs.js';
import { JobList } from './jobList.js';

interface Props {
  readonly filter: string;
  readonly info: WorkspaceInfo | undefined;
}

export function ClaimsAndJobsView({ filter, info }: Props) {
  const { data, refusal } = useQuery<ClaimsAndJobs>('work', (event) => 'work' in event);
  const mayWrite = info?.rights.write ?? false;
  if (data === undefined) return <main class="page">{refusal?.message}</main>;
  const asking = data.jobs.filter(({ question }) => question !== null);
  const families = arrangeJobs(data.jobs, filter);
  return (
    <main class="page">
      <h1 class="hidden">Work</h1>
      {asking.length > 0 && (
        <section aria-labelledby="questions">
          <h2 id="questions">Questions</h2>
          {asking.map((job) => (
            <Question key={job.name} job={job} mayAnswer={mayWrite} />
          ))}
        </section>
      )}
      <section aria-labelledby="claims">
        <h2 id="claims">Claimed tasks</h2>
        {data.claims.length === 0 ? (
          <p class="empty">Nobody has claimed a task.</p>
        ) : (
          <ul class="lines">
            {data.claims.map((claim) => (
              <ClaimLine key={claim.id} claim={claim} />
            ))}
          </ul>
        )}
      </section>
      {data.triggers.length > 0 && (
        <section aria-labelledby="triggers">
          <h2 id="triggers">Triggers</h2>
          {data.triggers.map(({ name, text }) => (
            <p key={name}>
              <strong>{name}</strong>: {text}
            </p>
          ))}
        </section>
      )}
      <section aria-labelledby="jobs">
        <h2 id="jobs">Jobs</h2>
        {data.jobs.length === 0 ? (
          <p class="empty">
            No jobs yet. <code>wn job submit -- COMMAND</code> adds one.
          </p>
        ) : (
          <>
            <SearchBox part="jobs" label="Filter the jobs" placeholder="Name, state or command" />
            <JobList families={families} info={info} />
            {families.length === 0 && <p class="soft">No job matches “{filter}”.</p>}
          </>
        )}
      </section>
    </main>
  );
}

function ClaimLine({ claim }: { claim: CardClaim }) {
  const nowMs = useNow();
  const name = showAuthor(claim.by);
  return (
    <li class="line">
      <Avatar name={name} isNamed />
      <div class="line-main">
        <a dir="auto" {...linkTo({ card: claim.id })}>
          {claim.title}
        </a>
        <p class="soft">
          {claim.yours ? 'You' : name} · {showTimeLeft(claim.until, nowMs)}
        </p>
      </div>
      {claim.yours && (
        <button
          type="button"
          onClick={() => void postAndReport(`cards/${claim.id}/release`, {}, 'Claim released.')}
        >
          Release
        </button>
      )}
    </li>
  );
}

/** A form to answer a job's question with yes, no or any text. */
function Question({ job, mayAnswer }: { job: JobSummary; mayAnswer: boolean }) {
  const [text, setText] = useState('');
  const answer = (given: string): void => {
    const path = `jobs/${encodeURIComponent(job.name)}/answer`;
    void postAndReport(path, { answer: given }, `Your answer went to ${job.name}.`);
  };
  return (
    <form
      class="question"
      onSubmit={(event) => {
        event.preventDefault();
        if (text.trim() !== '') answer(text.trim());
      }}
    >
      <p class="soft">{job.name} asks</p>
      <p class="asked" dir="auto">
        {job.question}
      </p>
      {mayAnswer && (
        <div class="actions">
          <button type="button" class="primary" onClick={() => answer('yes')}>
            Yes
          </button>
          <button type="button" onClick={() => answer('no')}>
            No
          </button>
          <input
            aria-label="Another answer"
            placeholder="Another answer"
            dir="auto"
            value={text}
            onInput={({ currentTarget }) => setText(currentTarget.value)}
          />
          {text.trim() !== '' && <button type="submit">Answer</button>}
        </div>
      )}
    </form>
  );
}
