/** Reads the records that another program has exported, and what an import needs of each. */
import { parseJson } from '../../../core/encoding/json.js';
import { WnError } from '../../../core/errors.js';

export type JsonObject = Readonly<Record<string, unknown>>;

/** A task of another program, in the terms of `wn`. */
export interface ImportedTask {
  readonly id: string;
  /** Null if the program has deleted the task. */
  readonly content: {
    /** Values of JSON. A value that is too large for front matter becomes a section of the text. */
    readonly fields: ReadonlyMap<string, unknown>;
    readonly text: string;
  } | null;
  /** What the file lacks, or what `wn` treats differently than the other program. */
  readonly warning?: string;
}

export interface TaskSource {
  /** The name of the type in `wn.yaml`, and of the folder. */
  readonly name: string;
  /** A command that writes a file for the import. */
  readonly exportCommand: string;
  /** Throws `invalid` for a record that is no task. */
  read(record: JsonObject): ImportedTask;
  /** Adds what follows from other tasks of the export. */
  link?<Task extends ImportedTask>(tasks: readonly Task[]): readonly Task[];
  /** The type's `task` and `fields`. `statuses` has those of the imported tasks. */
  declaration(statuses: readonly string[]): object;
}

/** `where` is like "line 7". `record` is null if no JSON object is there. */
export interface ExportedRecord {
  readonly where: string;
  readonly record: JsonObject | null;
}

/** Takes one array, or one object on each line. */
export function recordsIn(text: string): readonly ExportedRecord[] {
  const whole = parseJson(text);
  if (Array.isArray(whole)) return itemsOf(whole, '');
  if (isObject(whole)) return [{ where: 'line 1', record: whole }];
  return text.split(/\r\n?|\n/).flatMap((line, index): readonly ExportedRecord[] => {
    if (line.trim() === '') return [];
    const value = parseJson(line.replace(/^\ufeff/, ''));
    const where = `line ${index + 1}`;
    if (Array.isArray(value)) return itemsOf(value, `${where}, `);
    return [{ where, record: isObject(value) ? value : null }];
  });
}

function itemsOf(list: readonly unknown[], prefix: string): readonly ExportedRecord[] {
  return list.map((item, index) => ({
    where: `${prefix}item ${index + 1}`,
    record: isObject(item) ? item : null,
  }));
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Empty for a value that is neither a text nor a number. */
export function textOf(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

/** Throws `invalid` unless the value is missing or a list of objects. */
export function objectsIn(value: unknown, what: string): readonly JsonObject[] {
  const list = value ?? [];
  if (Array.isArray(list) && list.every(isObject)) return list;
  throw new WnError('invalid', `${what} isn’t a list of objects`);
}

export function section(heading: string, text: string): string {
  return text.trim() === '' ? '' : `## ${heading}\n\n${text.trimEnd()}\n\n`;
}

export interface Comment {
  readonly author: string;
  readonly time: string;
  readonly text: string;
}

export function commentsSection(comments: readonly Comment[]): string {
  const parts = comments.map(({ author, time, text }) => {
    const heading = [author, time].filter((part) => part !== '').join(', ');
    return `### ${heading.replace(/\s+/g, ' ') || 'Comment'}\n\n${text.trimEnd()}\n\n`;
  });
  return section('Comments', parts.join(''));
}
