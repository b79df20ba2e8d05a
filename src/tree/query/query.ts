/**
 * The language of `wn list`: `status=todo and labels~ci and due<7d`, `ready`, `"text"`. A query is
 * parsed once and then tested on every worknode. It can't hold regular expressions, so a test takes
 * time in proportion to the text. The caller supplies the worknodes and decides which are ready.
 *
 *     query   = both *("or" both)
 *     both    = term *("and" term)
 *     term    = "not" term / "(" query ")" / quoted / state / key operator value
 *     state   = "ready" / "blocked" / "claimed" / "conflicted"
 */
import { WnError } from '../../core/errors.js';
import { QUERY_BYTES_MAX, QUERY_DEPTH_MAX } from '../../core/limits.js';
import {
  lacksZone,
  parseDate,
  parseDateIgnoringZoneName,
  parseRelativeTimeMs,
} from '../fields/dates.js';
import {
  compareValues,
  isList,
  isMap,
  isScalar,
  type FieldValue,
  type Scalar,
} from '../fields/field.js';
import { numericValueOf, parsePlainScalar } from '../fields/yaml.js';
import { STATUS } from '../fields/taskRules.js';
import { parseSpanInWords } from '../../core/text/gitTime.js';
import { isNamedDay, localDay, startOfNamedDay } from '../../core/text/localTime.js';
import { nameKey } from '../../core/text/nameKey.js';

const STATES = ['ready', 'blocked', 'claimed', 'conflicted'] as const;
const OPERATORS = ['<=', '>=', '!=', '!~', '=', '<', '>', '~'] as const;
/** Operators that compare the order of two values. */
const ORDERS = {
  '=': (order: number) => order === 0,
  '<': (order: number) => order < 0,
  '<=': (order: number) => order <= 0,
  '>': (order: number) => order > 0,
  '>=': (order: number) => order >= 0,
} as const;

type State = (typeof STATES)[number];
type Operator = (typeof OPERATORS)[number];

/** A value as it was written, and what it may mean. */
interface Literal {
  readonly text: string;
  readonly value: Scalar;
  /** A time; relative to now if `isSpan`. In milliseconds. */
  readonly timeMs: number | null;
  readonly isSpan: boolean;
}

export type Query =
  | { readonly kind: 'and' | 'or'; readonly parts: readonly Query[] }
  | { readonly kind: 'not'; readonly part: Query }
  | { readonly kind: 'text'; readonly lowerText: string }
  | { readonly kind: 'state'; readonly state: State }
  | {
      readonly kind: 'compare';
      readonly key: string;
      readonly operator: Operator;
      readonly literal: Literal;
    };

/** A worknode's properties that a query can test. */
export interface QueryItem {
  readonly path: string;
  readonly name: string;
  readonly id: string;
  /** By the schema; null for none. */
  readonly type: string | null;
  /** Undefined if it has no field of that name. */
  field(name: string): FieldValue | undefined;
  /** The body, read only if the query needs it. */
  text(): string;
  readonly ready: boolean;
  readonly blocked: boolean;
  readonly claimed: boolean;
  readonly conflicted: boolean;
}

interface Token {
  readonly kind: 'word' | 'quoted' | 'operator' | 'paren' | 'end';
  readonly text: string;
  /** From 1. */
  readonly column: number;
}

interface Parser {
  readonly tokens: readonly Token[];
  at: number;
  depth: number;
}

/** Throws `usage` with the column, the expected token and the one found. */
export function parseQuery(text: string): Query {
  if (Buffer.byteLength(text) > QUERY_BYTES_MAX) {
    throw new WnError('usage', `the query is over ${QUERY_BYTES_MAX} bytes`, {
      hint: 'ask for less at once',
    });
  }
  const parser: Parser = { tokens: tokensOf(text), at: 0, depth: 0 };
  const query = parseChain(parser, 'or');
  if (peek(parser).kind !== 'end') throw expected(peek(parser), '`and`, `or` or the end');
  return query;
}

const TOKEN = /\s*(?:([()])|([<>!]=|!~|[=<>~])|"((?:[^"\\]|\\[^])*)"|([^\s()=!<>~"]+))/y;

function tokensOf(text: string): readonly Token[] {
  const tokens: Token[] = [];
  const end = text.trimEnd().length;
  let at = 0;
  while (at < end) {
    TOKEN.lastIndex = at;
    const match = TOKEN.exec(text);
    const column = at + (/\S/.exec(text.slice(at))?.index ?? 0) + 1;
    if (match === null) {
      const found = { kind: 'word', text: text[column - 1] ?? '', column } as const;
      throw expected(found, found.text === '"' ? 'a closing `"` after it' : 'a word');
    }
    const [, paren, operator, quoted, word] = match;
    if (word !== undefined && /[“”„]/.test(word)) {
      throw expected({ kind: 'word', text: word, column }, 'straight quotes');
    }
    if (paren !== undefined) tokens.push({ kind: 'paren', text: paren, column });
    else if (operator !== undefined) tokens.push({ kind: 'operator', text: operator, column });
    else if (word !== undefined) tokens.push({ kind: 'word', text: word, column });
    else tokens.push({ kind: 'quoted', text: (quoted ?? '').replace(/\\([^])/g, '$1'), column });
    at = TOKEN.lastIndex;
  }
  return [...tokens, { kind: 'end', text: '', column: end + 1 }];
}

function peek({ tokens, at }: Parser, ahead = 0): Token {
  return tokens[Math.min(at + ahead, tokens.length - 1)] as Token;
}

function isWord(token: Token, word: string): boolean {
  return token.kind === 'word' && token.text.toLowerCase() === word;
}

function parseChain(parser: Parser, kind: 'and' | 'or'): Query {
  const parts: Query[] = [];
  do {
    parts.push(kind === 'or' ? parseChain(parser, 'and') : parseTerm(parser));
  } while (isWord(peek(parser), kind) && parser.at++ >= 0);
  return parts.length === 1 ? (parts[0] as Query) : { kind, parts };
}

function parseTerm(parser: Parser): Query {
  const token = peek(parser);
  if (++parser.depth > QUERY_DEPTH_MAX) throw expected(token, 'fewer parentheses and `not`s');
  const query = parseNested(parser, token) ?? parseLeaf(parser, token);
  parser.depth--;
  return query;
}

function parseNested(parser: Parser, token: Token): Query | null {
  const isKey = peek(parser, 1).kind === 'operator';
  if (isWord(token, 'not') && !isKey) {
    parser.at++;
    return { kind: 'not', part: parseTerm(parser) };
  }
  if (token.kind !== 'paren' || token.text !== '(') return null;
  parser.at++;
  const query = parseChain(parser, 'or');
  if (peek(parser).text !== ')' || peek(parser).kind !== 'paren')
    throw expected(peek(parser), '`)`');
  parser.at++;
  return query;
}

/**
 * Values that are meant as times but don't parse as such. Comparing them as text would silently
 * give a wrong answer, so the parser refuses them.
 */
const MEANT_AS_TIME = /^(?:now|\d{1,2}([-/])\d{1,2}\1(?:\d{2}){1,2})$/i;

function parseLeaf(parser: Parser, token: Token): Query {
  if (token.kind !== 'word' && token.kind !== 'quoted') {
    throw expected(token, 'a field, `"text"`, ready, blocked, claimed, conflicted, `not` or `(`');
  }
  parser.at++;
  const operator = OPERATORS.find((each) => each === peek(parser).text);
  if (operator !== undefined && peek(parser).kind === 'operator') {
    parser.at++;
    const value = peek(parser);
    const literal = parseLiteral(parser);
    if (/[<>]/.test(operator) && literal.timeMs === null && MEANT_AS_TIME.test(literal.text)) {
      throw expected(value, 'a date like 2026-12-31, or a span like 1d');
    }
    return { kind: 'compare', key: token.text, operator, literal };
  }
  if (token.kind === 'quoted') return { kind: 'text', lowerText: token.text.toLowerCase() };
  const state = STATES.find((each) => each === token.text);
  if (state !== undefined) return { kind: 'state', state };
  throw expected(peek(parser), `=, !=, <, <=, >, >=, ~ or !~ after \`${token.text}\``);
}

function parseLiteral(parser: Parser): Literal {
  const token = peek(parser);
  if (token.kind !== 'word' && token.kind !== 'quoted') throw expected(token, 'a value');
  parser.at++;
  if (token.kind === 'quoted') {
    return { text: token.text, value: token.text, timeMs: parseDate(token.text), isSpan: false };
  }
  const spelt = `${token.text} ${peek(parser).text}`;
  const agoMs = isWord(peek(parser, 1), 'ago') ? parseSpanInWords(spelt) : null;
  if (agoMs !== null) {
    parser.at += 2;
    return { text: `${spelt} ago`, value: `${spelt} ago`, timeMs: -agoMs, isSpan: true };
  }
  const isPast = isWord(peek(parser), 'ago');
  if (isPast) parser.at++;
  const text = isPast ? `${token.text} ago` : token.text + restOfDate(parser, token.text);
  const spanMs = parseRelativeTimeMs(text);
  if (isPast && spanMs === null) throw expected(token, 'a span like 2h before `ago`');
  return {
    text,
    value: parsePlainScalar(text),
    timeMs: spanMs ?? parseDate(text),
    isSpan: spanMs !== null,
  };
}

/** The time and offset after a day: `2026-12-22 11:30:00 +0100` is three words. */
function restOfDate(parser: Parser, day: string): string {
  if (parseDate(day) === null) return '';
  for (const count of [2, 1]) {
    const words = Array.from({ length: count }, (_, ahead) => peek(parser, ahead));
    const rest = words.map(({ kind, text }) => (kind === 'word' ? ` ${text}` : '"')).join('');
    if (parseDate(day + rest) === null) continue;
    parser.at += count;
    return rest;
  }
  return '';
}

function expected(token: Token, what: string): WnError {
  const found = token.kind === 'end' ? 'it ends there' : `there stands \`${token.text}\``;
  return new WnError('usage', `query, column ${token.column}: expected ${what}; ${found}`, {
    hint: 'for example: status=todo and (labels~ci or due<7d) and not blocked',
  });
}

/** Whether the query holds of `item` at the time `nowMs`. */
export function matchesQuery(query: Query, item: QueryItem, nowMs: number): boolean {
  switch (query.kind) {
    case 'and':
      return query.parts.every((part) => matchesQuery(part, item, nowMs));
    case 'or':
      return query.parts.some((part) => matchesQuery(part, item, nowMs));
    case 'not':
      return !matchesQuery(query.part, item, nowMs);
    case 'state':
      return item[query.state];
    case 'text':
      return (
        holds(nameKey(item.name), nameKey(query.lowerText)) || holds(item.text(), query.lowerText)
      );
    case 'compare':
      return matchesComparison(query, item, nowMs);
  }
}

function matchesComparison(
  { key, operator, literal }: Extract<Query, { readonly kind: 'compare' }>,
  item: QueryItem,
  nowMs: number,
): boolean {
  const value = valueOf(item, key);
  if ((key !== 'path' && key !== 'name') || typeof value !== 'string')
    return compare(value, operator, literal, nowMs);
  return compare(nameKey(value), operator, { ...literal, text: nameKey(literal.text) }, nowMs);
}

/**
 * False if no file with this status can match; null stands for no status. `mayBeReady` is false if
 * no such file is ready.
 */
export function statusMayMatch(
  query: Query,
  status: string | null,
  mayBeReady: boolean,
  nowMs: number,
): boolean {
  const mayMatch = (part: Query): boolean => statusMayMatch(part, status, mayBeReady, nowMs);
  if ('parts' in query)
    return query.kind === 'and' ? query.parts.every(mayMatch) : query.parts.some(mayMatch);
  if (query.kind === 'state') return query.state !== 'ready' || mayBeReady;
  const leaf = query.kind === 'not' ? query.part : query;
  if (leaf.kind !== 'compare' || leaf.key !== STATUS) return true;
  return compare(status, leaf.operator, leaf.literal, nowMs) === (leaf === query);
}

/** The terms of a query, without the `and`, `or` and `not` around them. */
function leavesOf(query: Query): readonly Query[] {
  if ('parts' in query) return query.parts.flatMap(leavesOf);
  return query.kind === 'not' ? leavesOf(query.part) : [query];
}

/** Whether the answer depends on which tasks are ready. */
export function queryUsesReadiness(query: Query): boolean {
  return leavesOf(query).some(
    (leaf) =>
      (leaf.kind === 'state' && leaf.state === 'ready') ||
      (leaf.kind === 'compare' && leaf.key === 'ready'),
  );
}

/** Whether the answer depends on front matter. */
export function queryUsesFields(query: Query): boolean {
  return leavesOf(query).some(
    (leaf) => leaf.kind === 'state' || (leaf.kind === 'compare' && !isProperty(leaf.key)),
  );
}

/** Every file has these, whatever its front matter says. */
function isProperty(key: string): key is 'path' | 'name' | 'id' | 'type' {
  return key === 'path' || key === 'name' || key === 'id' || key === 'type';
}

/**
 * Returns a function that warns if a file has a value which the query can't put in order, such as
 * `due: 04/03/2026` for `due<7d`. That comparison is false, so the file would drop out unnoticed.
 */
export function unorderedValueWarner(
  query: Query,
  nowMs: number,
): (item: QueryItem) => string | null {
  const leaves = leavesOf(query).flatMap((leaf) =>
    leaf.kind === 'compare' && /[<>]/.test(leaf.operator) ? [leaf] : [],
  );
  return (item) => {
    for (const { key, literal } of leaves) {
      const isTime = literal.timeMs !== null || isNamedDay(literal.text);
      const field = valueOf(item, key);
      for (const value of isList(field) ? field : [field]) {
        if (value === null || value === '') continue;
        const is = `${key} is ${isScalar(value) ? String(value) : 'a list or table'}`;
        if (Number.isNaN(orderOf(value, literal, nowMs))) {
          const wanted = isTime
            ? 'not a date like 2026-12-31'
            : `which can’t be compared with ${literal.text}`;
          const verdict = matchesQuery(query, item, nowMs) ? 'listed, although' : 'left out, since';
          return `${item.path}: ${verdict} ${is}, ${wanted}`;
        }
        if (
          isTime &&
          typeof value === 'string' &&
          parseDate(value) !== parseDateIgnoringZoneName(value)
        )
          return `${item.path}: ${is}; wn reads times in named zones as UTC, so write an offset like +01:00`;
      }
    }
    return null;
  };
}

/** A year, a month, or a name that begins with a day. Their order as text is that of time. */
const LIKE_A_TIME = /^\d{4}(?:-\d\d(?:-\d\d(?:\D.*)?)?)?$/s;

/** Whether a value can be compared with a time. `01/02/2026` can't. */
function isComparableToTime(value: FieldValue): boolean {
  return (
    typeof value !== 'string' ||
    parseDateIgnoringZoneName(value) !== null ||
    LIKE_A_TIME.test(value)
  );
}

/** A field of that name; else a property that every worknode has. */
function valueOf(item: QueryItem, key: string): FieldValue {
  const field = item.field(key);
  if (field !== undefined) return field;
  if (isProperty(key)) return item[key];
  // A missing field `claimed` is null, as it was before that word had a meaning.
  const state = STATES.find((each) => each === key && each !== 'claimed');
  return state === undefined ? null : item[state];
}

/**
 * A missing field counts as null, and so does an empty list. For a list, one matching element is
 * enough.
 */
function compare(value: FieldValue, operator: Operator, literal: Literal, nowMs: number): boolean {
  if (operator === '~' || operator === '!~') return contains(value, literal) === (operator === '~');
  if (operator === '!=') return !compare(value, '=', literal, nowMs);
  const elements = !isList(value) ? [value] : value.length === 0 ? [null] : value;
  return elements.some((element) => holdsOrder(element, operator, literal, nowMs));
}

/**
 * Whether a list has the element, a mapping the key, or a text the words. Only for keys does case
 * matter.
 */
function contains(value: FieldValue, { text }: Literal): boolean {
  const lower = text.toLowerCase();
  if (isMap(value)) return value.has(text);
  if (isScalar(value)) return value !== null && holds(String(value), lower);
  return value.some((element) => isScalar(element) && String(element).toLowerCase() === lower);
}

function holds(text: string, lower: string): boolean {
  return text.toLowerCase().includes(lower);
}

function holdsOrder(
  value: FieldValue,
  operator: keyof typeof ORDERS,
  literal: Literal,
  nowMs: number,
): boolean {
  if (operator === '=' && value === literal.text) return true;
  if (value === null) return operator === '=' && literal.value === null;
  return ORDERS[operator](orderOf(value, literal, nowMs));
}

/**
 * Compares as times or numbers if both are, else as values of one kind. Gives NaN (no order)
 * between kinds.
 */
function orderOf(value: FieldValue, literal: Literal, nowMs: number): number {
  const timeMs = typeof value === 'string' ? parseDateIgnoringZoneName(value) : null;
  const dayMs = startOfNamedDay(literal.text, nowMs);
  if (dayMs !== null) {
    if (timeMs === null || typeof value !== 'string') return Number.NaN;
    const day = lacksZone(value) ? new Date(timeMs).toISOString().slice(0, 10) : localDay(timeMs);
    return compareValues(day, localDay(dayMs));
  }
  if (timeMs !== null && literal.timeMs !== null) {
    return timeMs - (literal.isSpan ? nowMs + literal.timeMs : literal.timeMs);
  }
  if (literal.isSpan || (literal.timeMs !== null && !isComparableToTime(value))) return Number.NaN;
  const [number, limit] = [numericValueOf(value), numericValueOf(literal.value)];
  if (number !== null && limit !== null) return number - limit;
  const other = typeof value === 'string' ? literal.text : literal.value;
  return typeof other === typeof value ? compareValues(value, other) : Number.NaN;
}
