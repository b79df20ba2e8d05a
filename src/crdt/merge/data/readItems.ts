/** Decides which comments and white space of a list or map belong to which item. */
import { Counts } from '../../../core/counts.js';
import type { CollectionNode, DataNode, ValueInterner, DataItem } from './dataTree.js';

/** The position of an item in a text. */
export interface ItemPosition {
  readonly key: string | undefined;
  /** Start of its key, or of its value if it has no key. */
  readonly start: number;
  readonly valueStart: number;
  readonly value: DataNode;
  readonly end: number;
  /** Position of the comma after it. Undefined if there is none. */
  readonly comma?: number | undefined;
}

/** A collection without brackets and marks. */
export const NO_DELIMITERS = { separator: '', mark: '', open: '', close: '', empty: '' } as const;

type BareCollection = Pick<CollectionNode, 'head' | 'items' | 'end' | 'isTrailed' | 'gap'>;

/**
 * Builds a collection's items from their positions, and attaches the comments and white space
 * around each. `start` is the position after the opening bracket, and `end` the one before the
 * closing bracket.
 */
export function buildItemsWithComments(
  text: string,
  start: number,
  parts: readonly ItemPosition[],
  end: number,
): BareCollection {
  const items: DataItem[] = [];
  let rest = text.slice(start, parts[0]?.start ?? end);
  const first = parts.length === 0 ? 0 : endOfHead(rest);
  const head = rest.slice(0, first);
  for (const [at, part] of parts.entries()) {
    const cut = at === 0 ? first : endOfWhitespace(rest, 0);
    const behind = part.comma === undefined ? part.end : part.comma + 1;
    const after = text.slice(behind, parts[at + 1]?.start ?? end);
    const isLast = at === parts.length - 1 && end === endOfLine(text, end);
    const line = endOfTail(after, isLast);
    items.push({
      key: part.key,
      gap: at === 0 ? undefined : rest.slice(0, cut),
      above: rest.slice(cut),
      name: text.slice(part.start, part.valueStart),
      value: part.value,
      middle: part.comma === undefined ? '' : text.slice(part.end, part.comma),
      tail: after.slice(0, line),
    });
    rest = after.slice(line);
  }
  const isTrailed = parts.at(-1)?.comma !== undefined;
  return { head, items, end: rest, isTrailed, gap: usualGap(items) };
}

/** Reads the text around a file's value or values. */
export function buildRootCollection(
  text: string,
  parts: readonly ItemPosition[],
  ids: ValueInterner,
): CollectionNode {
  const around = buildItemsWithComments(text, 0, parts, text.length);
  const id = ids.collection('list', '', around.items);
  return { ...NO_DELIMITERS, ...around, kind: 'list', id, text };
}

/** The most frequent text between two items. */
function usualGap(items: readonly DataItem[]): string | undefined {
  const first = items[1]?.gap;
  if (items.every(({ gap }, at) => at === 0 || gap === first)) return first;
  const counts = new Counts<string | undefined>().addAll(items.slice(1).map(({ gap }) => gap));
  return [...counts].reduce((one, other) => (other[1] > one[1] ? other : one))[0];
}

/**
 * Length of the text that belongs to the previous item: the rest of its line, if no other item
 * follows there.
 */
function endOfTail(trivia: string, endsLine = false): number {
  for (let at = 0; at < trivia.length;) {
    if (trivia[at] === '\n') return at;
    at = trivia[at] === '/' || trivia[at] === '#' ? endOfComment(trivia, at) : at + 1;
  }
  return endsLine ? trivia.length : 0;
}

/**
 * Start of the first item's own comments. Comments on the line of the opening bracket, and those
 * followed by an empty line, belong to the collection.
 */
function endOfHead(trivia: string): number {
  let end = endOfWhitespace(trivia, endOfTail(trivia));
  for (let at = end; at < trivia.length;) {
    const space = endOfComment(trivia, at);
    at = endOfWhitespace(trivia, space);
    if (trivia.slice(space, at).split('\n').length > 2) end = at;
  }
  return end;
}

/** Block comments, and line comments that begin with slashes or `#`. */
function endOfComment(trivia: string, at: number): number {
  if (trivia.startsWith('/*', at)) return trivia.indexOf('*/', at + 2) + 2;
  return endOfLine(trivia, at);
}

/** The position of the line's newline, or the end of the text. */
export function endOfLine(text: string, at: number): number {
  const newline = text.indexOf('\n', at);
  return newline === -1 ? text.length : newline;
}

export function endOfWhitespace(text: string, from: number): number {
  let at = from;
  while (' \t\n\r'.includes(text[at] ?? '-')) at += 1;
  return at;
}
