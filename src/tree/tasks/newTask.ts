/** Chooses the path and the fields of a task that a program adds by its title alone. */
import { WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { WorkCopyWithoutCommit } from '../commit/edit.js';
import type { FieldValue } from '../fields/field.js';
import type { Schema, WorknodeTypeSpec } from '../fields/schema.js';
import { STATUS } from '../fields/taskRules.js';
import { flowText, formatYamlKey } from '../fields/yamlText.js';
import { joinPath } from '../paths/names.js';
import { readField } from '../text/readFields.js';
import type { Task } from './references.js';
import { PRIORITY } from './urgency.js';
import { presentPath } from '../paths/typedPath.js';

export interface NewTask {
  readonly title: string;
  readonly body: string;
  readonly priority: string | undefined;
  readonly blockedBy: readonly Task[];
}

/** The folder and the beginning of the name in a pattern such as `/tasks/back-*.md`. */
const PATTERN = /^\/?((?:[^*?[\\]*\/)?)(?:\*\*\/)?([\w-]*)\*/;
const NAME_CHARS_MAX = 50;

/** Tasks go where the first type with a `status` matches. `folder` is empty or ends in a slash. */
export function placeOfNewTasks(schema: Schema): {
  readonly type: WorknodeTypeSpec | undefined;
  readonly folder: string;
  readonly prefix: string;
} {
  const type = schema.types.find(({ fields }) => fields.has(STATUS));
  const [, folder = '', prefix = ''] = PATTERN.exec(type?.match[0] ?? '') ?? [];
  return { type, folder, prefix };
}

/** Throws `usage` without a title. */
export function newTaskFile(
  replica: Replica,
  work: WorkCopyWithoutCommit,
  { title, body, priority, blockedBy }: NewTask,
): { readonly path: string; readonly assignments: readonly string[]; readonly body: string } {
  const file = taskFileIn(work.schema(), title, {
    nextNumber: (type) => nextTaskNumber(replica, work, type),
    isTaken: (path) => replica.view.entry(path) !== null || work.dir.stat(path) !== null,
    stored: (path) => presentPath({ replica, dir: work.dir }, path),
    blockers: (idField) =>
      blockedBy.map(
        ({ node, path }) => (idField && readField(replica, node, path, idField)) ?? path,
      ),
  });
  const assignments = priority === undefined ? [] : [`${PRIORITY}=${priority}`];
  return { path: file.path, assignments, body: file.body + body };
}

/** What the path and the fields of a new task depend on, besides `wn.yaml`. */
interface TaskLookUps {
  readonly nextNumber: (type: WorknodeTypeSpec) => number;
  readonly isTaken: (path: string) => boolean;
  /** The spelling that a path or its folders have already. */
  readonly stored?: (path: string) => string;
  /** The names of the tasks that block it. */
  readonly blockers?: (idField: string | null) => readonly FieldValue[];
}

/** The path of a new task, and its front matter as `body`. Throws `usage` without a title. */
export function taskFileIn(
  schema: Schema,
  title: string,
  { nextNumber, isTaken, stored = (path) => path, blockers }: TaskLookUps,
): { readonly path: string; readonly body: string } {
  if (title.trim() === '')
    throw new WnError('usage', 'the title is empty', { safe: 'nothing was changed' });
  const { type, folder, prefix } = placeOfNewTasks(schema);
  const id = type?.task.id == null ? null : `${prefix || 'task-'}${nextNumber(type)}`;
  const words = title.toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? ['task'];
  const slug = [...words.join('-')].slice(0, NAME_CHARS_MAX).join('');
  const stem = joinPath(folder.replace(/\/$/, ''), id === null ? prefix + slug : `${id} - ${slug}`);
  let path = stored(`${stem}.md`);
  for (let count = 2; isTaken(path); count++) path = stored(`${stem}-${count}.md`);
  const rules = schema.taskRulesOf(path);
  const spec = schema.fieldOf(path, null, STATUS);
  const status = spec?.default ?? (rules.open === 'any' ? spec?.values : rules.open)?.[0] ?? 'todo';
  const blockedBy = blockers?.(rules.id) ?? [];
  const fields: (readonly [string, FieldValue])[] = [
    ...(id === null || rules.id === null ? [] : [[rules.id, id.toUpperCase()] as const]),
    ['title', title.trim()],
    [STATUS, status],
    ...(blockedBy.length === 0 ? [] : [[rules.blockedBy, blockedBy] as const]),
  ];
  const lines = fields.map(([key, value]) => `${formatYamlKey(key)}: ${flowText(value)}\n`);
  return { path, body: `---\n${lines.join('')}---\n` };
}

/** Finished tasks count too, wherever they lie. */
export function nextTaskNumber(
  replica: Replica,
  work: WorkCopyWithoutCommit,
  { task }: WorknodeTypeSpec,
): number {
  let last = 0;
  for (const { node, path } of replica.view.walk()) {
    const id =
      work.schema().typeOf(path) === null ? null : readField(replica, node, path, task.id ?? 'id');
    last = Math.max(last, Number(/\d+/.exec(flowText(id ?? ''))?.[0] ?? 0));
  }
  return last + 1;
}
