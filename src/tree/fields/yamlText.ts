/**
 * Writes values as YAML, with one spelling for each value. A string is plain only if every reader
 * takes it for a string, even those of YAML 1.1 (Jekyll, PyYAML); else it is quoted. Lists and maps
 * are written in flow style, or as the block that a file had before. Map keys are sorted, so equal
 * values have equal spellings.
 */
import { parseDate } from './dates.js';
import {
  isList,
  isMap,
  sortedEntries,
  type FieldValue,
  type Scalar,
  isScalar,
  isPrintable,
} from './field.js';
import { parsePlainScalar } from './yaml.js';

export type QuoteStyle = 'plain' | 'single' | 'double';

/** Longer keys need a mark (`?`) in a flow map. The library's own limit is 1,024. */
const IMPLICIT_KEY_CHARS_MAX = 1_000;

/** Writes flow style, in one line. `quote`: the style for strings, if it is possible. */
export function flowText(value: FieldValue, quote: QuoteStyle = 'plain'): string {
  return isScalar(value) ? scalarText(value, false, quote) : flowItemText(value);
}

/** For messages: quotes a word only if `wn` itself would read it as something else. */
export function valueForMessage(value: FieldValue): string {
  const isWord =
    typeof value === 'string' && isPlainSafe(value, false) && parsePlainScalar(value) === value;
  return isWord ? value : flowText(value);
}

/** As an item between brackets, where commas and colons need quotes. */
export function flowItemText(value: FieldValue, quote: QuoteStyle = 'plain'): string {
  if (isList(value)) return `[${value.map((part) => flowItemText(part)).join(', ')}]`;
  if (!isMap(value)) return scalarText(value, true, quote);
  const pairs = sortedEntries(value).map(([key, part]) => {
    const spelled = scalarText(key, true, 'plain');
    const mark = spelled.length > IMPLICIT_KEY_CHARS_MAX ? '? ' : '';
    return `${mark}${spelled}: ${flowItemText(part)}`;
  });
  return `{${pairs.join(', ')}}`;
}

/** A block list with an `- element` on each line; null for the empty list, which has no block. */
export function blockListText(list: readonly FieldValue[], indent: number): string | null {
  if (list.length === 0) return null;
  return list.map((element) => `- ${flowText(element)}`).join(`\n${' '.repeat(indent)}`);
}

/**
 * A literal block (`|`) with its lines indented by `indent`, without its last line end. Null for a
 * string that such a block can't hold unchanged.
 */
export function literalBlockText(text: string, indent: number): string | null {
  if (!/^[^\s\p{C}][\n\p{L}\p{M}\p{N}\p{P}\p{S} ]*[^\s\p{C}]\n?$/u.test(text)) return null;
  const header = text.endsWith('\n') ? '|' : '|-';
  const lines = text.replace(/\n$/, '').split('\n');
  const margin = ' '.repeat(indent);
  return [header, ...lines.map((line) => (line === '' ? '' : margin + line))].join('\n');
}

/** A key of a block map. */
export function formatYamlKey(key: string): string {
  return scalarText(key, false, 'plain');
}

function scalarText(value: Scalar, inFlow: boolean, quote: QuoteStyle): string {
  if (typeof value !== 'string') return String(value);
  if (quote === 'single' && isPrintable(value)) return `'${value.replaceAll("'", "''")}'`;
  const isPlain = quote === 'plain' && isPlainSafe(value, inFlow) && !readsAsOtherType(value);
  return isPlain ? value : doubleQuoted(value);
}

/** Words of YAML 1.1 and 1.2 for other values, and its keys for merging (`<<`) and defaults (`=`). */
const WORD = /^(?:y|yes|n|no|true|false|on|off|null|~|<<|=)$/i;
/** Of YAML 1.1 and 1.2, in which `1_000`, `1,000`, `0o17` and `12:30:00` are numbers, too. */
const NUMBER =
  /^[-+]?(?:(?:\d[\d_,]*)?(?:\.[\d_]*)?(?:e[-+]?\d+)?|0(?:x[\da-f_]+|o[0-7_]+|b[01_]+)|\d[\d_,]*(?::[0-5]?\d)+(?:\.[\d_]*)?|\.(?:inf|nan))$/i;
const TIMESTAMP =
  /^\d{4}-\d\d?-\d\d?(?:(?:t|[ \t]+)\d\d?:\d\d:\d\d(?:\.\d*)?(?:[ \t]*(?:z|[-+]\d\d?(?::?\d\d)?))?)?$/i;

/**
 * Whether some reader takes a plain string for something else. Dates may stay plain: fields have
 * them as strings, and other programs expect them so. But a day that doesn't exist would stop some
 * readers.
 */
function readsAsOtherType(text: string): boolean {
  if (WORD.test(text) || NUMBER.test(text)) return true;
  return TIMESTAMP.test(text) && parseDate(text) === null;
}

const ESCAPED = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]|[\ud800-\udfff]/gu;

/** A JSON string is a double-quoted scalar, once what YAML calls unprintable is escaped. */
function doubleQuoted(text: string): string {
  return JSON.stringify(text).replace(
    ESCAPED,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

const NOT_FIRST = /^[-?:,[\]{}#&*!|>'"%@`\s]|^\.\.\.|^[=<]$/;
const NOT_INSIDE = /: | #|:$|\s$/;
const NOT_IN_FLOW = /[,[\]{}]|:/;

/** Stricter than YAML's rule for plain scalars: a needless quote is better than a wrong value. */
function isPlainSafe(text: string, inFlow: boolean): boolean {
  if (text === '' || NOT_FIRST.test(text) || NOT_INSIDE.test(text)) return false;
  return isPrintable(text) && !(inFlow && NOT_IN_FLOW.test(text));
}
