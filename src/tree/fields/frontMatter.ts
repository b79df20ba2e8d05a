/**
 * Parses the YAML front matter of a Markdown file: its position, its keys, and the range of text
 * that spells each value. Offsets are UTF-16 units from the start of the text, ranges `[start,
 * end)`. `renderFields.ts` decides which keys are fields.
 */
import { isMap, isScalar, type Pair, type YAMLMap } from 'yaml';
import { YAML_CHARS_MAX } from '../../core/limits.js';
import { isValidFieldKey, type FieldValue } from './field.js';
import { parseSimpleFrontMatter } from './simpleFrontMatter.js';
import { yamlKeyText, yamlNodeValue, parseYaml } from './yaml.js';

export type Range = readonly [start: number, end: number];

/** Spelling of a value: a scalar's style, `flow` for `[…]` and `{…}`, or `block`. */
export type YamlStyle = 'plain' | 'single' | 'double' | 'literal' | 'folded' | 'flow' | 'block';

/** A `key: value` on lines of its own. */
export interface FrontMatterEntry {
  readonly key: string;
  /** Undefined if a field can't hold or replace the value: anchors, aliases, tags. */
  readonly value: FieldValue | undefined;
  readonly style: YamlStyle;
  readonly scalar: boolean;
  /**
   * From after the colon to the end of the value, like ` todo`. Rendering a field replaces this
   * range.
   */
  readonly slot: Range;
  /** The value alone; empty for a null that isn't spelled. */
  readonly valueRange: Range;
  /** Whole lines, with the comment and line end, and deeper comments right below. */
  readonly lineRange: Range;
}

/** `---`, lines, `---`. */
export interface FrontMatterBlock {
  /** The lines between the fences. */
  readonly content: Range;
  /** After the closing fence. */
  readonly bodyStart: number;
  /** Number of spaces before its keys. */
  readonly indent: number;
  /** The line end of the opening fence. */
  readonly newline: '\n' | '\r\n';
}

export type FrontMatterParseResult =
  | {
      readonly ok: true;
      /** Null if the text has no YAML front matter. */
      readonly block: FrontMatterBlock | null;
      /** Language of other front matter, as Hugo accepts it. `wn` leaves it alone. */
      readonly foreign?: string;
      /** The first entry of each key, in the order of the text. */
      readonly entries: readonly FrontMatterEntry[];
      /** Repeated entries of a key, as concurrent additions can leave them behind. */
      readonly repeated: readonly FrontMatterEntry[];
    }
  | {
      readonly ok: false;
      /** The error, and its line in the text (from 1). */
      readonly why: string;
      readonly line: number;
      /** After its closing fence, or the end of the text if it has none. */
      readonly end: number;
    };

export interface TextAndMatter {
  readonly text: string;
  readonly matter: FrontMatterParseResult;
}

const NONE: FrontMatterParseResult & { ok: true } = {
  ok: true,
  block: null,
  entries: [],
  repeated: [],
};
const OPENING = /^---[ \t]*(\r?\n)/;
/**
 * A key after an opening fence. Such a text is front matter, not prose, even if the closing fence
 * is missing.
 */
const KEY_LINE = /[ ]*[\w-]+:(?:[ \t]|\r?\n|$)/y;
const CLOSING = /---[ \t]*(?:\r?\n|$)/y;

/** Lines that end in CR alone, as on Macs before 2001. */
const OLD_MAC = /^---[ \t]*\r(?!\n)(?:[^\n]*?\r)?---[ \t]*(?:[\r\n]|$)/;

/** An opening fence after blank lines. Most programs accept it only on the first line. */
const LATE_OPENING = /^(?:[ \t]*\r?\n)+---[ \t]*\r?\n/;

/** TOML front matter. Hugo allows blank lines above it. */
const TOML = /^\s*\+\+\+[ \t]*\r?\n(?:[^]*?\n)?\+\+\+[ \t]*(?:\r?\n|$)/;
const JSON_OBJECT = /^\{\s*"[^]*?\}[ \t]*(?:\r?\n|$)/;
/** Hexo's fences for JSON. */
const FENCED_JSON = /^;;;[ \t]*\r?\n(?:[^]*?\n)?;;;[ \t]*(?:\r?\n|$)/;
/** Hugo reads the keywords of Org mode in any file. */
const ORG = /^#\+\w+(?:\[\])?:/;
/** Front matter whose opening fence names a language, such as `---json`, as Eleventy allows. */
const NAMED =
  /^---[ \t]*(json5?|toml|ya?ml|js|javascript|coffee)[ \t]*\r?\n(?:[^]*?\n)?---[ \t]*(?:\r?\n|$)/i;

function foreignLanguage(text: string): string | undefined {
  // Compiling the expressions would take longer than reading usual front matter.
  if (text.startsWith('---\n')) return undefined;
  if (TOML.test(text)) return 'TOML';
  if (JSON_OBJECT.test(text) || FENCED_JSON.test(text)) return 'JSON';
  if (ORG.test(text)) return 'Org';
  const name = NAMED.exec(text)?.[1];
  return name === undefined ? undefined : `---${name}`;
}

/** Reads the front matter of a text without byte order mark. Never throws. */
export function parseFrontMatter(text: string): FrontMatterParseResult {
  const foreign = foreignLanguage(text);
  if (foreign !== undefined) return { ...NONE, foreign };
  if (OLD_MAC.test(text)) {
    return invalid(text, text.length, 0, 'its lines end in CR, as on old Macs; save it with LF');
  }
  if (hasLateOpening(text)) {
    return invalid(text, text.length, 0, 'an empty line above the front matter; delete it');
  }
  const opening = text.startsWith('---') ? OPENING.exec(text) : null;
  if (opening === null) return NONE;
  const contentStart = opening[0].length;
  const closing = findClosing(text, contentStart);
  if (closing === null) {
    KEY_LINE.lastIndex = contentStart;
    return KEY_LINE.test(text)
      ? invalid(text, text.length, 0, 'its closing `---` is missing')
      : NONE;
  }
  const newline = opening[1] === '\r\n' ? '\r\n' : '\n';
  const [contentEnd, bodyStart] = closing;
  const block: FrontMatterBlock = {
    content: [contentStart, contentEnd],
    bodyStart,
    indent: 0,
    newline,
  };
  const simple = parseSimpleFrontMatter(text, block.content);
  return simple === null ? parseContent(text, block) : withEntries(block, simple);
}

function hasLateOpening(text: string): boolean {
  const late = /^\s/.test(text) ? LATE_OPENING.exec(text) : null;
  KEY_LINE.lastIndex = late?.[0].length ?? 0;
  return late !== null && KEY_LINE.test(text) && findClosing(text, late[0].length) !== null;
}

const DOTS = /^\.\.\.[ \t]*\r?$/m;

/**
 * The line of the `...` that closes a text's front matter, as Pandoc and Jekyll allow; else null.
 * `parseFrontMatter` must not read such front matter: every version has to render the same bytes.
 */
export function closingDotsLine(text: string): number | null {
  const start = OPENING.exec(text)?.[0].length;
  if (start === undefined) return null;
  const length = text.slice(start, findClosing(text, start)?.[0]).search(DOTS);
  if (length < 0) return null;
  const parsed = parseYaml(text.slice(start, start + length));
  return parsed.ok && isMap(parsed.doc.contents) ? lineNumberAt(text, start + length) : null;
}

/** Like `parseFrontMatter`, but a repeated key holds the list of its values, as fields do. */
export function parseFrontMatterFields(text: string): FrontMatterParseResult {
  if (lastParsed?.text !== text) lastParsed = { text, matter: parseAndJoinRepeated(text) };
  return lastParsed.matter;
}

/** Committing, writing or listing a file reads its front matter several times in a row. */
let lastParsed: TextAndMatter | undefined;

function parseAndJoinRepeated(text: string): FrontMatterParseResult {
  const matter = parseFrontMatter(text);
  if (!matter.ok || matter.repeated.length === 0) return matter;
  const repeated = Map.groupBy(matter.repeated, ({ key }) => key);
  const entries = matter.entries.map((entry) => {
    const others = repeated.get(entry.key) ?? [];
    if (others.length === 0 || entry.value === undefined) return entry;
    const value = [entry, ...others].flatMap((each) =>
      each.value === undefined ? [] : [each.value],
    );
    return { ...entry, scalar: false, value };
  });
  return { ...matter, entries };
}

/**
 * Whether front matter is past the limit for YAML. Plain `key: value` lines of any length still
 * parse, because earlier versions made fields of them, and every version has to render the same
 * bytes. But their keys no longer become fields.
 */
export function isPastYamlLimit(matter: FrontMatterParseResult): boolean {
  const [start, end] = matter.ok && matter.block !== null ? matter.block.content : [0, 0];
  return end - start > YAML_CHARS_MAX;
}

/** The first line from `from` on that is a fence. */
function findClosing(text: string, from: number): Range | null {
  let at = from;
  while (at < text.length) {
    CLOSING.lastIndex = at;
    const fence = CLOSING.exec(text);
    if (fence !== null) return [at, at + fence[0].length];
    const next = text.indexOf('\n---', at);
    if (next < 0) return null;
    at = next + 1;
  }
  return null;
}

/** Indented comments. Below a block scalar they would read as part of it. */
const COMMENTS = /(?:(?:[ \t]*\r?\n)*[ \t]+#.*\n)*/y;

function parseContent(text: string, block: FrontMatterBlock): FrontMatterParseResult {
  const [start, end] = block.content;
  const source = text.slice(start, end);
  const bad = (at: number, why: string): FrontMatterParseResult =>
    invalid(text, block.bodyStart, at, why);
  const parsed = parseYaml(source);
  if (!parsed.ok) return bad(start + parsed.at, parsed.why);
  const { contents, directives } = parsed.doc;
  if (directives.docStart === true || directives.docEnd) {
    return bad(start, 'a YAML document marker within it');
  }
  if (contents === null) return { ok: true, block, entries: [], repeated: [] };
  // Prose between two thematic breaks isn't front matter, but a key without its colon is.
  if (!isMap(contents))
    return /\s/.test(source.trim()) ? NONE : bad(start, 'a key without a colon');
  if (contents.flow === true) return bad(start, 'it is written in braces');
  if (contents.anchor !== undefined || contents.tag !== undefined) {
    return bad(start, 'an anchor or tag on the whole of it');
  }
  const map = contents as YAMLMap<unknown, unknown>;
  const all = map.items.map((pair) => readEntry(text, start, pair));
  return withEntries(
    { ...block, indent: indentOf(text, block, map) },
    all.filter((entry) => entry !== null),
  );
}

function invalid(text: string, end: number, at: number, why: string): FrontMatterParseResult {
  return { ok: false, why, line: lineNumberAt(text, at), end };
}

export function lineNumberAt(text: string, at: number): number {
  return text.slice(0, at).split('\n').length;
}

function withEntries(
  block: FrontMatterBlock,
  all: readonly FrontMatterEntry[],
): FrontMatterParseResult {
  const first = new Map<string, FrontMatterEntry>();
  for (const entry of all) if (!first.has(entry.key)) first.set(entry.key, entry);
  const repeated = all.filter((entry) => first.get(entry.key) !== entry);
  return { ok: true, block, entries: [...first.values()], repeated };
}

function indentOf(text: string, block: FrontMatterBlock, map: YAMLMap<unknown, unknown>): number {
  const mapStart = block.content[0] + (map.range?.[0] ?? 0);
  return /^ */.exec(text.slice(text.lastIndexOf('\n', mapStart - 1) + 1))?.[0].length ?? 0;
}

/**
 * Null if the key isn't text. An entry that isn't `key: value` at the start of a line (`? key`, `&a
 * key: value`) has no value that could be replaced.
 */
function readEntry(
  text: string,
  base: number,
  pair: Pair<unknown, unknown>,
): FrontMatterEntry | null {
  if (!isScalar(pair.key) || !isValidFieldKey(String(pair.key.value))) return null;
  const key = String(pair.key.value);
  const keyStart = base + (pair.key.range?.[0] ?? 0);
  const lineStart = text.lastIndexOf('\n', keyStart - 1) + 1;
  const colon = pair.srcToken?.sep?.find((part) => part.type === 'map-value-ind');
  const isPlainPair =
    yamlKeyText(pair.key) !== undefined &&
    colon !== undefined &&
    text.slice(lineStart, keyStart).trim() === '' &&
    !isKept(text, base, pair.value);
  const slotStart = colon === undefined ? keyStart : base + colon.offset + 1;
  const [from, to] = (pair.value as { range?: Range | null } | null)?.range ?? [0, 0];
  const isEmpty = from === to;
  const valueStart = isEmpty ? slotStart : base + from;
  const valueEnd = isEmpty ? slotStart : endOfValue(text, base + to);
  COMMENTS.lastIndex = text.indexOf('\n', valueEnd) + 1;
  const lineEnd = COMMENTS.lastIndex + (COMMENTS.exec(text)?.[0].length ?? 0);
  const entry: FrontMatterEntry = {
    key,
    value: isPlainPair ? yamlNodeValue(pair.value) : undefined,
    style: styleOf(pair.value),
    scalar: isScalar(pair.value) || pair.value === null,
    slot: [slotStart, valueEnd],
    valueRange: [valueStart, valueEnd],
    lineRange: [lineStart, lineEnd],
  };
  return strayListItemOffset(text, entry) === null ? entry : { ...entry, value: undefined };
}

/** A block scalar that keeps its blank lines (`|+`) changes with the lines below it. */
function isKept(text: string, base: number, node: unknown): boolean {
  if (!isScalar(node) || node.type === 'QUOTE_SINGLE' || node.type === 'QUOTE_DOUBLE') return false;
  const start = base + (node.range?.[0] ?? 0);
  return /^[|>][0-9]?\+/.test(text.slice(start, start + 3));
}

/**
 * Position of a list item below a plain value, which YAML reads as part of that value; else null.
 * This happens when two people insert a key and an item in the same place. Rendering a field there
 * would delete the item.
 */
export function strayListItemOffset(
  text: string,
  { style, valueRange }: FrontMatterEntry,
): number | null {
  const item = style === 'plain' ? /\n[^\S\n]*- /.exec(text.slice(...valueRange)) : null;
  return item === null ? null : valueRange[0] + item.index + 1;
}

/** Excludes the line end that belongs to a block. */
function endOfValue(text: string, end: number): number {
  if (text[end - 1] !== '\n') return end;
  return text[end - 2] === '\r' ? end - 2 : end - 1;
}

const STYLES = {
  PLAIN: 'plain',
  QUOTE_SINGLE: 'single',
  QUOTE_DOUBLE: 'double',
  BLOCK_LITERAL: 'literal',
  BLOCK_FOLDED: 'folded',
} as const;

function styleOf(node: unknown): YamlStyle {
  if (!isScalar(node)) return (node as { flow?: boolean } | null)?.flow === true ? 'flow' : 'block';
  return STYLES[node.type ?? 'PLAIN'];
}
