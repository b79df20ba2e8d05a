/** The queries of `job.list` and `job.waitFor`. They read only what is committed. */
import { QueryableFile } from '../../app/results/listing.js';
import { orNull, WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import type { Schema } from '../../tree/fields/schema.js';
import { matchesQuery, parseQuery, type Query } from '../../tree/query/query.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';

export interface ScriptQuery {
  /** The files below the query's path. */
  readonly candidates: readonly ViewEntry[];
  /** Returns the entries that match. A caller may pass the candidates a few at a time. */
  readonly matching: (entries: readonly ViewEntry[]) => readonly QueryableFile[];
  /** True if a file can begin to match without a change, as with `due<1d`. */
  readonly dependsOnTime: boolean;
}

/**
 * A path at the start of the query is relative to the workspace's root. A path that doesn't exist
 * yet has no candidates, and isn't an error. Throws `usage` for a malformed query.
 */
export function prepareScriptQuery(replica: Replica, text: string): ScriptQuery {
  const { view, ports } = replica;
  const { path, query } = splitQuery(view, text);
  const top = view.entry(path);
  const entries = path === '' || top?.type === 'folder' ? [...view.walk(path)] : top ? [top] : [];
  return {
    candidates: entries.filter(({ type }) => type !== 'folder'),
    dependsOnTime: query !== null && dependsOnTime(query, committedSchema(replica)),
    matching(some) {
      const schema = committedSchema(replica);
      const readiness = new TaskReadiness(replica, schema);
      return some
        .map((entry) => new QueryableFile(replica, schema, readiness, entry))
        .filter((file) => query === null || matchesQuery(query, file, ports.clock.wallMs()));
    },
  };
}

interface PathAndQuery {
  readonly path: string;
  readonly query: Query | null;
}

/**
 * A path that doesn't exist yet is known by a slash or a file's ending. Any other text that doesn't
 * parse is an error, because a script would wait for ever for a misspelt condition.
 */
function splitQuery(view: Replica['view'], text: string): PathAndQuery {
  const words = text.split(' ').filter((word) => word !== '');
  const [first = ''] = words;
  const pathOf = (given: string): string => given.replace(/^\.\/|\/$/g, '');
  const exists = (given: string): boolean => view.entry(pathOf(given)) !== null;
  const splitAfter = (count: number): PathAndQuery => {
    const [given, conditions] = [words.slice(0, count).join(' '), words.slice(count).join(' ')];
    if (/[*?]/.test(given) && !exists(given)) throw patternError(given);
    return { path: pathOf(given), query: conditions === '' ? null : parseQuery(conditions) };
  };
  if (exists(words.join(' '))) return splitAfter(words.length);
  if (exists(first) || /^[^=<>!~"()]*\/$/.test(first)) return splitAfter(1);
  const hasSlash = /^[^=<>!~"()]*\//.test(first);
  const parsed = orNull(() => splitAfter(hasSlash ? 1 : 0));
  if (parsed !== null) return parsed;
  // A path with spaces.
  if (text.includes('/') && !/[=<>!~"]/.test(text)) return splitAfter(words.length);
  if (hasSlash || /^[^=<>!~"()]*\.\w+$/.test(first)) return splitAfter(1);
  if (words.length > 1 && orNull(() => splitAfter(1)) !== null) throw missingFolderError(first);
  return splitAfter(0);
}

function patternError(given: string): WnError {
  return new WnError(
    'usage',
    `${given} is a pattern; name a folder and a condition instead, as in: notes/ name~.md`,
  );
}

function missingFolderError(word: string): WnError {
  return new WnError(
    'usage',
    `${word} is neither a condition nor a path that exists; for a folder that may be missing, write: ${word}/`,
  );
}

function dependsOnTime(query: Query, schema: Schema): boolean {
  if ('parts' in query) return query.parts.some((part) => dependsOnTime(part, schema));
  if (query.kind === 'not') return dependsOnTime(query.part, schema);
  if (query.kind === 'state') return schema.types.some(({ task }) => task.notBefore !== null);
  return query.kind === 'compare' && query.literal.isSpan;
}
