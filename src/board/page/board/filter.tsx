/** The bar above the board: a filter by words or in the language of `wn list`, columns and order. */
import type { Board, WorkspaceInfo } from '../../api.js';
import { navigateTo, type PageState } from '../data/address.js';
import { SearchBox } from '../parts/searchBox.js';
import { sortableFields } from './arrange.js';
import { fieldLabel, showValue } from '../data/format.js';

const SUGGESTIONS_MAX = 40;

interface Props {
  readonly pageState: PageState;
  readonly board: Board | undefined;
  readonly info: WorkspaceInfo | undefined;
  /** Why the filter shows no cards. */
  readonly remark: string | undefined;
}

export function FilterBar({ pageState: { filter, sort }, board, info, remark }: Props) {
  return (
    <div class="filter">
      <SearchBox part="filter" label="Filter" placeholder="Filter by words" list="filters" />
      <datalist id="filters">
        {suggestions(filter, board, info).map((text) => (
          <option value={text} />
        ))}
      </datalist>
      <label class="row by">
        <span>Columns</span>
        <select
          value={board?.by}
          onChange={({ currentTarget }) => navigateTo({ by: currentTarget.value })}
        >
          {(board?.groupings ?? ['status']).map((name) => (
            <option value={name}>{fieldLabel(name)}</option>
          ))}
        </select>
      </label>
      <label class="row by sort">
        <span>Order</span>
        <select
          value={sort}
          onChange={({ currentTarget }) => navigateTo({ sort: currentTarget.value })}
        >
          <option value="">By hand</option>
          {sortableFields(info?.fields ?? [], board).map(({ name }) => (
            <option value={name}>{fieldLabel(name)}</option>
          ))}
        </select>
      </label>
      <p class="filter-remark" role="status">
        {remark}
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
