/**
 * The page's address holds its state, so that people can share a view by its link, and the
 * browser's Back button works.
 */
import { Store } from './store.js';

export const VIEWS = ['board', 'work', 'people'] as const;
export type ViewName = (typeof VIEWS)[number];

export interface PageState {
  readonly view: ViewName;
  /** The filter, as typed. */
  readonly filter: string;
  /** The field that groups the cards into columns. Empty for the default, `status`. */
  readonly by: string;
  /** The field that orders the cards of a column. Empty for their paths. */
  readonly sort: string;
  /** Id of the open card, or empty. */
  readonly card: string;
}

const NAMES = { view: 'view', filter: 'query', by: 'by', sort: 'sort', card: 'card' } as const;

export const pageState = new Store<PageState>(read());

addEventListener('popstate', () => pageState.set(read()));

function read(): PageState {
  const given = new URLSearchParams(location.search);
  const view = given.get(NAMES.view);
  return {
    view: VIEWS.find((name) => name === view) ?? 'board',
    filter: given.get(NAMES.filter) ?? '',
    by: given.get(NAMES.by) ?? '',
    sort: given.get(NAMES.sort) ?? '',
    card: given.get(NAMES.card) ?? '',
  };
}

export function urlWithPageState(change: Partial<PageState>): string {
  const { view, ...rest } = { ...pageState.get(), ...change };
  const given = new URLSearchParams();
  if (view !== 'board') given.set(NAMES.view, view);
  for (const name of ['filter', 'by', 'sort', 'card'] as const) {
    if (rest[name] !== '') given.set(NAMES[name], rest[name]);
  }
  // `?` alone would leave a question mark in the address.
  const query = given.toString();
  return query === '' ? location.pathname : `?${query}`;
}

/** Changes the page's state and URL. `replace` adds no history entry, as while typing a filter. */
export function navigateTo(change: Partial<PageState>, { replace = false } = {}): void {
  const address = urlWithPageState(change);
  if (replace) history.replaceState(null, '', address);
  else history.pushState(null, '', address);
  pageState.set({ ...pageState.get(), ...change });
}

/**
 * Handles a plain click on a link without a reload. Leaves Ctrl-click and the like to the browser.
 */
export function followLink(event: MouseEvent, change: Partial<PageState>): void {
  if (event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey)
    return;
  event.preventDefault();
  navigateTo(change);
}
