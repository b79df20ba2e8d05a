/** Finds the columns and rows of a table's base in one side's version of it. */
import { compareStrings } from '../../../core/collections.js';
import { Pairing, type Likeness } from '../common/pairing.js';
import { countShared } from '../common/units.js';
import { valueAt, type Row, type Table } from './table.js';

/** A column of one version. */
export interface TableColumn {
  readonly table: Table;
  readonly at: number;
}

export interface TableMatch {
  /** False if the first row holds data. */
  readonly isHeaded: boolean;
  /** The side's columns. */
  readonly columns: readonly TableColumn[];
  readonly columnPairs: Pairing<TableColumn>;
  readonly rowPairs: Pairing<Row>;
}

/**
 * Pairs further rows of a table in which no column identifies them. Rules that have such a matcher
 * take every similar row for an edited one.
 */
export type RowMatcher = (
  pairs: Pairing<Row>,
  base: readonly Row[],
  side: readonly Row[],
  share: Likeness<Row>,
) => void;

/** A renamed column has kept at least this share of its values. */
const RENAMED_SHARE_MIN = 0.7;
/** A column identifies the rows if at least this share of its values is distinct. */
const DISTINCT_SHARE_MIN = 0.9;
/** Number of rows that are compared to recognise a renamed column. */
const SAMPLE_ROWS = 200;
/** An edited row is compared with many rows near it, so the values of this many rows are kept. */
const CACHED_ROWS_MAX = 256;

export function columnsOf(table: Table): readonly TableColumn[] {
  return table.header.cells.map((_, at) => ({ table, at }));
}

export function headingOf({ table, at }: TableColumn): string {
  return valueAt(table.header, at);
}

/** Null if the two have no column in common. */
export function matchTables(
  baseColumns: readonly TableColumn[],
  side: Table,
  pairKeylessRows?: RowMatcher,
): TableMatch | null {
  const base = baseColumns[0]!.table;
  const columns = columnsOf(side);
  const isHeaded = base.isMarkdown || (hasHeadings(base, side) && hasHeadings(side, base));
  const columnPairs = pairColumns(baseColumns, columns, isHeaded);
  const shared = baseColumns.filter((column) => columnPairs.successors.has(column));
  if (shared.length === 0) return null;
  const rowPairs = new Pairing<Row>();
  if (isHeaded) rowPairs.add(base.header, side.header);
  if (base.isMarkdown) rowPairs.add(base.rows[1]!, side.rows[1]!);
  const successors = shared.map((column) => columnPairs.successors.get(column)!);
  pairRows(rowPairs, shared, successors, pairKeylessRows);
  return { isHeaded, columns, columnPairs, rowPairs };
}

/**
 * False if a CSV file's first row looks like data: one of its values recurs in its column, or the
 * other version has the row further down.
 */
function hasHeadings({ header, rows }: Table, other: Table): boolean {
  const isAlike = ({ cells }: Row, at: number): boolean =>
    cells.at(at)?.value === valueAt(header, at);
  const isHeader = (row: Row): boolean => header.cells.every((_, at) => isAlike(row, at));
  const isMovedDown = !isHeader(other.header) && other.rows.some(isHeader);
  const sample = rows.slice(0, SAMPLE_ROWS).filter((row) => !isHeader(row));
  const recurs = header.cells.some(
    ({ value }, at) => value !== '' && sample.some((row) => isAlike(row, at)),
  );
  const hasNumbers = header.cells.some(({ value }) => /^[-+]?[\d.,]+$/.test(value));
  const isYears = header.cells.every(({ value }) => /^(?:\D.*|(?:19|20)\d\d|)$/s.test(value));
  return !isMovedDown && !recurs && (!hasNumbers || isYears);
}

function pairColumns(
  base: readonly TableColumn[],
  side: readonly TableColumn[],
  isHeaded: boolean,
): Pairing<TableColumn> {
  const pairs = new Pairing<TableColumn>();
  const isSameRow = base.every(
    (column, at) => headingOf(column) === valueAt(side[0]!.table.header, at),
  );
  const isKept = base.length === side.length && isSameRow;
  if (isHeaded || isKept) pairs.addEqual(base, side, headingOf);
  const [gone, come] = pairs.unpaired(base, side);
  if (gone.length === 0 || come.length === 0) return pairs;
  const likeness = columnLikeness([...pairs.successors], isHeaded);
  pairs.addEditedInPlace(base, side, likeness);
  pairs.addSimilar(base, side, likeness);
  if (!isHeaded) pairs.addEqual(base, side, headingOf);
  if (!isHeaded && base.length === side.length) pairs.addEditedInPlace(base, side, () => 1);
  return pairs;
}

/** Compares the values of two columns, in rows that are equal in the `known` columns. */
function columnLikeness(
  known: readonly (readonly [TableColumn, TableColumn])[],
  isHeaded: boolean,
): (base: TableColumn, side: TableColumn) => number {
  const labelled = new Map<Table, readonly (readonly [label: string, row: Row])[]>();
  const rowsOf = (table: Table, version: 0 | 1) => {
    const first = isHeaded ? [] : [table.header];
    // Sorted, so that both versions give the same sample if one side has reordered the rows.
    return labelled.getOrInsertComputed(table, () =>
      [...first, ...dataRowsOf(table)]
        .map((row) => [labelOf(row, version), row] as const)
        .sort(([one], [other]) => compareStrings(one, other))
        .slice(0, SAMPLE_ROWS),
    );
  };
  const labelOf = (row: Row, version: 0 | 1): string =>
    known.map((pair) => valueAt(row, pair[version].at)).join('\0');
  return (base, side) => {
    const [before, after] = [rowsOf(base.table, 0), rowsOf(side.table, 1)];
    const comparable = countShared(
      before.map(([label]) => label),
      after.map(([label]) => label),
    );
    const equal = countShared(
      before.map(([label, row]) => `${label}\0${valueAt(row, base.at)}`),
      after.map(([label, row]) => `${label}\0${valueAt(row, side.at)}`),
    );
    if (before.length === 0) return base.at === side.at ? 1 : 0;
    return equal > 0 && equal >= RENAMED_SHARE_MIN * comparable ? equal / comparable : 0;
  };
}

export function dataRowsOf({ rows, header, isMarkdown }: Table): readonly Row[] {
  return rows.slice(isMarkdown ? 2 : 0).filter((row) => row !== header && row.cells.length > 0);
}

/** `base` and `side` are the columns that both versions have, in the same order. */
function pairRows(
  pairs: Pairing<Row>,
  base: readonly TableColumn[],
  side: readonly TableColumn[],
  pairKeylessRows?: RowMatcher,
): void {
  const [before, after] = [base[0]!.table.rows, side[0]!.table.rows];
  const baseRows = new Set(before);
  const columnsFor = (row: Row): readonly TableColumn[] => (baseRows.has(row) ? base : side);
  const valuesOf = (row: Row): readonly string[] => valuesIn(row, columnsFor(row));
  const recent = new Map<Row, readonly string[]>();
  const cachedValuesOf = (row: Row): readonly string[] => {
    if (recent.size > CACHED_ROWS_MAX) recent.clear();
    return recent.getOrInsertComputed(row, () => valuesOf(row));
  };
  const share = (one: Row, other: Row): number =>
    shareOfEqual(cachedValuesOf(one), cachedValuesOf(other));
  pairs.addEqual(before, after, (row) => `${valuesOf(row).join('\0')}\0${row.rest.value}`);
  if (pairs.unpaired(before, after).some(({ length }) => length === 0)) return;
  const key = base.findIndex((column, at) => isKey(column) && isKey(side[at]!));
  if (key >= 0) {
    const keyOf = (row: Row): string => valueAt(row, columnsFor(row)[key]!.at);
    const hasKey = (row: Row): boolean => keyOf(row) !== '';
    pairs.addUnique(before.filter(hasKey), after.filter(hasKey), keyOf);
  }
  pairs.addEditedInPlace(before, after, (a, b) => (share(a, b) >= 0.5 ? share(a, b) : 0));
  if (key < 0) pairKeylessRows?.(pairs, before, after, share);
}

function valuesIn(row: Row, columns: readonly TableColumn[]): readonly string[] {
  return row.cells.length === 0 ? [] : columns.map(({ at }) => valueAt(row, at));
}

/** The share of a row's values that another row has, too. Two lines without cells count as half. */
function shareOfEqual(one: readonly string[], other: readonly string[]): number {
  if (one.length === 0 || other.length === 0) return one.length === other.length ? 0.5 : 0;
  let [filled, equal] = [0, 0];
  for (let at = 0; at < one.length; at += 1) {
    if (one[at] === '') continue;
    filled += 1;
    if (one[at] === other[at]) equal += 1;
  }
  return filled === 0 ? 0 : equal / filled;
}

/** Running numbers identify no row, because people number the rows again after an insertion. */
export function isRunning({ table, at }: TableColumn): boolean {
  const values = dataRowsOf(table).map((row) => valueAt(row, at));
  return (
    values.length > 1 && values.every((value, row) => Number(value) - Number(values[0]) === row)
  );
}

function isKey(column: TableColumn): boolean {
  const values = dataRowsOf(column.table).map((row) => valueAt(row, column.at));
  return !isRunning(column) && new Set(values).size >= DISTINCT_SHARE_MIN * values.length;
}
