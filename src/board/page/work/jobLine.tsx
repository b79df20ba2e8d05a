/** A row in the list of jobs. It expands to show the job's output. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import type { JobSummary, JobOutputPart, WorkspaceInfo } from '../../api.js';
import { postAndRefresh } from '../data/actions.js';
import { fetchApi } from '../data/connection.js';
import { Icon } from '../parts/icons.js';

const POLL_MS = 1000;
const STATES: Readonly<Record<JobSummary['state'], string>> = {
  queued: 'Queued',
  running: 'Running',
  waiting: 'Waiting',
  cancelling: 'Stopping',
  succeeded: 'Succeeded',
  failed: 'Failed',
  cancelled: 'Cancelled',
  quarantined: 'Put aside',
};

export function JobRow({ job, info }: { job: JobSummary; info: WorkspaceInfo | undefined }) {
  const [isOpen, setOpen] = useState(false);
  const { name, state, command, attempt, waits } = job;
  const isUnderWay = ['queued', 'running', 'waiting', 'cancelling'].includes(state);
  const path = `jobs/${encodeURIComponent(name)}`;
  const post = (action: string): void =>
    void postAndRefresh(`${path}/${action}`, {}, { work: true });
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
          <span class={`state is-${state}`}>{STATES[state]}</span>
          <span class="job-name">{name}</span>
          <code class="cut">{command.join(' ')}</code>
        </button>
        {isUnderWay && state !== 'cancelling' && info?.rights.write && (
          <button type="button" aria-label={`Cancel ${name}`} onClick={() => post('cancel')}>
            Cancel
          </button>
        )}
        {!isUnderWay && info?.rights.execute && (
          <button type="button" aria-label={`Retry ${name}`} onClick={() => post('retry')}>
            Retry
          </button>
        )}
      </div>
      {isOpen && (
        <div class="output">
          {waits !== null && <p class="soft">{showWait(waits)}</p>}
          {attempt > 1 && <p class="soft">Attempt {attempt}</p>}
          <Output path={path} name={name} isLive={isUnderWay} />
        </div>
      )}
    </li>
  );
}

/** Puts "Waits" before a reason such as `for an answer`. Other reasons are whole sentences. */
function showWait(waits: string): string {
  return /^(for|until) /.test(waits) ? `Waits ${waits}` : waits;
}

function Output({ path, name, isLive }: { path: string; name: string; isLive: boolean }) {
  const log = useRef<JobOutputPart>({ attempt: 0, text: '', next: 0 });
  const [text, setText] = useState('');
  const element = useRef<HTMLPreElement>(null);
  const follows = useRef(true);

  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isEnded = false;
    const read = async (): Promise<void> => {
      try {
        const more = await fetchApi<JobOutputPart>(`${path}/log?from=${log.current.next}`);
        const isNewAttempt = more.attempt !== log.current.attempt;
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
      {text === '' ? 'No output yet' : text}
    </pre>
  );
}
