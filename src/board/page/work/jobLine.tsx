/** A row in the list of jobs. It expands to show the job's steps and output. */
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import type { JobStepSummary, JobSummary, JobOutputPart, WorkspaceInfo } from '../../api.js';
import { postAndReport } from '../data/actions.js';
import { fetchApi } from '../data/connection.js';
import { useQuery } from '../data/query.js';
import { Icon } from '../parts/icons.js';
import { showDateAndTime, showTimeAgo } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';
import { STATE_LABELS } from './arrangeJobs.js';
import { TerminalText } from './terminalText.js';
import { durationText } from '../../../core/text/durations.js';

const POLL_MS = 1000;
const STEPS_SHOWN_MAX = 100;

interface Props {
  readonly job: JobSummary;
  readonly info: WorkspaceInfo | undefined;
  /** Shown below the row, also while it is closed. */
  readonly children?: ComponentChildren;
}

export function JobRow({ job, info, children }: Props) {
  const [isOpen, setOpen] = useState(false);
  const { name, state, command, attempt, waits } = job;
  const isUnderWay = ['queued', 'running', 'waiting', 'cancelling'].includes(state);
  const path = `jobs/${encodeURIComponent(name)}`;
  const actionButton = (label: 'Cancel' | 'Retry', result: string) => (
    <button
      type="button"
      aria-label={`${label} ${name}`}
      onClick={() => void postAndReport(`${path}/${label.toLowerCase()}`, {}, result)}
    >
      {label}
    </button>
  );
  const mayCancel = isUnderWay && state !== 'cancelling' && info?.rights.write;
  return (
    <li class="job">
      <div class="line">
        <button
          type="button"
          class="line-main opener"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          <Icon name="open" />
          <span class={`state is-${state}`}>{STATE_LABELS[state]}</span>
          <span class="job-name">{name}</span>
          <code class="cut">{command.join(' ')}</code>
          <Times job={job} isRunning={isUnderWay && job.started !== null} />
        </button>
        {mayCancel && actionButton('Cancel', `${name} cancelled.`)}
        {!isUnderWay && info?.rights.execute && actionButton('Retry', `${name} is queued again.`)}
      </div>
      {isOpen && (
        <div class="output">
          {waits !== null && <p class="soft">{showWait(waits)}</p>}
          <p class="soft small">{showExactTimes(job)}</p>
          {attempt > 1 && <p class="soft">Attempt {attempt}</p>}
          <Steps path={path} name={name} />
          <Output path={path} name={name} isLive={isUnderWay} />
        </div>
      )}
      {children}
    </li>
  );
}

/** How long the last attempt has taken, and how long ago the job was submitted. */
function Times({ job, isRunning }: { job: JobSummary; isRunning: boolean }) {
  const nowMs = useNow(isRunning ? 1000 : undefined);
  const { submitted, started, finished } = job;
  const endMs = isRunning ? nowMs : Date.parse(finished ?? '');
  const ms = endMs - Date.parse(started ?? '');
  return (
    <span class="job-times soft small">
      {!Number.isNaN(ms) &&
        `${isRunning ? 'for' : 'took'} ${ms < 1_000 ? '<1 s' : durationText(ms, 'short', 2)} · `}
      <time dateTime={submitted}>{showTimeAgo(submitted, nowMs)}</time>
    </span>
  );
}

function showExactTimes({ submitted, started, finished }: JobSummary): string {
  return Object.entries({ Submitted: submitted, started, ended: finished })
    .flatMap(([event, time]) => (time === null ? [] : `${event} ${showDateAndTime(time)}`))
    .join(' · ');
}

/** Puts "Waits" before a reason such as `for an answer`. Other reasons are whole sentences. */
function showWait(waits: string): string {
  return /^(for|until) /.test(waits) ? `Waits ${waits}` : waits;
}

function Steps({ path, name }: { path: string; name: string }) {
  const { data: steps = [] } = useQuery<readonly JobStepSummary[]>(
    `${path}/steps`,
    (event) => 'work' in event,
  );
  if (steps.length === 0) return null;
  return (
    <ol class="steps" aria-label={`Steps of ${name}`}>
      {steps.length > STEPS_SHOWN_MAX && (
        <li class="soft">{steps.length - STEPS_SHOWN_MAX} earlier steps</li>
      )}
      {steps.slice(-STEPS_SHOWN_MAX).map(({ step, call, args, ms, result, failed }) => (
        <li key={step} class={failed ? 'is-failed' : ms === null ? 'is-running' : 'is-succeeded'}>
          <Icon name={failed ? 'close' : ms === null ? 'work' : 'tick'} />
          <div>
            <code>
              <strong>{call}</strong> {args}
            </code>
            {result !== '' && (
              <p class="soft small cut">
                <TerminalText text={result} />
              </p>
            )}
          </div>
          <span class="soft small">
            {failed ? 'failed' : ms === null ? 'not finished' : `${(ms / 1000).toFixed(1)} s`}
          </span>
        </li>
      ))}
    </ol>
  );
}

function Output({ path, name, isLive }: { path: string; name: string; isLive: boolean }) {
  const log = useRef<JobOutputPart>({ attempt: 0, text: '', next: 0 });
  const [text, setText] = useState('');
  const element = useRef<HTMLPreElement>(null);
  const follows = useRef(true);

  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isEnded = false;
    const fetchFrom = (at: number) => fetchApi<JobOutputPart>(`${path}/log?from=${at}`);
    const read = async (): Promise<void> => {
      try {
        let more = await fetchFrom(log.current.next);
        const isNewAttempt = more.attempt !== log.current.attempt;
        if (isNewAttempt && log.current.next > 0) more = await fetchFrom(0);
        log.current = { ...more, text: (isNewAttempt ? '' : log.current.text) + more.text };
        setText(log.current.text);
      } catch {
        // The next poll may succeed, and the page's header already shows whether it is offline.
      }
      if (isLive && !isEnded) timer = setTimeout(() => void read(), POLL_MS);
    };
    void read();
    return () => {
      isEnded = true;
      clearTimeout(timer);
    };
  }, [path, isLive]);

  useLayoutEffect(() => {
    // Scrolls to the newest output, unless the user has scrolled up.
    if (follows.current) element.current!.scrollTop = element.current!.scrollHeight;
  }, [text]);

  return (
    <pre
      ref={element}
      tabIndex={0}
      aria-label={`Output of ${name}`}
      onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) =>
        (follows.current = scrollTop + clientHeight > scrollHeight - 20)
      }
    >
      {text === '' ? 'No output yet' : <TerminalText text={text} />}
    </pre>
  );
}
