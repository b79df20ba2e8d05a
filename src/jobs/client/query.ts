/** The queries of `job.list` and `job.waitFor`. They read only what is committed. */
import { QueryableFile } from '../../app/results/listing.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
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
  const { path, conditions } = splitQuery(view, text);
  const query = conditions === '' ? null : parseQuery(conditions);
  const top = view.entry(path);
  const entries = path === '' || top?.type === 'folder' ? [...view.walk(path)] : top ? [top] : [];
  return {
    candidates: entries.filter(({ type }) => type !== 'folder'),
    dependsOnTime: query !== null && dependsOnTime(query),
    matching(some) {
      const schema = committedSchema(replica);
      const readiness = new TaskReadiness(replica, schema);
      return some
        .map((entry) => new QueryableFile(replica, schema, readiness, entry))
        .filter((file) => query === null || matchesQuery(query, file, ports.clock.wallMs()));
    },
  };
}

const OPERATOR = /[=<>!~"()]/;

/**
 * A path that doesn't exist yet is known by a slash or a file's ending. It may have spaces if no
 * conditions follow.
 */
function splitQuery(
  view: Replica['view'],
  text: string,
): { readonly path: string; readonly conditions: string } {
  const words = text.split(' ').filter((word) => word !== '');
  const [first = '', second = ''] = words;
  const after = (count: number) => ({
    path: words.slice(0, count).join(' ').replace(/\/$/, ''),
    conditions: words.slice(count).join(' '),
  });
  const hasPathEnding = (name: string): boolean => /(\/|\.\w+)$/.test(name) && !OPERATOR.test(name);
  const whole = after(words.length);
  if (view.entry(whole.path) !== null || hasPathEnding(words.join(' '))) return whole;
  // In `a.b = 1`, the first word is a field.
  const isFile = hasPathEnding(first) && !/^[=<>!~]/.test(second);
  const isPath = isFile || view.entry(after(1).path) !== null || /^[^=<>!~"()]*\//.test(first);
  return after(isPath ? 1 : 0);
}

function dependsOnTime(query: Query): boolean {
  if ('parts' in query) return query.parts.some(dependsOnTime);
  if (query.kind === 'not') return dependsOnTime(query.part);
  return query.kind === 'compare' && query.literal.isSpan;
}
