/**
 * Renders fields into a Markdown file. A file is one text document, front matter included, but a
 * field's value travels only as a field op. The document keeps its old spelling, and the value
 * replaces it when the file is written. So two devices that change one field never leave a garbled
 * line. Text that has the right value already stays as it is, byte for byte. `parseFile.ts` does the
 * reverse.
 */
import { isMarkdownPath } from '../../core/text/markdown.js';
import {
  asField,
  equalFields,
  isValidFieldKey,
  isList,
  isMap,
  isScalar,
  sortedSet,
  type Field,
  type FieldOrUnset,
  type FieldValue,
} from '../fields/field.js';
import {
  parseFrontMatterFields,
  type FrontMatterBlock,
  type FrontMatterEntry,
  type FrontMatterParseResult,
  type Range,
} from '../fields/frontMatter.js';
import { rewriteYamlList } from '../fields/listText.js';
import { numericValueOf } from '../fields/yaml.js';
import { blockListText, flowText, formatYamlKey, literalBlockText } from '../fields/yamlText.js';

/** A range of the document and the range of the file that shows it. Offsets are in UTF-16 units. */
export interface RenderedRange {
  readonly doc: Range;
  readonly out: Range;
}

/** A document with its fields rendered. */
export interface RenderedDocument {
  readonly docText: string;
  /** The text of the file. */
  readonly text: string;
  /** Ranges in which the file differs from the document, in order. */
  readonly segments: readonly RenderedRange[];
  /** The fields that were rendered. */
  readonly fields: ReadonlyMap<string, FieldOrUnset>;
}

/** Whether the file's front matter shows fields; elsewhere the text is the document. */
export function supportsFields(path: string): boolean {
  return isMarkdownPath(path);
}

/**
 * `fields`: every field of the worknode that was ever written. A document whose front matter
 * doesn't parse is returned unchanged.
 */
export function renderFieldsIntoText(
  docText: string,
  fields: ReadonlyMap<string, FieldOrUnset>,
): RenderedDocument {
  const matter = fields.size === 0 ? null : parseFrontMatterFields(docText);
  if (matter === null || !matter.ok) return { docText, text: docText, segments: [], fields };
  return { ...applyEdits(docText, overlayEdits(docText, matter, fields)), docText, fields };
}

export interface RangeEdit {
  readonly range: Range;
  readonly text: string;
}

function overlayEdits(
  docText: string,
  matter: FrontMatterParseResult & { ok: true },
  fields: ReadonlyMap<string, FieldOrUnset>,
): readonly RangeEdit[] {
  const { block, entries, repeated } = matter;
  if (matter.foreign !== undefined) return [];
  if (block === null) {
    const added = newBlockText(fields);
    return added === '' ? [] : [{ range: [0, 0], text: added }];
  }
  const edits: RangeEdit[] = [];
  const byKey = new Map(entries.map((entry) => [entry.key, entry]));
  for (const entry of entries) {
    const shown = fields.get(entry.key);
    if (shown === undefined || entry.value === undefined) continue;
    if (shown === 'unset') edits.push({ range: entry.lineRange, text: '' });
    else edits.push({ range: entry.slot, text: fieldValueText(docText, entry, shown, block) });
  }
  for (const { key, lineRange } of repeated) {
    const value = byKey.get(key)?.value;
    const shown = value === undefined ? undefined : fields.get(key);
    if (shown === undefined || value === undefined) continue;
    // If a user typed the key twice, the field holds both values. If not, others added the key
    // concurrently.
    const isTyped = shown !== 'unset' && means(value, shown);
    if (!isTyped) edits.push({ range: lineRange, text: '' });
  }
  edits.sort((a, b) => a.range[0] - b.range[0]);
  const end: Range = [block.content[1], block.content[1]];
  for (const [key, field] of shownFields(fields)) {
    if (!byKey.has(key)) edits.push({ range: end, text: fieldLineText(key, field, block) });
  }
  return edits;
}

/** Applies edits that are in order and don't overlap. */
export function applyEdits(
  before: string,
  edits: readonly RangeEdit[],
): { readonly text: string; readonly segments: readonly RenderedRange[] } {
  const segments: RenderedRange[] = [];
  let text = '';
  let done = 0;
  for (const { range, text: replacement } of edits) {
    if (before.slice(...range) === replacement) continue;
    text += before.slice(done, range[0]);
    segments.push({ doc: range, out: [text.length, text.length + replacement.length] });
    text += replacement;
    done = range[1];
  }
  return { text: text + before.slice(done), segments };
}

/** Fields that have a value, by key in UTF-16 order. */
function shownFields(
  fields: ReadonlyMap<string, FieldOrUnset>,
): readonly (readonly [key: string, field: Field])[] {
  return [...fields]
    .filter((pair): pair is [string, Field] => pair[1] !== 'unset' && isValidFieldKey(pair[0]))
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

const NEW_BLOCK = { indent: 0, newline: '\n' } as const;

/** The front matter for a document that has none; '' if no field has a value. */
function newBlockText(fields: ReadonlyMap<string, FieldOrUnset>): string {
  const lines = shownFields(fields).map(([key, field]) => fieldLineText(key, field, NEW_BLOCK));
  return lines.length === 0 ? '' : `---\n${lines.join('')}---\n`;
}

/** A new line for a field that the document lacks. */
export function fieldLineText(
  key: string,
  field: Field,
  { indent, newline }: Pick<FrontMatterBlock, 'indent' | 'newline'>,
): string {
  const value = field.crdt === 'set' ? sortedSet(field.value) : field.value;
  return `${' '.repeat(indent)}${formatYamlKey(key)}: ${flowText(value)}${newline}`;
}

/**
 * Spells a field's value for an existing line of the document. Keeps the document's own spelling if
 * it means the same; else uses the style that the document has there.
 */
export function fieldValueText(
  text: string,
  entry: FrontMatterEntry,
  field: Field,
  block: FrontMatterBlock,
): string {
  const own = text.slice(...entry.slot);
  if (entry.value === undefined) return own;
  if (means(entry.value, field)) return own;
  const value = field.crdt === 'set' ? keepOrder(entry.value, field.value) : field.value;
  const lead = text.slice(entry.slot[0], entry.valueRange[0]) || ' ';
  const column = entry.valueRange[0] - text.lastIndexOf('\n', entry.valueRange[0] - 1) - 1;
  const spelled = text.slice(...entry.valueRange);
  const items = entry.value !== null && isList(entry.value) && isList(value) ? value : null;
  const changed =
    items && rewriteYamlList({ text: spelled, column, newline: block.newline }, items);
  if (changed !== null) return lead + changed;
  if (entry.style === 'block') {
    const list = items && blockListText(items, column);
    return list === null ? ` ${flowText(value)}` : lead + list;
  }
  if (entry.style === 'literal' || entry.style === 'folded') {
    const indent = literalIndent(spelled) ?? block.indent + 2;
    const literal = typeof value === 'string' ? literalBlockText(value, indent) : null;
    return lead + (literal ?? flowText(value));
  }
  // The new value gets no quotes, since other programs read such digits as a number.
  if (entry.style === 'plain' && hasOwnDigits(entry.value) && hasOwnDigits(value))
    return lead + value;
  const quote = entry.style === 'flow' || !isScalar(value) ? 'plain' : entry.style;
  return lead + flowText(value, quote);
}

/** `2.50`: a number for other programs, but a string for fields, which keeps its digits. */
function hasOwnDigits(value: FieldValue): value is string {
  return typeof value === 'string' && /^-?(?:0|[1-9]\d*)\.\d+$/.test(value);
}

/**
 * Whether a value in the text equals a field's. Also compares as numbers, since earlier versions of
 * wn stored `1.10` as 1.1.
 */
function means(value: FieldValue, field: Field): boolean {
  if (field.crdt === 'register' && typeof value === 'string' && value === field.value) return true;
  return [value, withNumbers(value)].some((read) => equalFields(asField(read, field.crdt), field));
}

function withNumbers(value: FieldValue): FieldValue {
  if (isList(value)) return value.map(withNumbers);
  if (isMap(value)) return new Map([...value].map(([key, part]) => [key, withNumbers(part)]));
  return numericValueOf(value) ?? value;
}

/** Elements that stay keep their places; new ones follow in order. */
function keepOrder(before: FieldValue, elements: readonly FieldValue[]): readonly FieldValue[] {
  const fresh = new Map(sortedSet(elements).map((value) => [flowText(value), value]));
  const kept = (isList(before) ? before : [before]).filter((value) =>
    fresh.delete(flowText(value)),
  );
  return [...kept, ...fresh.values()];
}

/** Number of spaces before the lines of a block scalar; null if it has none. */
function literalIndent(spelling: string): number | null {
  const line = /\n( +)[^\s]/.exec(spelling);
  return line?.[1]?.length ?? null;
}
