/** Finds tasks for the commands on tasks and for `wn mcp`, and describes them briefly. */
import { orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { toJson } from '../../tree/fields/field.js';
import { STATUS } from '../../tree/fields/taskRules.js';
import { baseName } from '../../tree/paths/names.js';
import { placeOfNewTasks } from '../../tree/tasks/newTask.js';
import { TaskReferences, type Task } from '../../tree/tasks/references.js';
import { PRIORITY } from '../../tree/tasks/urgency.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { findUpToDateItems, type Warn } from '../claims/findCurrent.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { search } from '../results/findFiles.js';
import type { QueryableFile } from '../results/listing.js';
import { worknodeResult, type WorknodeResult } from '../results/worknode.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { entryByKey } from '../../repo/spelling.js';

export interface TaskSummary {
  readonly path: string;
  /** The field `title`, or else the first line of the text. */
  readonly title: string;
  readonly status: unknown;
  readonly priority?: unknown;
  /** The name of the device that has claimed it. */
  readonly holder?: string;
}

export type TaskDetails = Pick<WorknodeResult, 'path' | 'fields' | 'body' | 'notReady'>;

const TITLE_CHARS_MAX = 100;

/**
 * The task that a user means by a path from the current folder or from the workspace's top, by its
 * id, or by its file's name without `.md`. Null if there is none. Throws `usage` if tasks share the id.
 */
export function taskNamedOrNull(repository: Repository, word: string): Task | null {
  const { replica, work } = repository;
  const path = orNull(() => repository.printedPath(word));
  const entry = path ? replica.view.entry(path) : null;
  // Inside the workspace, a path from its top could hit another file than the user means.
  const isOutside = orNull(() => repository.path('.')) === null;
  const found = entry ?? (isOutside && word !== '' ? entryByKey(replica.view, word) : null);
  if (found !== null || path === '') return found;
  const [task = null, other] = new TaskReferences(replica, work.schemaInForce()).calledBy(word);
  // A file at that path, which isn't committed yet, is what the user means.
  if (task === null || (path !== null && work.dir.stat(path) !== null)) return null;
  if (other === undefined) return task;
  throw new WnError('usage', `${task.path} and ${other.path} both have the id ${word}`, {
    safe: 'nothing was changed',
    hint: 'name the task by its path',
  });
}

/** Like `Repository.path`, but also takes the other names of a task. */
export function taskPath(repository: Repository, word: string): string {
  return taskNamedOrNull(repository, word)?.path ?? repository.path(word);
}

/** Like `taskNamedOrNull`, but throws `not_found`. */
export function taskNamed(repository: Repository, word: string): Task {
  const task = taskNamedOrNull(repository, word);
  if (task !== null) return task;
  throw new WnError('not_found', `there is no task ${shellQuoteIfNeeded(word)}`, {
    safe: 'nothing was changed',
    hint: say`see ${wn('list')}; a new file is known once it is committed`,
  });
}

/** True if the workspace has tasks, and a file's name looks like the title of one, but makes none. */
export function isTitleAmongTasks(repository: Repository, path: string): boolean {
  if (supportsFields(path) || !/\s|^[^.]*$/.test(baseName(path))) return false;
  if (placeOfNewTasks(repository.work.schemaInForce()).type !== undefined) return true;
  return search(repository, ['ready'], repository.replica.ports.clock.wallMs()).found.length > 0;
}

/** The matches of a query, the most urgent first. */
export async function listTasks(
  context: Context,
  repository: Repository,
  { words, limit }: { readonly words: readonly string[]; readonly limit: number },
  warn: Warn,
): Promise<{ readonly tasks: readonly TaskSummary[]; readonly total: number }> {
  const found = await findUpToDateItems(context, repository, words, warn);
  const tasks = found
    .map((item) => ({ item, urgency: item.urgency }))
    .sort((a, b) => a.urgency - b.urgency)
    .slice(0, limit)
    .map(({ item }) => summaryOf(item));
  return { tasks, total: found.length };
}

function summaryOf(item: QueryableFile): TaskSummary {
  const [own, priority] = [item.field('title'), item.field(PRIORITY)];
  const title = typeof own === 'string' ? own : (/[^\s#].*/.exec(item.text())?.[0] ?? '');
  const { claim } = item.holder;
  return {
    path: item.path,
    title: [...title.slice(0, 2 * TITLE_CHARS_MAX)].slice(0, TITLE_CHARS_MAX).join(''),
    status: toJson(item.field(STATUS) ?? null),
    ...(priority !== undefined && { priority: toJson(priority) }),
    ...(claim && { holder: deviceNameOrShortKey(claim.owner, claim.ownerName) }),
  };
}

export function taskDetails({ replica, work }: Repository, { node }: Task): TaskDetails {
  const schema = work.schemaInForce();
  const { path, fields, body, notReady } = worknodeResult(replica, replica, node, schema);
  return { path, fields, body, ...(notReady && { notReady }) };
}
