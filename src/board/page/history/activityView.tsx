/** The changes of the whole workspace, by day. */
import type { HistoryPage } from '../../api.js';
import { useQuery } from '../data/query.js';
import { showDay } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';
import { HistoryLine } from './historyLine.js';
import { DeletedFiles } from './deletedFiles.js';
import { useHistoryPages } from './useHistoryPages.js';

export function ActivityView({ mayUndo }: { mayUndo: boolean }) {
  const nowMs = useNow();
  const { data, refusal } = useQuery<HistoryPage>(
    'changes',
    (event) => 'cards' in event || 'people' in event,
  );
  const [entries, loadEarlier] = useHistoryPages('changes', data);
  if (data === undefined) return <main class="page">{refusal?.message}</main>;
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
      {loadEarlier && (
        <p>
          <button type="button" onClick={loadEarlier}>
            Show earlier changes
          </button>
        </p>
      )}
    </main>
  );
}
