/** The board: cards in columns by a field, to be dragged or moved by a menu. */
import { useMemo, useRef } from 'preact/hooks';

import type { Board, WorkspaceInfo } from '../../api.js';
import type { PageState } from '../data/address.js';
import { pendingEdits } from '../data/edits.js';
import { updateKnownCards } from '../data/knownCards.js';
import { useQuery } from '../data/query.js';
import { useStore } from '../data/store.js';
import { sortCardsByField, boardWithPendingEdits } from './arrange.js';
import { Columns } from './columns.js';
import { FilterBar, filterToQuery } from './filter.js';

function pathOf({ filter, by }: PageState): string {
  const given = new URLSearchParams({
    ...(filter !== '' && { query: filterToQuery(filter) }),
    ...(by !== '' && { by }),
  });
  return `cards?${given}`;
}

export function BoardView({
  pageState,
  info,
}: {
  pageState: PageState;
  info: WorkspaceInfo | undefined;
}) {
  const loaded = useQuery<Board>(pathOf(pageState), (event) => 'cards' in event || 'work' in event);
  // Keeps showing the previous board until the response for a new filter arrives.
  const last = useRef<Board | undefined>(undefined);
  last.current = loaded.data ?? last.current;
  const edits = useStore(pendingEdits);
  const board = useMemo(() => {
    if (last.current === undefined) return undefined;
    const shown = boardWithPendingEdits(last.current, edits);
    updateKnownCards(shown);
    const field = info?.fields.find(({ name }) => name === pageState.sort);
    return field === undefined ? shown : sortCardsByField(shown, field);
  }, [last.current, edits, info, pageState.sort]);
  return (
    <main class="board">
      <h1 class="hidden">Board</h1>
      <FilterBar pageState={pageState} board={board} info={info} refusal={loaded.refusal} />
      {board?.columns.length === 0 && <p class="no-cards">No cards</p>}
      {board && (
        <Columns board={board} open={pageState.card} mayWrite={info?.rights.write ?? false} />
      )}
    </main>
  );
}
