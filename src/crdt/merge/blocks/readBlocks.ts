/**
 * Reads a text as a tree of blocks. Paragraphs, lists and lower headings belong to the heading
 * above them. Sub-items and indented lines belong to their list item, and a list belongs to a short
 * line such as `Fruit:` that introduces it.
 */
import { linesOf } from '../../diff/lines.js';
import { headingPatternOf, HEADINGS, ITEM, isBlank } from '../outline/syntax.js';
import { isLineOfDashes } from '../tables/readMarkdownTable.js';
import { collapseWhitespace, WRAPPED_CHARS } from '../common/units.js';

export interface Block {
  readonly kind: 'root' | 'heading' | 'item' | 'paragraph' | 'table' | 'fence';
  /** The blank lines above it. In the root, those at the end of the text. */
  readonly gap: string;
  /** Its own lines, without its children. */
  readonly text: string;
  /** The position of `text`. */
  readonly start: number;
  readonly indent: string;
  /** From 1 for headings, and 0 for other blocks. */
  readonly level: number;
  /** Its words, without the bullet, number, check box and signs of a heading, which often change. */
  readonly key: string;
  /** Its lines without bullets, numbers and surplus white space. Leaves out empty ones. */
  readonly lines: readonly string[];
  readonly parent: Block | null;
  readonly children: Block[];
}

/** All blocks in the order of the text, beginning with the root. */
export type Blocks = readonly [root: Block, ...others: Block[]];

/** Deeper blocks count as siblings, so that no text can overflow the stack. */
const DEPTH_MAX = 64;
const TAB_COLUMNS = 4;

const BULLET = /^\s*(?:[-*+\u2022]|\d{1,9}[.)])(?:\s+|$)/;
const CHECK_BOX = /^\[.\](?: |$)/;
const FENCE = /^\s*(```+(?!.*`)|~~~+)/;
export const UNDERLINE = /^(?:={3,}|-{3,})\s*$/;
const INTRODUCTION = /:\s*$|^\s*\*\*.*\*\*\s*$/;

/** The text must end with a line end. */
export function readBlocks(path: string, text: string): Blocks {
  const lines = [...linesOf(text)];
  const heading = headingPatternOf(path);
  const end = lines.findLastIndex((line) => !isBlank(line)) + 1;
  const empty = { text: '', start: 0, indent: '', level: 0, key: '', lines: [], parent: null };
  const root: Block = { ...empty, kind: 'root', gap: lines.splice(end).join(''), children: [] };
  const blocks: [Block, ...Block[]] = [root];
  const open = [root];
  for (let [at, start] = [0, 0]; at < end;) {
    let gap = '';
    while (isBlank(lines[at])) gap += lines[at++]!;
    const { kind, level, count } = shapeAt(lines, at, heading);
    const own = lines.slice(at, at + count);
    const line = lines[at]!;
    const shape = { kind, level, indent: indentOf(line) };
    while (open.length > DEPTH_MAX || !contains(open.at(-1)!, shape)) open.pop();
    const parent = open.at(-1)!;
    const plain = own.map(plainLine);
    const block: Block = {
      kind,
      gap,
      text: own.join(''),
      start: start + gap.length,
      indent: shape.indent,
      level,
      key: keyOf(kind, plain, heading),
      lines: plain.filter((text) => text !== ''),
      parent,
      children: [],
    };
    parent.children.push(block);
    blocks.push(block);
    open.push(block);
    [at, start] = [at + count, block.start + block.text.length];
  }
  return blocks;
}

/** Each block but the root, with the block above it. */
export function blocksAbove(blocks: Blocks): readonly (readonly [block: Block, above: Block])[] {
  return blocks.slice(1).map((block, at) => [block, blocks[at]!]);
}

/** A block's text without what sorting a list, indenting it or wrapping its lines changes. */
export function contentOf({ lines }: Block): string {
  return lines.join(' ');
}

function plainLine(line: string): string {
  const words = line.replace(BULLET, '').trim();
  // Most lines have only single spaces, and a test is much faster than replacing them.
  return /\s\s|[^\S ]/.test(words) ? collapseWhitespace(words) : words;
}

function keyOf(kind: Block['kind'], lines: readonly string[], heading: RegExp): string {
  if (kind === 'item') return lines[0]!.replace(CHECK_BOX, '');
  return kind === 'heading' ? `#${lines[0]!.replace(heading, '').trim()}` : lines.join(' ');
}

function indentOf(line: string): string {
  return /^[ \t]*/.exec(line)![0];
}

export function columnOf(indent: string): number {
  let column = 0;
  for (const space of indent) column += space === '\t' ? TAB_COLUMNS - (column % TAB_COLUMNS) : 1;
  return column;
}

function contains(open: Block, next: Pick<Block, 'kind' | 'level' | 'indent'>): boolean {
  if (open.kind === 'root') return true;
  if (next.kind === 'heading') return open.kind === 'heading' && open.level < next.level;
  if (open.kind === 'heading') return true;
  const deeper = columnOf(next.indent) - columnOf(open.indent);
  if (open.kind === 'item') return deeper > 0;
  // Tags of HTML repeat too often to be recognised as parents.
  const isShortLine = open.text.length <= WRAPPED_CHARS && !open.key.startsWith('<');
  if (open.kind !== 'paragraph' || !isShortLine) return false;
  return deeper > 0 || (deeper === 0 && next.kind === 'item' && INTRODUCTION.test(open.text));
}

interface Shape extends Pick<Block, 'kind' | 'level'> {
  /** Number of lines. */
  readonly count: number;
}

function shapeAt(lines: readonly string[], at: number, heading: RegExp): Shape {
  const line = lines[at]!;
  const upTo = (kind: Block['kind'], goesOn: (next: number) => boolean): Shape => {
    let end = at + 1;
    while (end < lines.length && goesOn(end)) end += 1;
    return { kind, level: 0, count: end - at };
  };
  const isTableAt = (first: number): boolean =>
    lines[first]!.includes('|') && isLineOfDashes(lines[first + 1] ?? '');
  const isPlain = (next: number): boolean =>
    !isBlank(lines[next]) &&
    ![heading, ITEM, FENCE].some((pattern) => pattern.test(lines[next]!)) &&
    !isTableAt(next);
  const isWrapped = (next: number): boolean =>
    heading !== HEADINGS.ini && lines[next - 1]!.length > WRAPPED_CHARS;

  const fence = FENCE.exec(line)?.[1];
  if (fence !== undefined) {
    const closes = (last: number): boolean =>
      last > at && lines[last]!.trimStart().startsWith(fence);
    return upTo('fence', (next) => !closes(next - 1));
  }
  const level = heading.exec(line)?.[0].length;
  if (level !== undefined) return { kind: 'heading', level, count: 1 };
  if (isTableAt(at) && !ITEM.test(line)) {
    const isRow = (next: number): boolean =>
      lines[next]!.includes('|') && !heading.test(lines[next]!);
    return upTo('table', isRow);
  }
  if (ITEM.test(line)) {
    const isDeeper = (next: number): boolean =>
      columnOf(indentOf(lines[next]!)) > columnOf(indentOf(line));
    return upTo('item', (next) => isPlain(next) && (isDeeper(next) || isWrapped(next)));
  }
  const below = lines[at + 1] ?? '';
  if (heading === HEADINGS.markdown && UNDERLINE.test(below) && /^[\p{L}\p{N}]/u.test(line)) {
    return { kind: 'heading', level: below.startsWith('=') ? 1 : 2, count: 2 };
  }
  const isQuoted = (next: number): boolean => line.startsWith('>') && lines[next]!.startsWith('>');
  return upTo('paragraph', (next) => isPlain(next) && (isQuoted(next) || isWrapped(next)));
}
