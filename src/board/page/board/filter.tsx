/**
 * The filter above the board, in the language of `wn list`. Plain words search names and contents.
 */
import { useEffect, useState } from 'preact/hooks';

import type { Board, WorkspaceInfo } from '../../api.js';
import { navigateTo, type PageState } from '../data/address.js';
import type { ServerResponseError } from '../data/connection.js';
import { Icon } from '../parts/icons.js';
import { sortableFields } from './arrange.js';
import { fieldLabel, showValue } from '../data/format.js';

const TYPING_MS = 200;
const OPERATORS = /[=<>~"()]|\b(and|or|not|ready|blocked|conflicted)\b/;
const SUGGESTIONS_MAX = 40;

/** Converts the typed filter to a query. Text without operators is quoted, as a text search. */
export function filterToQuery(filter: string): string {
  const typed = filter.trim();
  return typed === '' || OPERATORS.test(typed) ? typed : JSON.stringify(typed);
}

interface Props {
  readonly pageState: PageState;
  readonly board: Board | undefined;
  readonly info: WorkspaceInfo | undefined;
  readonly refusal: ServerResponseError | undefined;
}

export function FilterBar({ pageState: { filter, sort }, board, info, refusal }: Props) {
  const [typed, setTyped] = useState(filter);
  // Updates the input when the Back button or a link changes the filter.
  useEffect(() => setTyped(filter), [filter]);
  useEffect(() => {
    const timer = setTimeout(() => {
      if (typed !== filter) navigateTo({ filter: typed }, { replace: true });
    }, TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);

  return (
    <div class="filter">
      <label class="search">
        <Icon name="filter" />
        <input
          type="search"
          aria-label="Filter"
          aria-invalid={refusal !== undefined}
          aria-describedby="filter-refusal"
          placeholder="Filter, such as owner=ann"
          list="filters"
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
      </label>
      <datalist id="filters">
        {suggestions(typed, board, info).map((text) => (
          <option value={text} />
        ))}
      </datalist>
      <label class="by">
        <span>Columns</span>
        <select
          value={board?.by}
          onChange={({ currentTarget }) => navigateTo({ by: currentTarget.value })}
        >
          {(info?.columns ?? [board?.by ?? 'status']).map((name) => (
            <option value={name}>{fieldLabel(name)}</option>
          ))}
        </select>
      </label>
      <label class="by sort">
        <span>Order</span>
        <select
          value={sort}
          onChange={({ currentTarget }) => navigateTo({ sort: currentTarget.value })}
        >
          <option value="">Path</option>
          {sortableFields(info?.fields ?? []).map(({ name }) => (
            <option value={name}>{fieldLabel(name)}</option>
          ))}
        </select>
      </label>
      <p id="filter-refusal" role="status">
        {refusal?.message}
      </p>
    </div>
  );
}

/**
 * Completions for the filter: its finished terms, followed by `field=value` or a word like `ready`.
 */
function suggestions(
  typed: string,
  board: Board | undefined,
  info: WorkspaceInfo | undefined,
): string[] {
  const begun = /^(.*\b(?:and|or|not)\s+)?/.exec(typed)![0];
  const declared = (info?.fields ?? []).flatMap(({ name, kind, values }) =>
    (values ?? []).map((value) => `${name}${kind === 'set' ? '~' : '='}${quote(showValue(value))}`),
  );
  const owners = new Set(
    (board?.columns ?? []).flatMap(({ cards }) =>
      cards
        .slice(0, 200)
        .flatMap(({ fields }) =>
          ['assignee', 'owner'].flatMap((name) =>
            typeof fields[name] === 'string' ? [`${name}=${quote(fields[name])}`] : [],
          ),
        ),
    ),
  );
  return ['ready', 'blocked', 'conflicted', ...declared, ...owners]
    .slice(0, SUGGESTIONS_MAX)
    .map((part) => begun + part);
}

function quote(value: string): string {
  return /^[\w-]+$/.test(value) ? value : JSON.stringify(value);
}
