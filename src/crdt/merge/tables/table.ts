/** A table as it is written, in CSV or Markdown. Its parts joined give the text again. */

export interface Cell {
  /** With its padding or quotes. */
  readonly text: string;
  readonly value: string;
}

/** An array, or a view that reads a cell when it is asked for. */
export type Cells = Pick<readonly Cell[], 'length' | 'at'>;

export interface Row {
  /** What comes before the first cell: indentation, marks of a quote, and a pipe. */
  readonly lead: string;
  /** At most one for each column. None in a title, a comment or a blank line. */
  readonly cells: Cells;
  /** What belongs to no column: surplus cells with their delimiters, or a line without cells. */
  readonly rest: Cell;
  /** A closing pipe, and the line end. */
  readonly tail: string;
}

/** A row whose cells have all been read. */
export interface SplitRow extends Row {
  readonly cells: readonly Cell[];
}

export interface Table {
  readonly isMarkdown: boolean;
  readonly delimiter: string;
  readonly rows: readonly Row[];
  /** One of `rows`, with a cell for each column. In a CSV file it may turn out to hold data. */
  readonly header: SplitRow;
}

export const NO_CELL: Cell = { text: '', value: '' };

/** Splits a line's cells into those of the `width` columns and the rest. */
export function rowOf(
  { lead, cells, tail }: Omit<SplitRow, 'rest'>,
  width: number,
  delimiter: string,
): SplitRow {
  if (cells.length <= width) return { lead, cells, rest: NO_CELL, tail };
  const surplus = cells.slice(width);
  const text = (width > 0 ? delimiter : '') + surplus.map(({ text }) => text).join(delimiter);
  const value = surplus.flatMap(({ value }) => value || []).join(' ');
  return { lead, cells: cells.slice(0, width), rest: { text, value }, tail };
}

export function valueAt(row: Row, column: number | undefined): string {
  return column === undefined || column < 0 ? '' : (row.cells.at(column)?.value ?? '');
}

export function lengthOfRow({ lead, cells, rest, tail }: SplitRow, delimiter: string): number {
  const delimiters = Math.max(0, cells.length - 1) * delimiter.length;
  const around = lead.length + rest.text.length + tail.length;
  return cells.reduce((sum, { text }) => sum + text.length, delimiters + around);
}
