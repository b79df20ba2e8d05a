/**
 * Finds the files that match a command's words: a path, a query, or both, as in `tasks/
 * status=todo`. Without words it finds all files.
 */
import { orNull, WnError } from '../../core/errors.js';
import { parseDate, parseDateIgnoringZoneName } from '../../tree/fields/dates.js';
import { parseSchema } from '../../tree/fields/parseSchema.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { candidatesBelow } from '../../tree/query/candidates.js';
import {
  queryUsesFields,
  statusMayMatch,
  fieldsComparedToTime,
  isComparableToTime,
  matchesQuery,
  parseQuery,
  type Query,
} from '../../tree/query/query.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';
import { filesWithInvalidFields, type FileWithInvalidFields } from '../../tree/text/invalid.js';
import { fieldOfFile } from '../../tree/text/readFields.js';
import { QueryableFile } from './listing.js';
import { rethrowIfBug } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { schemaOrEmpty } from './worknode.js';

/** Returns the files that match `words`, sorted by path. */
export function findItems(
  repository: Repository,
  words: readonly string[],
  nowMs: number,
): readonly QueryableFile[] {
  return search(repository, words, nowMs).found;
}

export interface FileSearch {
  readonly found: readonly QueryableFile[];
  /** Lines about tasks that the query looked at, and that can never become ready. */
  deadEnds(): readonly string[];
}

const DEAD_ENDS_SHOWN = 3;

export function search(
  repository: Repository,
  words: readonly string[],
  nowMs: number,
): FileSearch {
  const { replica, work } = repository;
  const { top, query } = parsePathAndQuery(repository, words);
  const schema = schemaOrEmpty(work);
  const readiness = new TaskReadiness(replica, schema);
  const found: QueryableFile[] = [];
  const mayMatch = (status: string | undefined): boolean =>
    query === null || statusMayMatch(query, status ?? null, readiness.mayBeReadyIn(status), nowMs);
  for (const entry of candidatesBelow(replica, top ?? '', mayMatch)) {
    const item = new QueryableFile(replica, schema, readiness, entry);
    if (query === null || matchesQuery(query, item, nowMs)) found.push(item);
  }
  const deadEnds = (): readonly string[] => {
    const lines = readiness.deadEnds();
    if (lines.length <= DEAD_ENDS_SHOWN + 1) return lines;
    const more = `${lines.length - DEAD_ENDS_SHOWN} more such problems; to see the tasks: wn list blocked`;
    return [...lines.slice(0, DEAD_ENDS_SHOWN), more];
  };
  return { found, deadEnds };
}

export interface UnparsableTimeField {
  readonly path: string;
  readonly field: string;
  readonly value: string;
  /** True if only its time zone is unknown. The query reads it as UTC. */
  readonly isRough: boolean;
}

/** Finds field values that the query compares with a time, but that aren't valid times. */
export function findUnparsableTimes(
  repository: Repository,
  words: readonly string[],
): readonly UnparsableTimeField[] {
  const { top, query } = parsePathAndQuery(repository, words);
  const fields = query === null ? [] : fieldsComparedToTime(query);
  if (fields.length === 0) return [];
  return [...candidatesBelow(repository.replica, top ?? '', () => true)].flatMap((file) =>
    fields.flatMap((field) => {
      const [{ path }, value] = [file, fieldOfFile(repository.replica, file, field)];
      if (typeof value !== 'string' || parseDate(value) !== null) return [];
      const isRough = parseDateIgnoringZoneName(value) !== null;
      return isRough || !isComparableToTime(value) ? [{ path, field, value, isRough }] : [];
    }),
  );
}

/**
 * Lists the files whose front matter can't be parsed, because a query on fields may miss them.
 * Empty if the query tests no field.
 */
export async function filesWithBadFrontMatter(
  repository: Repository,
  words: readonly string[],
): Promise<readonly FileWithInvalidFields[]> {
  const { top, query } = parsePathAndQuery(repository, words);
  if (query === null || !queryUsesFields(query)) return [];
  // `wn list` must work even if the snapshot of the working directory is damaged.
  const invalid = await repository.work.invalidPaths().catch(rethrowIfBug);
  if (invalid instanceof WnError) return [];
  const paths = invalid.filter((path) => !top || matchesPathFilter(path, [top]));
  // A value that parses but breaks the schema can still be queried.
  const none = parseSchema('');
  return paths
    .sort()
    .flatMap(
      (path) => orNull(() => filesWithInvalidFields(repository.work.dir, [path], none)) ?? [],
    );
}

/**
 * Splits a query string into the arguments that a shell would pass to `wn list`. Only a folder that
 * ends in a slash may have spaces.
 */
export function splitQueryWords(query: string): readonly string[] {
  const text = query.trim();
  const [, folder, rest] = /^([^=<>!~"()]*\/)(?: (.*))?$/.exec(text) ?? [];
  if (folder !== undefined) return rest === undefined ? [folder] : [folder, rest];
  return text === '' ? [] : text.split(' ');
}

/** The words for a query that a program gives as one text. Plain words search, as in `wn list`. */
export function wordsOfListQuery(repository: Repository, query: string): readonly string[] {
  return withPlainWordsQuoted(repository, splitQueryWords(query));
}

/** True if this copy knows that the task at a path is done. */
export function isTaskDone({ replica, work }: Repository, path: string): boolean {
  return new TaskReadiness(replica, schemaOrEmpty(work)).isDone(replica.view.entry(path));
}

interface ItemSelector {
  /** Null for the whole workspace. */
  readonly top: string | null;
  /** Null for all files. */
  readonly query: Query | null;
}

export function parsePathAndQuery(repository: Repository, words: readonly string[]): ItemSelector {
  const top = leadingPath(repository, words);
  const text = (top === null ? words : words.slice(1)).join(' ').trim();
  return { top, query: text === '' ? null : parseQuery(text) };
}

/** The first word as a path, if something is there. Null if the words are a query. */
export function leadingPath(repository: Repository, words: readonly string[]): string | null {
  const [word] = words;
  if (!word) return null;
  // Elsewhere in a Git checkout, a source folder may be called `ready`.
  if (repository.location.seenFrom !== undefined && isQuery(word)) return null;
  const path = repository.printedPath(word);
  const isThere = path === '' || repository.replica.view.entry(path) !== null;
  // Unlike the other states, `claimed` began as a plain word, by which scripts name their folder.
  if (isThere && word === 'claimed')
    return words.length === 1 || isQuery(words.slice(1).join(' ')) ? path : null;
  return isThere && !isQuery(word) && !isQuery(words.join(' ')) ? path : null;
}

/**
 * A word with a slash, such as `ready/`, is always a path. Without one, `ready` stays a query even
 * if somebody makes a folder of that name.
 */
function isQuery(text: string): boolean {
  if (/^[^\s=<>!~"()]*\//.test(text)) return false;
  try {
    parseQuery(text);
    return true;
  } catch {
    return false;
  }
}

/** Turns plain words that are neither a path nor a query into a search for all of them. */
export function withPlainWordsQuoted(
  repository: Repository,
  words: readonly string[],
): readonly string[] {
  const start = leadingPath(repository, words) === null ? 0 : 1;
  const rest = words.slice(start);
  const isPlain = (word: string): boolean =>
    /^[\p{L}\p{M}\p{N}_'’ -]+$/u.test(word) && !/^(?:and|or|not)$/i.test(word) && !isQuery(word);
  if (rest.join('').trim() === '' || !rest.every(isPlain) || isQuery(rest.join(' '))) return words;
  return [...words.slice(0, start), rest.map((word) => `"${word}"`).join(' and ')];
}
