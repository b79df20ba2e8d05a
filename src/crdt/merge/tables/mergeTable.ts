/**
 * Merges a table by cells. A new column of one side and a new row of the other fit together, with
 * an empty cell where they cross. A clash covers a row. It covers the table if one side deleted a
 * column in which the other side wrote something.
 */
import { withFinalNewline } from '../../diff/lines.js';
import {
  isDeletedByOneSide,
  mapVersions,
  MERGE_SIDES,
  winningSide,
  type Clash,
  type MergeSide,
  type TextMergeResult,
  type ThreeWay,
} from '../common/merged.js';
import { mergeOrder } from '../common/mergeOrder.js';
import type { Pairing } from '../common/pairing.js';
import {
  IDENTIFIER,
  identifyingFields,
  isInAllVersions,
  sideReplacing,
  type RecordField,
} from '../common/records.js';
import { mergeUnit } from '../lines/mergeUnit.js';
import {
  columnsOf,
  dataRowsOf,
  headingOf,
  isRunning,
  matchTables,
  type RowMatcher,
  type TableColumn,
} from './matchTables.js';
import { readCsv, withDelimiter } from './readCsv.js';
import { valueAt, type Cell, type Row, type Table } from './table.js';

/** More clashing rows are listed as one conflict, which nobody could decide row by row. */
export const ROW_CLASHES_MAX = 200;

/** Null if a version is no table. */
export function mergeCsv(
  texts: ThreeWay<string>,
  pairKeylessRows?: RowMatcher,
): TextMergeResult | null {
  const { base, earlier, later } = mapVersions(texts, readCsv);
  return base && earlier && later && mergeTable({ base, earlier, later }, pairKeylessRows);
}

/**
 * Each version of a conflicting row also has the other cells that the other side changed. This maps
 * it to the row as its author wrote it, in the merged columns. It maps a conflicting table, too.
 */
export function authorsRowsOf(saved: ThreeWay<string>): ReadonlyMap<string, string> {
  const texts = mapVersions(saved, withFinalNewline);
  const { base, earlier, later } = mapVersions(texts, readCsv);
  const rows = base && earlier && later && mergeRows({ base, earlier, later });
  if (!rows) return new Map();
  const merged = { earlier: rows.write('earlier'), later: rows.write('later') };
  const own = new Map<string, string>();
  for (const side of MERGE_SIDES) {
    own.set(merged[side].join(''), texts[side]);
    for (const [at, row] of rows.write(side, true).entries())
      if (merged.earlier[at] !== merged.later[at]) own.set(merged[side][at]!, row);
  }
  return own;
}

/** Null if a side has kept none of the columns. */
export function mergeTable(
  tables: ThreeWay<Table>,
  pairKeylessRows?: RowMatcher,
): TextMergeResult | null {
  const rows = mergeRows(tables, pairKeylessRows);
  if (rows === null) return null;
  const [kept, lost] = [rows.write('later'), rows.write('earlier')];
  const text = kept.join('');
  const clashes = clashesBetween(kept, lost);
  const whole: Clash = { range: [0, text.length], lost: lost.join('') };
  if (rows.hasContestedColumn) return { text, clashes: [whole] };
  if (clashes.length <= ROW_CLASHES_MAX) return { text, clashes };
  return { text, clashes: [{ ...whole, reason: `more than ${ROW_CLASHES_MAX} rows conflict` }] };
}

interface MergedRows {
  /** Each row if `winner` wins all conflicts. With `isOwn`, it also wins the cells that it left alone. */
  readonly write: (winner: MergeSide, isOwn?: boolean) => readonly string[];
  readonly hasContestedColumn: boolean;
}

function mergeRows(tables: ThreeWay<Table>, pairKeylessRows?: RowMatcher): MergedRows | null {
  const baseColumns = columnsOf(tables.base);
  const [one, other] = MERGE_SIDES.map((side) =>
    matchTables(baseColumns, tables[side], pairKeylessRows),
  );
  if (one == null || other == null) return null;
  const columns = align(
    { base: baseColumns, earlier: one.columns, later: other.columns },
    { earlier: one.columnPairs, later: other.columnPairs },
    (column) => headingOf(column) || null,
  );
  const shared = columns.later.filter(({ earlier }) => earlier !== undefined);
  const similarRows = align(
    mapVersions(tables, ({ rows }) => rows),
    { earlier: one.rowPairs, later: other.rowPairs },
    (row, side) => keyOfNewRow(row, side, shared),
  );
  const records = [
    ...(one.isHeaded && other.isHeaded ? [] : [tables.base.header]),
    ...dataRowsOf(tables.base),
  ];
  const rows = pairKeylessRows ? similarRows : withReplacedRowsSplit(similarRows, columns, records);
  const keptColumns = mergeKept<TableColumn>(columns, (column, side) =>
    isColumnEdited(column, side, rows),
  );
  const keptRows = mergeKept<Row>(rows, (row, side) => isRowEdited(row, side, columns));
  const write: MergedRows['write'] = (winner, isOwn = false) => {
    const writer = new RowWriter(tables, keptColumns.filter(isKeptBy(winner)), winner, isOwn);
    const isKept = isKeptBy(winner);
    return keptRows.map((row) => (isKept(row) ? writer.write(row) : ''));
  };
  return { write, hasContestedColumn: keptColumns.some(isDeletedByOneSide) };
}

type Versions<Item> = ThreeWay<Item | undefined>;
type Aligned<Item> = ThreeWay<readonly Versions<Item>[]>;

/**
 * Replaces each row or column by one object with its three versions. Two new ones with the same key
 * count as one.
 */
function align<Item>(
  items: ThreeWay<readonly Item[]>,
  pairs: Readonly<Record<MergeSide, Pairing<Item>>>,
  keyOfNew: (item: Item, side: MergeSide) => string | null,
): Aligned<Item> {
  const all = new Map<Item, Versions<Item>>();
  const add = (versions: Versions<Item>): void => {
    for (const item of Object.values(versions)) if (item !== undefined) all.set(item, versions);
  };
  for (const base of items.base) {
    const [earlier, later] = MERGE_SIDES.map((side) => pairs[side].successors.get(base));
    add({ base, earlier, later });
  }
  const added = items.earlier.filter((item) => !all.has(item));
  for (const earlier of added) add({ base: undefined, earlier, later: undefined });
  const twins = Map.groupBy(added.reverse(), (item) => keyOfNew(item, 'earlier'));
  twins.delete(null);
  for (const later of items.later.filter((item) => !all.has(item))) {
    add({ base: undefined, earlier: twins.get(keyOfNew(later, 'later'))?.pop(), later });
  }
  return mapVersions(items, (version) => version.map((item) => all.get(item)!));
}

/**
 * Keeps the edit of a row out of another row that took its place. They count as a deleted row,
 * whose edit is a conflict, and a new one. `records` are the rows of the base that hold data.
 */
function withReplacedRowsSplit(
  rows: Aligned<Row>,
  columns: Aligned<TableColumn>,
  records: readonly Row[],
): Aligned<Row> {
  const known = new Set(records);
  const contested = rows.base
    .filter(isInAllVersions)
    .filter(
      (row) => known.has(row.base) && MERGE_SIDES.every((side) => isRowEdited(row, side, columns)),
    );
  if (contested.length === 0) return rows;
  const fields = columns.base
    .filter(isInAllVersions)
    .filter((column) => !isRowNumber(column, contested))
    .map((column): RecordField<Row> => ({
      name: headingOf(column.base),
      mayNumber: column.base.at === 0,
      valueIn: (row, version) => valueAt(row, column[version].at),
    }));
  const identifying = identifyingFields(fields, records);
  const splits = new Map<RowVersions, ThreeWay<RowVersions>>();
  for (const row of contested) {
    const side = sideReplacing(row, identifying(row.base));
    if (side === undefined) continue;
    const deleted = { ...row, [side]: undefined };
    const added = mapVersions(row, (own, version) => (version === side ? own : undefined));
    splits.set(
      row,
      mapVersions(row, (_, version) => (version === side ? added : deleted)),
    );
  }
  return mapVersions(rows, (all, version) => all.map((row) => splits.get(row)?.[version] ?? row));
}

/** Checks for running numbers, except ids that the `rows` have kept. */
function isRowNumber(column: ThreeWay<TableColumn>, rows: readonly ThreeWay<Row>[]): boolean {
  const renumbering = MERGE_SIDES.filter((side) =>
    rows.some((row) => isCellEdited(row, column, side)),
  );
  if (renumbering.length === 0 && IDENTIFIER.test(headingOf(column.base))) return false;
  return isRunning(column.base) && renumbering.every((side) => isRunning(column[side]));
}

function keyOfNewRow(row: Row, side: MergeSide, shared: readonly ColumnVersions[]): string {
  return [...shared.map((column) => valueAt(row, column[side]?.at)), row.rest.value].join('\0');
}

/** The merged order, without the items that one side deleted and the other didn't edit. */
function mergeKept<Item>(
  items: Aligned<Item>,
  isEdited: (item: Versions<Item>, side: MergeSide) => boolean,
): readonly Versions<Item>[] {
  const isDeleted = (item: Versions<Item>): boolean =>
    isDeletedByOneSide(item) && !MERGE_SIDES.some((side) => item[side] && isEdited(item, side));
  const deleted = new Set(items.base.filter(isDeleted));
  return mergeOrder(mapVersions(items, (all) => all.filter((item) => !deleted.has(item))));
}

function isKeptBy(winner: MergeSide): (item: Versions<unknown>) => boolean {
  return (item) => item.base === undefined || item[winner] !== undefined;
}

function isCellEdited(row: RowVersions, column: ColumnVersions, side: MergeSide): boolean {
  const before = row.base === undefined ? '' : valueAt(row.base, column.base?.at);
  return valueAt(row[side]!, column[side]!.at) !== before;
}

function isColumnEdited(column: ColumnVersions, side: MergeSide, rows: Aligned<Row>): boolean {
  return rows[side].some((row) => isCellEdited(row, column, side));
}

function isRowEdited(row: RowVersions, side: MergeSide, columns: Aligned<TableColumn>): boolean {
  if (row[side]!.rest.value !== row.base!.rest.value) return true;
  return columns[side].some((column) => isCellEdited(row, column, side));
}

function clashesBetween(kept: readonly string[], lost: readonly string[]): readonly Clash[] {
  const clashes: Clash[] = [];
  let end = 0;
  kept.forEach((row, at) => {
    end += row.length;
    if (row !== lost[at]) clashes.push({ range: [end - row.length, end], lost: lost[at]! });
  });
  return clashes;
}

// Merges the cells of one row and writes them. Padding, quotes, delimiters and line ends are
// formatting: a cell keeps its own, unless one side has changed the formatting of the table.

type RowVersions = ThreeWay<Row | undefined>;
type ColumnVersions = ThreeWay<TableColumn | undefined>;

class RowWriter {
  /** The side whose formatting the result has. */
  private readonly styled: MergeSide;
  private readonly delimiter: string;
  /** True if that side has changed the headings or their padding, and lines up its columns. */
  private readonly isRepadded: boolean;

  /** `winner` is the side whose value is written if both changed a cell. */
  constructor(
    private readonly tables: ThreeWay<Table>,
    private readonly columns: readonly ColumnVersions[],
    private readonly winner: MergeSide,
    private readonly winsAllCells: boolean,
  ) {
    const delimiters = mapVersions(tables, ({ delimiter }) => delimiter);
    const headers = mapVersions(tables, headerTextOf);
    const isConverted = delimiters.earlier !== delimiters.later;
    this.styled = winningSide(isConverted ? delimiters : headers);
    this.delimiter = delimiters[this.styled];
    this.isRepadded = headers.earlier !== headers.later && isLinedUp(tables[this.styled]);
  }

  write(row: RowVersions): string {
    const cells = this.columns.map((column) => this.cell(row, column));
    const isFull = (side: MergeSide): boolean =>
      row[side]?.cells.length === this.tables[side].header.cells.length;
    const isShort = !isFull('earlier') && !isFull('later');
    while (isShort && cells.length > 0 && cells.at(-1) === undefined) cells.pop();
    const texts = cells.map((text, at) => text ?? this.padded('', this.columns[at]!));
    const rest = this.mergeCell(mapVersions(row, (version) => version?.rest));
    const lead = this.margin(row, 'lead');
    // Without a pipe before it, an empty first cell would shift the others.
    const needsPipe = this.tables.base.isMarkdown && texts[0]?.trim() === '' && !lead.endsWith('|');
    const start = needsPipe ? `${lead}|` : lead;
    return start + texts.join(this.delimiter) + (rest?.cell.text ?? '') + this.margin(row, 'tail');
  }

  /** Undefined if neither side has the cell. */
  private cell(row: RowVersions, column: ColumnVersions): string | undefined {
    const cellIn = (version: keyof RowVersions): Cell | undefined => {
      const [cells, at] = [row[version]?.cells, column[version]?.at];
      if (cells === undefined || at === undefined) return undefined;
      // A side that has cut a row short has emptied the cell.
      const isEmptied = version !== 'base' && at >= cells.length && cellIn('base') !== undefined;
      return isEmptied ? { text: '', value: '' } : cells.at(at);
    };
    const merged = this.mergeCell(mapVersions(row, (_, version) => cellIn(version)));
    if (merged === undefined) return undefined;
    const { cell, side } = merged;
    if (side === this.styled) return cell.text;
    if (this.tables[side].delimiter !== this.delimiter) return withDelimiter(cell, this.delimiter);
    const isPadded = this.isRepadded && cell.value !== '' && column[this.styled] !== undefined;
    return isPadded ? this.padded(cell.text.trim(), column) : cell.text;
  }

  private mergeCell(
    cells: ThreeWay<Cell | undefined>,
  ): { readonly cell: Cell; readonly side: MergeSide } | undefined {
    const { base, earlier, later } = cells;
    if (earlier === undefined) return later && { cell: later, side: 'later' };
    if (later === undefined) return { cell: earlier, side: 'earlier' };
    const taken = (side: MergeSide) => ({ cell: cells[side]!, side });
    if (earlier.value === later.value) {
      return taken(winningSide({ base: base?.text, earlier: earlier.text, later: later.text }));
    }
    if (this.winsAllCells) return taken(this.winner);
    const before = base?.value ?? '';
    if (earlier.value === before) return taken('later');
    if (later.value === before) return taken('earlier');
    const isProse = this.tables.base.isMarkdown;
    const values = { base: before, earlier: earlier.value, later: later.value };
    const value = isProse ? mergeUnit(values, true) : null;
    if (value === null) return taken(this.winner);
    return { cell: { text: ` ${value} `, value }, side: 'later' };
  }

  /** A cell with the padding that its column has. In CSV it is empty, and quoted as its heading is. */
  private padded(text: string, column: ColumnVersions): string {
    const { table, at } = column[this.styled] ?? (column.later ?? column.earlier)!;
    const heading = table.header.cells[at]!.text;
    if (!table.isMarkdown) return /^ */.exec(heading)![0] + (heading.endsWith('"') ? '""' : '');
    const space = heading.startsWith(' ') || text === '' ? ' ' : '';
    const cell = text === '' ? space : space + text + space;
    return this.isRepadded ? cell.padEnd(heading.length) : cell;
  }

  /** A row that only one side has follows the other side's change of all margins. */
  private margin(row: RowVersions, part: 'lead' | 'tail'): string {
    const own = mapVersions(row, (version) => version?.[part]);
    const usual = mapVersions(this.tables, ({ header }) => header[part]);
    const side = winningSide(own);
    const isAlone = own.earlier === undefined || own.later === undefined;
    return isAlone && own[side] === usual[side] ? usual[winningSide(usual)] : own[side]!;
  }
}

function headerTextOf({ header: { cells } }: Table): string {
  return cells.map(({ text }) => text).join('\0');
}

/** Checks for a Markdown table in which each cell is as wide as its heading. */
function isLinedUp({ isMarkdown, header, rows }: Table): boolean {
  const isAsWide = ({ cells }: Row): boolean =>
    header.cells.every(({ text }, at) => (cells.at(at)?.text ?? text).length === text.length);
  return isMarkdown && rows.every(isAsWide);
}
