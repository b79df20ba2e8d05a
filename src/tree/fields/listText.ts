/**
 * Changes a list in front matter so that the remaining items keep their spelling, with quotes,
 * comments and lines. `yamlText.ts` spells new items.
 */
import { isSeq } from 'yaml';
import { equalValues, type FieldValue } from './field.js';
import { yamlNodeValue, parseYaml, parsePlainScalar } from './yaml.js';
import { flowText, flowItemText, type QuoteStyle } from './yamlText.js';

/** A list as it is spelled: `[a, b]`, or lines that begin with a dash. */
export interface YamlListSource {
  readonly text: string;
  /** Number of spaces before its dashes. */
  readonly column: number;
  readonly newline: string;
}

/** An item's range in the text, with its dash and the comment after it. */
interface Item {
  readonly value: FieldValue;
  readonly start: number;
  readonly end: number;
}

/**
 * Rewrites a list's text to hold the items `after`. Null if no old item stays, or if the old items
 * can't be parsed.
 */
export function rewriteYamlList(list: YamlListSource, after: readonly FieldValue[]): string | null {
  const { text, column, newline } = list;
  const isFlow = text.startsWith('[');
  const items = isFlow ? (wordsOf(text) ?? itemsOf(list)) : itemsOf(list);
  let kept = 0;
  let changed = text.slice(0, items[0]?.start);
  for (const [index, { value, start, end }] of items.entries()) {
    const next = after[kept];
    if (next === undefined || !equalValues(value, next)) continue;
    changed += text.slice(kept === 0 ? start : items[index - 1]?.end, end);
    kept += 1;
  }
  if (kept === 0) return null;
  const quote = quoteOf(items.map(({ start, end }) => text.slice(start, end)));
  for (const value of after.slice(kept)) {
    changed += isFlow
      ? `, ${flowItemText(value, quote)}`
      : `${newline}${' '.repeat(column)}- ${flowText(value, quote)}`;
  }
  return changed + text.slice(items.at(-1)?.end);
}

const WORDS = /^\[\s*[\w./-]+(?:\s*,\s*[\w./-]+)*\s*\]$/;

/**
 * Reads a list of plain words without the YAML parser, which takes longer to load than most
 * commands run.
 */
function wordsOf(text: string): readonly Item[] | null {
  if (!WORDS.test(text)) return null;
  return [...text.matchAll(/[\w./-]+/g)].map(({ 0: word, index }) => ({
    value: parsePlainScalar(word),
    start: index,
    end: index + word.length,
  }));
}

function itemsOf({ text, column }: YamlListSource): readonly Item[] {
  const isFlow = text.startsWith('[');
  const margin = isFlow ? 0 : column;
  const parsed = parseYaml(' '.repeat(margin) + text);
  const list = parsed.ok ? parsed.doc.contents : null;
  if (!isSeq<{ range?: readonly number[] | null }>(list)) return [];
  const { srcToken } = list;
  const items: Item[] = [];
  for (const [index, node] of list.items.entries()) {
    const value = yamlNodeValue(node);
    const [from, to] = node.range ?? [];
    if (value === undefined || from === undefined || to === undefined) return [];
    if (isFlow) {
      items.push({ value, start: from, end: to });
      continue;
    }
    const tokens = srcToken?.type === 'block-seq' ? (srcToken.items[index]?.start ?? []) : [];
    const dash = tokens.find(({ type }) => type === 'seq-item-ind');
    if (dash === undefined) return [];
    items.push({ value, start: dash.offset - margin, end: endOfLine(text, to - margin) });
  }
  return items;
}

/** The end of the line on which a value ends. A block's value ends with the line end itself. */
function endOfLine(text: string, end: number): number {
  const at = text.indexOf('\n', text[end - 1] === '\n' ? end - 1 : end);
  const lineEnd = at < 0 ? text.length : at;
  return text[lineEnd - 1] === '\r' ? lineEnd - 1 : lineEnd;
}

/** The quotes that all items share. */
function quoteOf(items: readonly string[]): QuoteStyle {
  const marks = new Set(items.map((item) => item.replace(/^- +/, '')[0]));
  if (marks.size > 1) return 'plain';
  return marks.has('"') ? 'double' : marks.has("'") ? 'single' : 'plain';
}
