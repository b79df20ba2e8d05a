/** Checks the fields that name other files, such as `blocked_by`. People type titles into them. */
import { orNull, WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { FieldOrUnset, FieldValue } from '../../tree/fields/field.js';
import type { Schema } from '../../tree/fields/schema.js';
import { TaskReferences, type Task } from '../../tree/tasks/references.js';
import { decodeEditVersion, encodeEditVersion } from '../common/editVersion.js';
import { valuesOf } from '../common/fields.js';
import { foldText } from '../common/search.js';
import { fieldValueAsJson } from './fieldInfo.js';
import { isTask, type FileSummary } from './fileSummary.js';
import type { CardEdit, IndirectLink, Json } from './types.js';

type FieldEdit = Extract<CardEdit, { set: unknown }>;

const PATHS_SHOWN_MAX = 3;

/** Remembers what it has read, so make a new one after each change of the replica. */
export class FieldLinks {
  constructor(
    private readonly replica: Replica,
    private readonly schema: Schema,
    private readonly references = new TaskReferences(replica, schema),
  ) {}

  /** The items that aren't simply the path of the file which they mean. */
  indirectIn(file: FileSummary): readonly IndirectLink[] {
    return this.linkFields(file, file.fields).flatMap((field) =>
      valuesOf(file, field).flatMap((item) => {
        const path = this.targets(file, field, item)[0]?.path ?? null;
        return item === '' || item === path ? [] : [{ field, item, path }];
      }),
    );
  }

  /**
   * Replaces each new item of an edit by the name of the file that it means. `seen` has the saved
   * fields that the author has loaded. Throws `invalid` unless the item means one suitable file.
   */
  resolve(
    edit: FieldEdit,
    from: FileSummary,
    seen: ReadonlyMap<string, FieldOrUnset>,
    files: readonly FileSummary[],
  ): FieldEdit {
    const set = { ...edit.set };
    const version = decodeEditVersion(edit.version);
    const shown = { ...version?.fields } as Record<string, Json>;
    for (const field of this.linkFields(from, set)) {
      const loaded = seen.get(field) ?? 'unset';
      const before = loaded === 'unset' ? [] : [fieldValueAsJson(loaded.value)].flat();
      const known = new Set([...valuesOf(from, field), ...before]);
      const check = (item: Json): Json =>
        typeof item !== 'string' || known.has(item) ? item : this.nameFor(item, from, field, files);
      set[field] = mapItems(set[field] ?? null, check);
      // The page shows an unsent item as it was typed, and may remove it in that form.
      if (Object.hasOwn(shown, field))
        shown[field] = mapItems(shown[field] ?? null, (item) => orNull(() => check(item)) ?? item);
    }
    return {
      ...edit,
      set,
      ...(version && { version: encodeEditVersion({ ...version, fields: shown }) }),
    };
  }

  private linkFields({ entry: { path } }: FileSummary, fields: object): readonly string[] {
    const declared = [...(this.schema.typeOf(path)?.fields ?? [])];
    const refs = declared.filter(([, { kind }]) => kind === 'refs').map(([name]) => name);
    return [...new Set([...this.taskFields(path), ...refs])].filter((name) =>
      Object.hasOwn(fields, name),
    );
  }

  /** These must name tasks, because another file is never done. */
  private taskFields(path: string): readonly string[] {
    const { blockedBy, parent } = this.schema.taskRulesOf(path);
    return parent === null ? [blockedBy] : [blockedBy, parent];
  }

  /** Leaves out deleted files. */
  private targets({ entry }: FileSummary, field: string, item: Json): readonly Task[] {
    return this.references
      .in(entry, field, [item as FieldValue])
      .flatMap(({ tasks }) => tasks)
      .filter(({ node }) => this.replica.view.record(node).shown);
  }

  private nameFor(
    typed: string,
    from: FileSummary,
    field: string,
    files: readonly FileSummary[],
  ): string {
    const needsTask = this.taskFields(from.entry.path).includes(field);
    const allowed = needsTask ? files.filter((file) => isTask(this.schema, file)) : files;
    const title = foldText(typed.trim());
    const byTitle = allowed.filter((file) => foldText(file.title) === title);
    const named = new Set(this.targets(from, field, typed).map(({ node }) => node));
    const found =
      byTitle.length > 0 ? byTitle : allowed.filter(({ entry }) => named.has(entry.node));
    const [target, other] = found;
    const noun = needsTask ? 'task' : 'file';
    if (target === undefined)
      throw refusal(`no ${noun} is called “${typed}”`, 'type its whole title, or its path');
    if (other !== undefined) {
      const paths = found.slice(0, PATHS_SHOWN_MAX).map(({ entry }) => entry.path);
      throw refusal(
        `“${typed}” fits ${found.length} ${noun}s`,
        `type a path, such as ${paths.join(' or ')}`,
      );
    }
    if (needsTask && this.leadsTo(target.entry, field, from.entry)) {
      const cycle = `“${target.title}” already depends on “${from.title}”`;
      throw refusal(
        target.entry.node === from.entry.node ? 'a task can’t depend on itself' : cycle,
        'choose another task',
      );
    }
    // Obsidian follows only links in brackets, and Backlog.md only ids.
    if (byTitle.length === 0 && typed.startsWith('[')) return typed;
    const { id } = this.schema.taskRulesOf(target.entry.path);
    const [name] = id === null ? [] : valuesOf(target, id);
    return typeof name === 'string' ? name : target.entry.path;
  }

  private leadsTo(start: Task, field: string, goal: Task): boolean {
    const reached = new Map([[start.node, start]]);
    for (const task of reached.values()) {
      for (const { tasks } of this.references.in(task, field))
        for (const next of tasks) reached.set(next.node, next);
    }
    return reached.has(goal.node);
  }
}

function mapItems(value: Json, change: (item: Json) => Json): Json {
  return Array.isArray(value) ? [...new Set(value.map(change))] : change(value);
}

function refusal(message: string, hint: string): WnError {
  return new WnError('invalid', message, { safe: 'nothing was changed', hint });
}
