/** The board: cards in columns by a field, to be dragged or moved by a menu. */
import { useEffect, useMemo } from 'preact/hooks';

import type { Board, BoardEvent, WorkspaceInfo } from '../../api.js';
import { navigateTo, type PageState } from '../data/address.js';
import { updateKnownCards } from '../data/knownCards.js';
import { useLastData, useQuery } from '../data/query.js';
import { pendingEdits } from '../data/queue.js';
import { useStore } from '../data/store.js';
import {
  sortableFields,
  sortCardsByField,
  boardWithCards,
  boardWithPendingEdits,
} from './arrange.js';
import { Columns } from './columns.js';
import { FilterBar } from './filter.js';

/** True until the first board has loaded, if the address names no view. */
let mayChooseView = location.search === '';

function pathOf({ filter, by }: PageState): string {
  const given = new URLSearchParams({
    ...(filter !== '' && { query: filter }),
    ...(by !== '' && { by }),
  });
  return `cards?${given}`;
}

function concernsBoard(event: BoardEvent): boolean {
  return 'cards' in event || 'work' in event;
}

/** A card that the user adds stays on the board until the filter changes, even if it doesn't match. */
function useWithAddedCards(board: Board | undefined, pageState: PageState): Board | undefined {
  const added = useMemo(() => new Set<string>(), [pageState.filter]);
  for (const { card, edit } of useStore(pendingEdits)) if ('create' in edit) added.add(card);
  const isNeeded = pageState.filter !== '' && added.size > 0;
  const path = isNeeded ? pathOf({ ...pageState, filter: '' }) : null;
  const { data: whole } = useQuery<Board>(path, concernsBoard);
  return useMemo(
    () => (board && whole ? boardWithCards(board, whole, added) : board),
    [board, whole],
  );
}

export function BoardView({
  pageState,
  info,
}: {
  pageState: PageState;
  info: WorkspaceInfo | undefined;
}) {
  const loaded = useQuery<Board>(pathOf(pageState), concernsBoard);
  const last = useWithAddedCards(useLastData(loaded), pageState);
  const edits = useStore(pendingEdits);
  const field = sortableFields(info?.fields ?? [], last).find(
    ({ name }) => name === pageState.sort,
  );
  const board = useMemo(() => {
    if (last === undefined) return undefined;
    const shown = boardWithPendingEdits(last, edits);
    updateKnownCards(shown);
    return field === undefined ? shown : sortCardsByField(shown, field);
  }, [last, edits, info, pageState.sort]);
  useEffect(() => {
    if (last?.hasOnlyNotes && mayChooseView) navigateTo({ view: 'notes' }, { replace: true });
    if (last !== undefined) mayChooseView = false;
  }, [last]);
  const isEmpty =
    pageState.filter !== '' && loaded.data?.columns.every(({ cards }) => cards.length === 0);
  const remark =
    loaded.refusal?.message ??
    loaded.data?.queryError ??
    loaded.data?.queryWarning ??
    (isEmpty ? 'No card matches this filter.' : undefined);
  return (
    <main class="board">
      <h1 class="hidden">Board</h1>
      <FilterBar pageState={pageState} board={board} info={info} remark={remark} />
      {board?.columns.length === 0 && <p class="no-cards">No cards</p>}
      {board && (
        <Columns
          board={board}
          open={pageState.card}
          mayWrite={info?.rights.write ?? false}
          isByHand={field === undefined}
        />
      )}
    </main>
  );
}
