/** Applies the board's filter, which may be plain words, a query of `wn list`, or both. */
import { orNull, WnError, rethrowIfBug } from '../../core/errors.js';
import {
  matchesQuery,
  parseQuery,
  unorderedValueWarner,
  type Query,
  type QueryItem,
} from '../../tree/query/query.js';
import { asksForReady, typedWords } from '../common/search.js';
import type { FileSummary } from './fileSummary.js';
import { allWordsMatcher } from './searchWords.js';
import type { Board } from './types.js';
import { isList, isMap, type FieldValue } from '../../tree/fields/field.js';

export interface FilterableCard {
  readonly file: FileSummary;
  /** What the card shows from outside its file, such as the name of a claim's owner. */
  readonly otherWords: string;
  queryable(): QueryItem;
}

export interface FilteredCards extends Pick<Board, 'queryError' | 'queryWarning'> {
  readonly found: readonly FilterableCard[];
}

const TIME = /^\d[\d:.+-]*[TZ]/;
const OPERATOR = /[=<>~]/;
/** A folder with its slash, and then the rest of the filter. */
const FOLDER = /^([^=<>!~"()]*\/)(?: (.*))?$/s;

export function filterCards(
  cards: readonly FilterableCard[],
  filter: string,
  nowMs: number,
): FilteredCards {
  const text = inLowerCase(filter.trim());
  if (text === '') return { found: cards };
  const [, folder, rest = ''] = FOLDER.exec(filter.trim()) ?? [];
  const inside =
    folder === undefined ? [] : cards.filter(({ file }) => file.entry.path.startsWith(folder));
  if (inside.length > 0) return filterCards(inside, rest, nowMs);

  const byWords = (typed: string): ((card: FilterableCard) => boolean) => {
    const hasAllWords = allWordsMatcher(typedWords(typed));
    return (card) => hasAllWords(card.file.words, card.otherWords);
  };
  const query = queryOrError(text);
  // A card that only mentions “ready” or “already” must not look as if it could start.
  const isAboutReady = asksForReady(text) && (OPERATOR.test(text) || !(query instanceof WnError));
  const hasWords = isAboutReady ? () => false : byWords(text);
  const matches = (card: FilterableCard): boolean =>
    !(query instanceof WnError) && matchesQuery(query, itemInLowerCase(card), nowMs);
  // `blocked` is a query, and also a word that a title may have.
  if (!OPERATOR.test(text))
    return { found: cards.filter((card) => hasWords(card) || matches(card)) };

  const parts = text.match(/(?:"[^"]*"|\S)+/g) ?? [];
  const terms = parts.map((part) =>
    OPERATOR.test(part) || asksForReady(part) ? orNull(() => parseQuery(part)) : null,
  );
  const hasOthers = byWords(parts.filter((_, at) => terms[at] === null).join(' '));
  const matchesMixed = (card: FilterableCard): boolean =>
    hasOthers(card) &&
    terms.every((term) => term === null || matchesQuery(term, itemInLowerCase(card), nowMs));
  const byQuery = cards.filter(query instanceof WnError ? matchesMixed : matches);
  const found = byQuery.length > 0 ? byQuery : cards.filter(hasWords);
  const whole: Query =
    query instanceof WnError
      ? { kind: 'and', parts: terms.filter((term) => term !== null) }
      : query;
  const warningOf = unorderedValueWarner(whole, nowMs);
  const queryWarning = cards
    .map((card) => warningOf(card.queryable()))
    .find((text) => text !== null);
  return {
    found,
    ...(queryWarning !== undefined && { queryWarning }),
    ...(found.length === 0 && query instanceof WnError && { queryError: query.message }),
  };
}

/** A phone's keyboard writes capitals by itself. A time needs its `T` and `Z`. */
function inLowerCase(text: string): string {
  return text.replace(/[^\s()=!<>~"]+/g, (word) => (TIME.test(word) ? word : word.toLowerCase()));
}

function valueInLowerCase(value: FieldValue): FieldValue {
  if (typeof value === 'string') return inLowerCase(value);
  if (isMap(value)) return new Map([...value].map(([key, each]) => [inLowerCase(key), each]));
  return isList(value) ? value.map(valueInLowerCase) : value;
}

function itemInLowerCase(card: FilterableCard): QueryItem {
  const item = card.queryable();
  const field = (key: string): FieldValue | undefined => {
    const name = Object.keys(card.file.fields).find((each) => inLowerCase(each) === key) ?? key;
    const value =
      item.field(name) ??
      (key === 'path' || key === 'name' || key === 'type' ? item[key] : item.field(name));
    return value === undefined ? value : valueInLowerCase(value);
  };
  // The other properties are getters, which are slow for a query that doesn't need them.
  return new Proxy(item, {
    get: (_, key: keyof QueryItem) =>
      key === 'field' ? field : key === 'text' ? () => item.text() : item[key],
  });
}

function queryOrError(text: string): Query | WnError {
  try {
    return parseQuery(text);
  } catch (error) {
    return rethrowIfBug(error);
  }
}
