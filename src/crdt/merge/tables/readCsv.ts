/**
 * Reads CSV as spreadsheets write it: with commas, semicolons, tabs or pipes, with quotes and line
 * breaks in cells, and with titles above the headings. Every text is readable: a quote that doesn't
 * enclose a whole cell is an ordinary character.
 */
import {
  lengthOfRow,
  rowOf,
  type Cell,
  type Cells,
  type Row,
  type SplitRow,
  type Table,
} from './table.js';

/** If two fit equally well, the first counts: a file with semicolons may have decimal commas. */
const DELIMITERS = ['\t', ';', ',', '|'];
/** Number of lines from which the delimiter and the headings are found. */
const SAMPLE_LINES = 100;

type Line = Omit<SplitRow, 'rest'>;

export function isCsv(path: string): boolean {
  return /\.(?:csv|tsv|tab|psv)$/i.test(path);
}

/** A table whose rows are read at each pass and not kept, which saves much memory in a large one. */
export interface StreamedTable extends Pick<Table, 'delimiter' | 'header'> {
  rows(): Iterable<SplitRow>;
}

/** The text must end with a line end. Null if it has only blank lines and comments. */
export function readCsv(text: string): Table | null {
  const table = streamCsv(text);
  if (table === null) return null;
  const { delimiter, header } = table;
  const starts: number[] = [];
  const read = (cell: number): Cell => cellAt(text, starts[cell]!, delimiter);
  let end = 0;
  const rows = Array.from(table.rows(), (row): Row => {
    const cells = new CellsInText(read, starts.length, row.cells.length);
    let start = end;
    for (const cell of row.cells) {
      starts.push(start);
      start += cell.text.length + delimiter.length;
    }
    end += lengthOfRow(row, delimiter);
    return row === header ? header : { ...row, cells };
  });
  return { isMarkdown: false, delimiter, header, rows };
}

/** Reads a cell again at each use, because kept cells take ten times the memory of their text. */
class CellsInText implements Cells {
  /** `read` counts the cells of the whole table, of which this row's begin at `first`. */
  constructor(
    private readonly read: (cell: number) => Cell,
    private readonly first: number,
    readonly length: number,
  ) {}

  at(column: number): Cell | undefined {
    return column < this.length ? this.read(this.first + column) : undefined;
  }
}

export function streamCsv(text: string): StreamedTable | null {
  const delimiter = delimiterOf(text);
  const lines = [...readLines(text, delimiter, SAMPLE_LINES)];
  const sample = lines.filter(hasCells);
  const { width } = usualWidth(sample);
  const wide = sample.filter(({ cells }) => cells.length >= width);
  // A spreadsheet pads a title with empty cells to the width of the table.
  const line = wide.find(({ cells }) => 2 * countFilled(cells) > cells.length) ?? wide[0];
  if (line === undefined) return null;
  const first = lines.indexOf(line);
  const columns = line.cells.length;
  const header = rowOf(line, columns, delimiter);
  function* rows(): Generator<SplitRow> {
    let at = 0;
    for (const each of readLines(text, delimiter, Infinity)) {
      yield at === first
        ? header
        : rowOf(each, at > first && hasCells(each) ? columns : 0, delimiter);
      at += 1;
    }
  }
  return { delimiter, header, rows };
}

/** Writes a cell that was read with another delimiter. */
export function withDelimiter({ text, value }: Cell, delimiter: string): string {
  const isSafe = !text.includes(delimiter) || text.trim() !== value;
  return isSafe ? text : `"${text.replaceAll('"', '""')}"`;
}

function countFilled(cells: readonly Cell[]): number {
  return cells.filter(({ value }) => value !== '').length;
}

/** False for a blank line, a comment, and Excel's line `sep=;`. */
function hasCells({ cells }: Line): boolean {
  const { text } = cells[0]!;
  if (text === 'sep=' || /^# ./.test(text)) return false;
  return cells.length > 1 || !/^\s*(?:#|$)/.test(text);
}

function delimiterOf(text: string): string {
  let [best, most] = [',', 0];
  for (const delimiter of DELIMITERS) {
    const { count } = usualWidth([...readLines(text, delimiter, SAMPLE_LINES)].filter(hasCells));
    if (count > most) [best, most] = [delimiter, count];
  }
  return best;
}

/** The most frequent number of cells in lines that have several, and how many lines have it. */
function usualWidth(lines: readonly Line[]): { readonly width: number; readonly count: number } {
  let usual = { width: 1, count: 0 };
  for (const [width, { length: count }] of Map.groupBy(lines, ({ cells }) => cells.length)) {
    if (width > 1 && count > usual.count) usual = { width, count };
  }
  // A few commas in a file with a single column aren't delimiters.
  return 4 * usual.count < lines.length ? { width: 1, count: 0 } : usual;
}

function* readLines(text: string, delimiter: string, linesMax: number): Generator<Line> {
  for (let [at, count] = [0, 0]; at < text.length && count < linesMax; count += 1) {
    const cells: Cell[] = [];
    for (let isMore = true; isMore; at += isMore ? 1 : 0) {
      const cell = cellAt(text, at, delimiter);
      cells.push(cell);
      at += cell.text.length;
      isMore = text[at] === delimiter;
    }
    const tail = text[at] === '\r' ? '\r\n' : '\n';
    yield { lead: '', cells, tail };
    at += tail.length;
  }
}

function cellAt(text: string, start: number, delimiter: string): Cell {
  return quotedCellAt(text, start, delimiter) ?? plainCellAt(text, start, delimiter);
}

function endsCell(text: string, at: number, delimiter: string): boolean {
  const next = text[at] ?? '\n';
  return next === delimiter || next === '\n' || (next === '\r' && text[at + 1] === '\n');
}

function plainCellAt(text: string, start: number, delimiter: string): Cell {
  let end = start;
  while (!endsCell(text, end, delimiter)) end += 1;
  const cell = text.slice(start, end);
  return { text: cell, value: cell.trim() };
}

function quotedCellAt(text: string, start: number, delimiter: string): Cell | null {
  let open = start;
  while (text[open] === ' ') open += 1;
  if (text[open] !== '"') return null;
  let close = text.indexOf('"', open + 1);
  while (close >= 0 && text[close + 1] === '"') close = text.indexOf('"', close + 2);
  if (close < 0) return null;
  let end = close + 1;
  while (text[end] === ' ') end += 1;
  if (!endsCell(text, end, delimiter)) return null;
  const value = text.slice(open + 1, close).replaceAll('""', '"');
  return { text: text.slice(start, end), value: value.replaceAll('\r\n', '\n').trim() };
}
