/**
 * Turns assignments of the command line (`K=V`, `K=`, `K+=V`, `K-=V`, `K++`, `K--`) into changes of
 * fields. A value is read as in a file's front matter, so `wn set` and an editor mean the same.
 * `fieldOps.ts` makes the operations.
 */
import { WnError } from '../../core/errors.js';
import {
  asField,
  isValidFieldKey,
  isList,
  isScalar,
  type CrdtName,
  type Field,
  type FieldOrUnset,
  type FieldValue,
  type FieldEdits,
} from './field.js';
import { crdtOfKind, type FieldKind } from './fieldSpec.js';
import type { Schema } from './schema.js';
import { yamlNodeValue, numericValueOf, parseYaml, parsePlainScalar } from './yaml.js';

export interface Assignment {
  readonly key: string;
  readonly operator: '=' | '+=' | '-=' | '++' | '--';
  readonly text: string;
}

const ASSIGNMENT = /^(?:([^=]+?)(\+\+|--)|([^=]*?)([+-]?=)([^]*))$/;

/** Throws `usage` if the argument isn't an assignment. The first `=` ends the key. */
export function parseAssignment(argument: string): Assignment {
  const [, counted, step, changed = '', sign, text = ''] = ASSIGNMENT.exec(argument) ?? [];
  const key = counted ?? changed;
  const operator = (step ?? sign) as Assignment['operator'];
  const isWithout = text === '' && (operator === '+=' || operator === '-=');
  // A page or chat has changed the quotes. Unsetting such a key stays possible.
  const isPasted = /^[“”„]/.test(key) && (operator !== '=' || text !== '');
  if (isValidFieldKey(key) && key.trim() === key && !isWithout && !isPasted) {
    return { key, operator, text };
  }
  throw new WnError('usage', `not an assignment: ${argument}`, {
    hint: 'write K=V, K= to remove K, K+=V and K-=V for a set, K++ and K-- for a counter',
  });
}

/**
 * Applies assignments in order to the fields of the worknode at `path`, or of the type `type` if
 * given. Throws `invalid` for a value that the schema refuses or that doesn't fit the field.
 */
export function applyAssignments(
  assignments: readonly Assignment[],
  before: ReadonlyMap<string, FieldOrUnset>,
  schema: Schema,
  path: string,
  type: string | null,
): FieldEdits {
  const set = new Map<string, Field>();
  const unset = new Set<string>();
  for (const run of runsOf(assignments)) {
    const { key } = run[0];
    const shown = unset.has(key) ? 'unset' : (set.get(key) ?? before.get(key) ?? 'unset');
    const kind = schema.kindOf(path, type, key);
    const next = assigned(run, shown === 'unset' ? null : shown, kind);
    if (next === null) {
      set.delete(key);
      unset.add(key);
    } else {
      schema.check(path, type, key, next.value, before.get(key));
      unset.delete(key);
      set.set(key, next);
    }
  }
  return { set, unset };
}

/** One assignment, or several `+=` or several `-=` in a row for one key. */
type Run = [Assignment, ...Assignment[]];

/** Groups consecutive `+=` or `-=` on one key, so that a large set is read only once. */
function runsOf(assignments: readonly Assignment[]): readonly Run[] {
  const runs: Run[] = [];
  for (const assignment of assignments) {
    const { key, operator } = assignment;
    const last = runs.at(-1);
    const isSame = last?.[0].key === key && last[0].operator === operator;
    if (isSame && (operator === '+=' || operator === '-=')) last.push(assignment);
    else runs.push([assignment]);
  }
  return runs;
}

/** Null unsets the field. */
function assigned(run: Run, now: Field | null, kind: FieldKind | null): Field | null {
  const [{ key, operator, text }] = run;
  const crdt = kind === null ? (now?.crdt ?? null) : crdtOfKind(kind);
  switch (operator) {
    case '=':
      return text === '' ? null : asField(parseValue(text, kind), crdt ?? 'register');
    case '++':
    case '--':
      return counted(key, now, kind, operator === '++' ? 1 : -1);
    case '+=':
    case '-=': {
      const valueOf = (each: Assignment): FieldValue =>
        parseValue(each.text, kind === 'refs' ? 'string' : null);
      const isNumber = typeof now?.value === 'number' && (kind === null || kind === 'number');
      if (crdt !== 'counter' && !isNumber)
        return withElements(key, operator, now, run.map(valueOf), kind);
      return run.reduce((field, each) => {
        const by = numericValueOf(valueOf(each));
        if (by === null || !Number.isSafeInteger(by))
          throw typeMismatchError(key, `${each.text} isn’t a whole number`);
        return counted(key, field, kind, operator === '+=' ? by : -by);
      }, now);
    }
  }
}

/**
 * Adds `by` to an integer field. Without a declared type, the result is a counter, though
 * `fieldOps.ts` keeps an existing plain number in its register.
 */
function counted(key: string, now: Field | null, kind: FieldKind | null, by: number): Field {
  const count = now?.value ?? 0;
  if (typeof count !== 'number' || !Number.isSafeInteger(count + by)) {
    throw typeMismatchError(key, 'it isn’t a whole number');
  }
  const crdt: CrdtName = kind === null ? 'counter' : crdtOfKind(kind);
  return asField(count + by, crdt);
}

/** A field without a declared type becomes a set. */
function withElements(
  key: string,
  operator: '+=' | '-=',
  now: Field | null,
  values: readonly FieldValue[],
  kind: FieldKind | null,
): Field {
  if (kind !== null && crdtOfKind(kind) !== 'set')
    throw typeMismatchError(key, `wn.yaml declares it as a ${kind}`);
  if (typeof now?.value === 'number') throw typeMismatchError(key, 'it holds a number');
  const had = asField(now?.value ?? null, 'set');
  if (had.crdt !== 'set') throw typeMismatchError(key, 'it holds a mapping');
  const elements = new Map(had.value.map((element) => [identityOf(element), element]));
  for (const value of values) {
    for (const form of formsOf(value)) elements.delete(identityOf(form));
    if (operator === '+=') elements.set(identityOf(value), value);
  }
  return { crdt: 'set', value: [...elements.values()] };
}

/** A string key for a value. Two values have the same key only if they are equal. */
function identityOf(value: FieldValue): string {
  if (isScalar(value)) return typeof value === 'string' ? JSON.stringify(value) : String(value);
  if (isList(value)) return `[${value.map(identityOf).join()}]`;
  return `{${[...value].map(identityOf).sort().join()}}`;
}

/** A file may have a link without quotes, `[[note]]`, which YAML reads as a list in a list. */
function formsOf(value: FieldValue): readonly FieldValue[] {
  const parsed = typeof value === 'string' && isWikiLink(value) ? parseYaml(value) : null;
  return parsed?.ok === true ? [value, yamlNodeValue(parsed.doc.contents) ?? value] : [value];
}

function typeMismatchError(key: string, why: string): WnError {
  return new WnError('invalid', `${key} can’t be changed so: ${why}; nothing was changed`, {
    hint: `to set it as a whole: ${key}=V`,
  });
}

const QUOTED = /^(?:"[^]*"|'[^]*')$/;
const BRACKETED = /^(?:\[[^]*\]|\{[^]*\})$/;

/**
 * Whether a text is a `[[link]]` as in Obsidian, not a nested YAML list. It counts as a list if its
 * name has commas, quotes or braces, or isn't a string.
 */
function isWikiLink(text: string): boolean {
  const name = /^\[\[([^[\]{}"',|][^[\],|]*)(?:\|[^[\]]*)?\]\]$/.exec(text)?.[1];
  return name !== undefined && typeof parsePlainScalar(name) === 'string';
}

/**
 * Reads a value. Numbers, `true` and `null` are values; `"text"`, `[a, b]` and `{k: v}` are YAML;
 * anything else is text, also `[[a link]]`.
 * In a field declared as text, everything is text, and in a declared set,
 * commas separate the elements. Throws `invalid` for quotes and brackets that make no sense.
 */
export function parseValue(text: string, kind: FieldKind | null = null): FieldValue {
  if (QUOTED.test(text)) return parseEnclosed(text);
  if (kind === 'string') return text;
  if (isWikiLink(text)) return kind === 'set' || kind === 'refs' ? [text] : text;
  if (BRACKETED.test(text)) return parseEnclosed(text);
  const value = parsePlainScalar(text);
  // For other kinds, `3.50` is text, to keep its last digit.
  if (kind === 'number') return numericValueOf(value) ?? value;
  if (kind !== 'set' && kind !== 'refs') return value;
  const words = text.split(',').map((word) => word.trim());
  const elements = words.filter((word) => word !== '');
  return kind === 'refs' ? elements : elements.map(parsePlainScalar);
}

function parseEnclosed(text: string): FieldValue {
  const parsed = parseYaml(text);
  const value = parsed.ok ? yamlNodeValue(parsed.doc.contents) : undefined;
  if (value !== undefined) return value;
  throw new WnError('invalid', `not a value: ${text}`, {
    hint: `${parsed.ok ? 'a field can’t hold it' : parsed.why}; quote it to make it text`,
  });
}
