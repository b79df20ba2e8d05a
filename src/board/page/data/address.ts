/**
 * The page's address holds its state, so that people can share a view by its link, and the
 * browser's Back button works.
 */
import { Store } from './store.js';

export const VIEWS = ['board', 'notes', 'activity', 'work', 'people', 'conflicts'] as const;
export type ViewName = (typeof VIEWS)[number];

export interface PageState {
  readonly view: ViewName;
  /** The filter, as typed. */
  readonly filter: string;
  /** The field that groups the cards into columns. Empty for the default, `status`. */
  readonly by: string;
  /** The field that orders the cards of a column. Empty for the order by hand. */
  readonly sort: string;
  /** The words that the notes are searched for. */
  readonly search: string;
  /** The text that the devices are searched for. */
  readonly who: string;
  /** The words that the jobs are filtered by. */
  readonly jobs: string;
  /** Id of the open card or note, or empty. */
  readonly card: string;
  /** The heading or block of the open file that a link has led to. */
  readonly at: string;
}

const TEXT_PARTS = ['filter', 'by', 'sort', 'search', 'who', 'jobs', 'card', 'at'] as const;

function parameterOf(part: (typeof TEXT_PARTS)[number]): string {
  return part === 'filter' ? 'query' : part;
}

export const pageState = new Store<PageState>(read());

addEventListener('popstate', () => pageState.set(read()));

function read(): PageState {
  const given = new URLSearchParams(location.search);
  const view = VIEWS.find((name) => name === given.get('view')) ?? 'board';
  const texts = TEXT_PARTS.map((part) => [part, given.get(parameterOf(part)) ?? '']);
  return { view, ...Object.fromEntries(texts) } as PageState;
}

function changedState(change: Partial<PageState>): PageState {
  return { ...pageState.get(), ...('card' in change && { at: '' }), ...change };
}

export function urlWithPageState(change: Partial<PageState>): string {
  const { view, ...rest } = changedState(change);
  const given = new URLSearchParams();
  if (view !== 'board') given.set('view', view);
  for (const part of TEXT_PARTS) if (rest[part] !== '') given.set(parameterOf(part), rest[part]);
  // `?` alone would leave a question mark in the address.
  const query = given.toString();
  return query === '' ? location.pathname : `?${query}`;
}

/** Changes the page's state and URL. `replace` adds no history entry, as while typing a filter. */
export function navigateTo(change: Partial<PageState>, { replace = false } = {}): void {
  const address = urlWithPageState(change);
  if (replace) history.replaceState(null, '', address);
  else history.pushState(null, '', address);
  pageState.set(changedState(change));
}

/** Props for a link within the page. A plain click needs no reload; Ctrl-click opens a tab. */
export function linkTo(change: Partial<PageState>) {
  return {
    href: urlWithPageState(change),
    onClick: (event: MouseEvent): void => {
      if (event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey)
        return;
      event.preventDefault();
      navigateTo(change);
    },
  };
}
