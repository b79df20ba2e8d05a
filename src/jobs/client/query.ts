/** The queries of `job.list` and `job.waitFor`. They read only what is committed. */
import { QueryableFile } from '../../app/results/listing.js';
import { orNull, WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import type { Schema } from '../../tree/fields/schema.js';
import { matchesQuery, parseQuery, type Query } from '../../tree/query/query.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';
import { entryByKey } from '../../repo/spelling.js';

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
  const top = entryByKey(view, path);
  const entries =
    path === '' || top?.type === 'folder' ? [...view.walk(top?.path)] : top ? [top] : [];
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
 * The forms of a path that doesn't exist yet. Any other text that doesn't parse is an error, because
 * a script would wait for ever for a misspelt condition.
 */
const MISSING_PATHS: readonly RegExp[] = [
  /^[^=<>!~"()]*?\/(?= |$)/, // my inbox/ status=todo
  /^[^=<>!~"() ]*\/[^ ]*/, // inbox/new status=todo
  /^[^=<>!~"() ]*\.\w+(?= |$)/, // plan.md status=done
  /^(?!.*\/ )(?=.*\/)[^=<>!~"]*$/, // inbox/Report (1).pdf, without conditions
];

/** Takes the first possible path after which the rest of the text is a query. */
function splitQuery(view: Replica['view'], given: string): PathAndQuery {
  const words = given.split(' ').filter((word) => word !== '');
  const [text, first = ''] = [words.join(' '), words[0]];
  const pathOf = (start: string): string => start.replace(/^\.\/|\/$/g, '');
  const splitAfter = (start: string): PathAndQuery => {
    const rest = text.slice(start.length).trim();
    return { path: pathOf(start), query: rest === '' ? null : parseQuery(rest) };
  };
  const parsesAfter = (start: string): boolean => orNull(() => splitAfter(start)) !== null;
  const existing = [text, first].find((start) => entryByKey(view, pathOf(start)) !== null);
  if (existing !== undefined) return splitAfter(existing);
  const starts = [...MISSING_PATHS.flatMap((form) => form.exec(text)?.[0] ?? []), ''];
  const start = starts.find(parsesAfter);
  if (start === undefined && words.length > 1 && parsesAfter(first))
    throw missingFolderError(first);
  if (start !== undefined && /[*?]/.test(start)) throw patternError(start);
  return splitAfter(start ?? starts[0] ?? '');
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
