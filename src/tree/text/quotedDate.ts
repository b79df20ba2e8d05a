/**
 * Keeps the quotes of dates that were assigned in quotes by `wn set` or `wn new`, also in lists and
 * maps. Dates are written plain into front matter, as other programs expect. Quotes mean that the
 * user wants text, so they go into the document as if typed in an editor.
 */
import { visit } from 'yaml';
import { parseDate } from '../fields/dates.js';
import { parseFrontMatter, type Range } from '../fields/frontMatter.js';
import type { Assignment } from '../fields/assignments.js';
import { parseYaml } from '../fields/yaml.js';
import { flowText } from '../fields/yamlText.js';
import type { Field, FieldEdits } from '../fields/field.js';
import { applyEdits, renderFieldsIntoText } from './renderFields.js';

/** The document with the dates that were assigned in quotes. */
export function withQuotedDates(
  docText: string,
  assignments: readonly Assignment[],
  { set }: FieldEdits,
): string {
  let text = docText;
  for (const { key, operator, text: typed } of assignments) {
    const field = set.get(key);
    const dates = operator === '-=' ? [] : quotedDates(typed);
    if (field !== undefined && dates.length > 0) text = withQuoted(text, key, field, dates);
  }
  return text;
}

/** A quoted text, list or map with a year in it. Other values don't need the YAML parser. */
const MAY_HAVE_DATE = /^(?=[^]*\d{4})(?:[[{][^]*)?["']/;

function quotedDates(typed: string): readonly string[] {
  if (!MAY_HAVE_DATE.test(typed)) return [];
  return scalarsOf(typed)
    .filter(({ isPlain, value }) => !isPlain && parseDate(value) !== null)
    .map(({ value }) => value);
}

/** Writes the field into the document, unless the file would show the quotes anyway. */
function withQuoted(docText: string, key: string, field: Field, dates: readonly string[]): string {
  const { text } = renderFieldsIntoText(docText, new Map([[key, field]]));
  const matter = parseFrontMatter(text);
  if (!matter.ok || matter.block === null) return docText;
  const [from, to] = matter.entries.find((entry) => entry.key === key)?.slot ?? [0, 0];
  const [start] = matter.block.content;
  const edits = scalarsOf(text.slice(...matter.block.content), start)
    .filter(({ range }) => range[0] >= from && range[1] <= to)
    .filter(({ isPlain, value }) => isPlain && dates.includes(value))
    .map(({ range, value }) => ({ range, text: flowText(value, 'double') }));
  return edits.length === 0 ? docText : applyEdits(text, edits).text;
}

interface Spelled {
  readonly value: string;
  readonly isPlain: boolean;
  readonly range: Range;
}

/** The scalars of a YAML text in order. Their ranges count from `offset`. */
function scalarsOf(source: string, offset = 0): readonly Spelled[] {
  const parsed = parseYaml(source);
  const found: Spelled[] = [];
  if (!parsed.ok) return found;
  visit(parsed.doc, {
    Scalar: (_key, { value, type, range }) => {
      const [from = 0, to = 0] = range ?? [];
      const isPlain = type === 'PLAIN';
      found.push({ value: String(value), isPlain, range: [offset + from, offset + to] });
    },
  });
  return found;
}
