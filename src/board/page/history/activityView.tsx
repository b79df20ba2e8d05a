/** The changes of the whole workspace, by day. */
import { useState } from 'preact/hooks';

import type { HistoryPage } from '../../api.js';
import { fetchApi } from '../data/connection.js';
import { notifyError } from '../data/notices.js';
import { useQuery } from '../data/query.js';
import { showDay } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';
import { HistoryLine } from './historyLine.js';
import { DeletedFiles } from './deletedFiles.js';

export function ActivityView({ mayUndo }: { mayUndo: boolean }) {
  const nowMs = useNow();
  const { data, refusal } = useQuery<HistoryPage>(
    'changes',
    (event) => 'cards' in event || 'people' in event,
  );
  // Includes what was on the first page then, which new changes push off that page.
  const [earlier, setEarlier] = useState<HistoryPage | null>(null);
  if (data === undefined) return <main class="page">{refusal?.message}</main>;
  const entries = [...data.entries, ...(earlier?.entries ?? [])].filter(
    ({ commit }, at, all) => all.findIndex((other) => other.commit === commit) === at,
  );
  const { next } = earlier ?? data;
  const loadEarlier = (after: string): void => {
    fetchApi<HistoryPage>(`changes?after=${after}`).then(
      (page) => setEarlier({ ...page, entries: [...entries, ...page.entries] }),
      notifyError,
    );
  };
  const days = entries.map(({ time }) => showDay(time, nowMs));
  return (
    <main class="page">
      <h1 class="hidden">Activity</h1>
      <DeletedFiles mayRestore={mayUndo} />
      {[...new Set(days)].map((day) => (
        <section key={day} class="day">
          <h2>{day}</h2>
          <ol>
            {entries
              .filter((_, at) => days[at] === day)
              .map((entry) => (
                <HistoryLine key={entry.commit} {...{ entry, mayUndo, nowMs }} />
              ))}
          </ol>
        </section>
      ))}
      {next !== null && (
        <p>
          <button type="button" onClick={() => loadEarlier(next)}>
            Show earlier changes
          </button>
        </p>
      )}
    </main>
  );
}
