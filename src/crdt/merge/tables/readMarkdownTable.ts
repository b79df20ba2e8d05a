/** Reads tables as GitHub's Markdown has them, also in quotes and list items. */
import { linesOf } from '../../diff/lines.js';
import { collapseWhitespace } from '../common/units.js';
import { rowOf, type SplitRow, type Table } from './table.js';

const PIPE = /(?<!\\)\|/;
const LEAD = /^[ \t>]*\|/;
const MARGIN = /^[ \t>]*/;

/** Checks for the line of dashes below the headings. */
export function isLineOfDashes(line: string): boolean {
  if (!/^[\s>|:-]+$/.test(line) || !line.includes('|')) return false;
  return splitLine(line).cells.every(({ value }) => /^:?-+:?$/.test(value));
}

/** `text` has the headings, the line of dashes and the rows, each with a line end. */
export function readMarkdownTable(text: string): Table {
  const lines = [...linesOf(text)].map(splitLine);
  const width = lines[0]!.cells.length;
  const rows = lines.map((line, at) => {
    // The dashes are formatting, so they have no value that could clash.
    const cells = at === 1 ? line.cells.map(({ text }) => ({ text, value: '' })) : line.cells;
    return rowOf({ ...line, cells }, width, '|');
  });
  return { isMarkdown: true, delimiter: '|', rows, header: rows[0]! };
}

function splitLine(line: string): Omit<SplitRow, 'rest'> {
  const [lead] = LEAD.exec(line) ?? MARGIN.exec(line)!;
  const inner = line.slice(lead.length).trimEnd();
  const isClosed = inner.endsWith('|') && !inner.endsWith('\\|');
  const body = isClosed ? inner.slice(0, -1) : inner;
  const cells = body.split(PIPE).map((text) => ({ text, value: collapseWhitespace(text) }));
  return { lead, cells, tail: line.slice(lead.length + body.length) };
}
