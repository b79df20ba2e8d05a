/** Adds earlier pages of a history to its first page, when the user asks for them. */
import { useState } from 'preact/hooks';

import type { HistoryEntry, HistoryPage } from '../../api.js';
import { fetchApi } from '../data/connection.js';
import { notifyError } from '../data/notices.js';

/** Returns the entries so far, and a function that loads more. That is null after the last page. */
export function useHistoryPages(
  path: string,
  first: HistoryPage | undefined,
): readonly [readonly HistoryEntry[], (() => void) | null] {
  // Includes what was on the first page then, which new changes push off that page.
  const [earlier, setEarlier] = useState<HistoryPage | null>(null);
  const entries = [...(first?.entries ?? []), ...(earlier?.entries ?? [])].filter(
    ({ commit }, at, all) => all.findIndex((other) => other.commit === commit) === at,
  );
  const next = (earlier ?? first)?.next;
  const loadEarlier = (): void => {
    fetchApi<HistoryPage>(`${path}?after=${next}`).then(
      (page) => setEarlier({ ...page, entries: [...entries, ...page.entries] }),
      notifyError,
    );
  };
  return [entries, next ? loadEarlier : null];
}
