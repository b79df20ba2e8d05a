/** The deleted files, each with a button that restores it. Loads them when the list is opened. */
import { useState } from 'preact/hooks';

import type { DeletedFileList, LinkedFile, WithWarnings } from '../../api.js';
import { postAndRefresh } from '../data/actions.js';
import { notify, notifyWarnings } from '../data/notices.js';
import { concernsFiles, useQuery } from '../data/query.js';
import { showTimeAgo } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';

export function DeletedFiles({ mayRestore }: { mayRestore: boolean }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="deleted-files" onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>Deleted files</summary>
      {isOpen && <List mayRestore={mayRestore} />}
    </details>
  );
}

async function restore(id: string, path: string): Promise<void> {
  const restored = await postAndRefresh<LinkedFile & WithWarnings>(
    `deleted/${id}/restore`,
    {},
    { cards: [id] },
  );
  if (restored === null) return;
  const renamed = restored.path === path ? '' : ` as ${restored.path}, because its name is taken`;
  notify({ text: `${path} is back${renamed}.` });
  notifyWarnings(restored);
}

function List({ mayRestore }: { mayRestore: boolean }) {
  const nowMs = useNow();
  const { data, refusal } = useQuery<DeletedFileList>('deleted', concernsFiles);
  if (data === undefined) return <p>{refusal?.message}</p>;
  if (data.total === 0) return <p class="soft">No file is deleted.</p>;
  return (
    <ul>
      {data.files.map(({ id, path, deletedAt }) => (
        <li key={id}>
          <bdi>{path}</bdi>
          <time class="soft small" dateTime={deletedAt}>
            {showTimeAgo(deletedAt, nowMs)}
          </time>
          {mayRestore && (
            <button
              type="button"
              aria-label={`Restore ${path}`}
              onClick={() => void restore(id, path)}
            >
              Restore
            </button>
          )}
        </li>
      ))}
      {data.total > data.files.length && (
        <li class="soft">For older ones, run wn list --deleted.</li>
      )}
    </ul>
  );
}
