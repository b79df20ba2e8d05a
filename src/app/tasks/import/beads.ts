/** The issues of beads (`bd export`) as tasks, with the rules by which `bd ready` chooses. */
import { WnError } from '../../../core/errors.js';
import {
  commentsSection,
  objectsIn,
  section,
  textOf,
  type ImportedTask,
  type JsonObject,
  type TaskSource,
} from './exported.js';
import { fileStemOf } from './importedFile.js';

const SECTIONS = { design: 'Design', acceptance_criteria: 'Acceptance criteria', notes: 'Notes' };
/** These become text or references, or follow from other fields. */
const NOT_COPIED = new Set([
  ...Object.keys(SECTIONS),
  ...['description', 'comments', 'dependencies', '_type'],
  ...['dependency_count', 'dependent_count', 'comment_count'],
]);
const FIELD_OF_DEPENDENCY = new Map([
  ['blocks', 'blocked_by'],
  ['conditional-blocks', 'blocked_by'],
  ['parent-child', 'parent'],
]);
const ANY_CHILD_WARNING =
  'in beads it waits for any one child of an issue (waits-for); here it waits for all';
const UNFINISHED = ['open', 'in_progress', 'blocked', 'deferred', 'hooked'];
const FINISHED = ['closed', 'pinned'];
const NO_WORK = ['merge-request', 'gate', 'molecule', 'message', 'agent', 'role', 'rig'];

export const BEADS: TaskSource = {
  name: 'beads',
  exportCommand: 'bd export -o issues.jsonl',

  read(record) {
    const kind = textOf(record['_type']) || 'issue';
    if (kind !== 'issue') throw new WnError('invalid', `it is no issue, but a ${kind}`);
    const id = textOf(record['id']);
    if (id === '') throw new WnError('invalid', 'it has no id');
    const status = textOf(record['status']) || 'open';
    if (status === 'tombstone') return { id, content: null };
    const copied = Object.entries(record).filter(([key]) => !NOT_COPIED.has(key));
    const fields = new Map([['id', id], ...copied, ['status', status], ...referencesOf(record)]);
    const comments = objectsIn(record['comments'], 'comments').map((comment) => ({
      author: textOf(comment['author']),
      time: textOf(comment['created_at']),
      text: textOf(comment['text']),
    }));
    const sections = Object.entries(SECTIONS).map(([key, name]) =>
      section(name, textOf(record[key])),
    );
    const text = `${textOf(record['description']).trimEnd()}\n\n${sections.join('')}${commentsSection(comments)}`;
    const waitsForAny = objectsIn(record['dependencies'], 'dependencies').some(
      ({ type, metadata = '' }) =>
        type === 'waits-for' && JSON.stringify(metadata).includes('any-children'),
    );
    return { id, content: { fields, text }, ...(waitsForAny && { warning: ANY_CHILD_WARNING }) };
  },

  /** An issue that `waits-for` another is blocked by the children of that issue. */
  link(tasks) {
    const children = Map.groupBy(
      tasks.flatMap((task) =>
        namesIn(task, 'parent').map((parent) => ({ parent, name: fileStemOf(task.id) })),
      ),
      ({ parent }) => parent,
    );
    return tasks.map((task) => {
      const awaited = namesIn(task, 'links_waits_for')
        .flatMap((parent) => children.get(parent) ?? [])
        .map(({ name }) => name)
        .filter((name) => name !== fileStemOf(task.id));
      if (task.content === null || awaited.length === 0) return task;
      const blockers = [...new Set([...namesIn(task, 'blocked_by'), ...awaited])].sort();
      const fields = new Map([...task.content.fields, ['blocked_by', blockers]]);
      return { ...task, content: { ...task.content, fields } };
    });
  },

  declaration: (statuses) => ({
    task: {
      parent: 'parent',
      not_before: 'defer_until',
      done: FINISHED,
      never_ready: { pinned: [true], ephemeral: [true], issue_type: NO_WORK },
      missing_blockers: 'ignore',
    },
    fields: {
      status: {
        values: [
          ...new Set([...UNFINISHED, ...statuses.filter((each) => !FINISHED.includes(each))]),
          ...FINISHED.toReversed(),
        ],
        default: 'open',
      },
      blocked_by: { type: 'refs' },
    },
  }),
};

function namesIn({ content }: ImportedTask, field: string): readonly string[] {
  return [content?.fields.get(field)].flat().filter((name) => typeof name === 'string');
}

/** One field for each kind of dependency. `bd list --json` has other keys than `bd export`. */
function referencesOf(record: JsonObject): readonly (readonly [string, unknown])[] {
  const byField = Map.groupBy(objectsIn(record['dependencies'], 'dependencies'), (dependency) => {
    const kind = textOf(dependency['type'] ?? dependency['dependency_type']) || 'blocks';
    return FIELD_OF_DEPENDENCY.get(kind) ?? `links_${kind.replaceAll('-', '_')}`;
  });
  return [...byField].map(([field, dependencies]) => {
    const ids = dependencies.map((each) => textOf(each['depends_on_id'] ?? each['id']));
    const names = [...new Set(ids)].filter((id) => id !== '').map(fileStemOf);
    return [field, field === 'parent' && names.length === 1 ? names[0] : names.sort()];
  });
}
