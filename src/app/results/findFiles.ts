/**
 * Finds the files that match a command's words: a path, a query, or both, as in `tasks/
 * status=todo`. Without words it finds all files.
 */
import { orNull, tryOr, WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { parseSchema } from '../../tree/fields/parseSchema.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { candidatesBelow } from '../../tree/query/candidates.js';
import {
  queryUsesFields,
  statusMayMatch,
  unorderedValueWarner,
  matchesQuery,
  parseQuery,
  type Query,
} from '../../tree/query/query.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';
import { filesWithInvalidFields, type FileWithInvalidFields } from '../../tree/text/invalid.js';
import { QueryableFile } from './listing.js';
import type { Repository } from '../workspace/repository.js';

export interface FileSearch {
  readonly found: readonly QueryableFile[];
  /** Lines about files that the query may have missed, and about tasks that can never become ready. */
  warnings(): Promise<readonly UserText[]>;
}

const WARNINGS_SHOWN = 3;

/** Finds the files that match `words`, sorted by path. */
export function search(
  repository: Repository,
  words: readonly string[],
  nowMs: number,
): FileSearch {
  const { replica, work } = repository;
  const { top, query } = parsePathAndQuery(repository, words);
  const schema = work.schemaInForce();
  const readiness = new TaskReadiness(replica, schema);
  const found: QueryableFile[] = [];
  const mayMatch = (status: string | undefined): boolean =>
    query === null || statusMayMatch(query, status ?? null, readiness.mayBeReadyIn(status), nowMs);
  const warningOf = query && unorderedValueWarner(query, nowMs);
  const unordered: string[] = [];
  for (const entry of candidatesBelow(replica, top ?? '', mayMatch)) {
    const item = new QueryableFile(replica, schema, readiness, entry);
    if (query === null || matchesQuery(query, item, nowMs)) found.push(item);
    const warning = warningOf?.(item);
    if (warning) unordered.push(warning);
  }
  const warnings = async (): Promise<readonly UserText[]> => {
    const [file, ...files] = await filesWithBadFrontMatter(repository, { top, query });
    const others = files.length === 0 ? '' : say`; ${wn('status')} names ${files.length} more`;
    return [
      ...firstOf(readiness.deadEnds(), say`problems; to see the tasks: ${wn('list', ['blocked'])}`),
      ...firstOf(unordered, 'files'),
      ...(file ? [say`the query may have missed ${file.path}: ${file.why}${others}`] : []),
    ];
  };
  return { found, warnings };
}

function firstOf(lines: readonly string[], rest: UserText): readonly UserText[] {
  if (lines.length <= WARNINGS_SHOWN + 1) return lines;
  return [
    ...lines.slice(0, WARNINGS_SHOWN),
    say`${lines.length - WARNINGS_SHOWN} more such ${rest}`,
  ];
}

/**
 * Lists the files whose front matter can't be parsed, because a query on fields may miss them.
 * Empty if the query tests no field.
 */
async function filesWithBadFrontMatter(
  repository: Repository,
  { top, query }: ItemSelector,
): Promise<readonly FileWithInvalidFields[]> {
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
  return new TaskReadiness(replica, work.schemaInForce()).isDone(replica.view.entry(path));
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
  return tryOr(null, () => parseQuery(text)) !== null;
}

/** Turns plain words that are neither a path nor a query into a search for all of them. */
export function withPlainWordsQuoted(
  repository: Repository,
  words: readonly string[],
): readonly string[] {
  const start = leadingPath(repository, words) === null ? 0 : 1;
  const rest = words.slice(start);
  const isPlain = (word: string): boolean =>
    // Spares most queries the next expression, which is slow to compile.
    !/[=<>]/.test(word) &&
    /^[\p{L}\p{M}\p{N}_'’ -]+$/u.test(word) &&
    !/^(?:and|or|not)$/i.test(word) &&
    !isQuery(word);
  if (rest.join('').trim() === '' || !rest.every(isPlain) || isQuery(rest.join(' '))) return words;
  return [...words.slice(0, start), rest.map((word) => `"${word}"`).join(' and ')];
}
