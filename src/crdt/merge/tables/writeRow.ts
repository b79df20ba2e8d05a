/**
 * Merges the cells of one row and writes them. Padding, quotes, delimiters and line ends are
 * formatting: a cell keeps its own, unless one side has changed the formatting of the table.
 */
import { mapVersions, winningSide, type MergeSide, type ThreeWay } from '../common/merged.js';
import { mergeUnit } from '../lines/mergeUnit.js';
import type { TableColumn } from './matchTables.js';
import { withDelimiter } from './readCsv.js';
import type { Cell, Row, Table } from './table.js';

export type RowVersions = ThreeWay<Row | undefined>;
export type ColumnVersions = ThreeWay<TableColumn | undefined>;

export class RowWriter {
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
      return isEmptied ? { text: '', value: '' } : cells[at];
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
    const before = base?.value ?? '';
    if (earlier.value === before) return taken('later');
    if (later.value === before) return taken('earlier');
    const isProse = this.tables.base.isMarkdown;
    const value = isProse ? mergeUnit(before, earlier.value, later.value, true) : null;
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
  const isAsWide = ({ text }: Cell, at: number): boolean =>
    text.length === header.cells[at]!.text.length;
  return isMarkdown && rows.every(({ cells }) => cells.every(isAsWide));
}
