/** Describes the fields that `wn.yaml` declares, for the board's forms and columns. */
import { isMap, isScalar, toJson, type FieldValue } from '../../tree/fields/field.js';
import type { FieldSpec } from '../../tree/fields/fieldSpec.js';
import type { Schema } from '../../tree/fields/schema.js';
import { STATUS } from '../../tree/fields/taskRules.js';
import { DUE_FIELDS, ORDER_FIELD, OWNER_FIELDS } from '../common/fields.js';
import type { FieldInfo, Json } from './types.js';

/** The columns of a workspace whose `wn.yaml` declares no `status`. */
const STATUSES = ['todo', 'doing', 'done'];

/** The fields of all file types in `wn.yaml`. If two have the same name, the first one wins. */
export function declaredFields({ types }: Schema): readonly FieldInfo[] {
  const fields = new Map<string, FieldInfo>();
  for (const [name, spec] of types.flatMap((type) => [...type.fields]))
    fields.getOrInsertComputed(name, () => fieldInfo(name, spec));
  if (fields.has(STATUS)) return [...fields.values()];
  return [{ name: STATUS, kind: 'register', values: STATUSES }, ...fields.values()];
}

/** The names of fields with a fixed list of values, `status` first. */
export function groupableFieldNames(fields: readonly FieldInfo[]): readonly string[] {
  const able = fields.filter(
    ({ kind, values }) => values !== null && kind !== 'set' && kind !== 'refs',
  );
  const names = able.map(({ name }) => name).filter((name) => name !== STATUS);
  return [STATUS, ...names];
}

/**
 * The declared fields of a file, then those that only the file has.
 * A task also gets a due date and an owner.
 */
export function formFields(
  schema: Schema,
  path: string,
  fields: ReadonlyMap<string, FieldValue>,
): readonly FieldInfo[] {
  const declared = [...(schema.typeOf(path)?.fields ?? [])].map(([name, spec]) =>
    fieldInfo(name, spec),
  );
  const names = new Set(declared.map(({ name }) => name));
  const others = [...fields]
    .filter(([name]) => !names.has(name) && name !== ORDER_FIELD)
    .map(([name, value]): FieldInfo => {
      const kind =
        schema.kindOf(path, null, name) ??
        (DUE_FIELDS.includes(name) && typeof value === 'string' ? 'date' : kindOf(value));
      return { name, kind, values: name === STATUS ? STATUSES : null };
    });
  const { blockedBy } = schema.taskRulesOf(path);
  const form = [...declared, ...others].map((field): FieldInfo =>
    field.name === blockedBy ? { ...field, namesTasks: true } : field,
  );
  if (!fields.has(STATUS)) return form;
  if (!form.some(({ name }) => DUE_FIELDS.includes(name)))
    form.push({ name: 'due', kind: 'date', values: null });
  if (!form.some(({ name }) => OWNER_FIELDS.includes(name)))
    form.push({ name: 'owner', kind: 'register', values: null });
  return form;
}

function kindOf(value: FieldValue): FieldInfo['kind'] {
  if (!isScalar(value)) return isMap(value) ? 'register' : 'set';
  if (typeof value === 'boolean' || typeof value === 'number') return typeof value as 'number';
  return 'register';
}

function fieldInfo(name: string, { kind, values }: FieldSpec): FieldInfo {
  return { name, kind, values: values === null ? null : values.map(fieldValueAsJson) };
}

export function fieldValueAsJson(value: FieldValue): Json {
  return toJson(value) as Json;
}
