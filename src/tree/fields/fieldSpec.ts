/**
 * A schema's rules for one field: its kind, the values that it takes, and the allowed transitions
 * between them. Plain data and pure checks. `schema.ts` reads the declaration.
 */
import { parseDate } from './dates.js';
import { equalValues, isList, isScalar, type CrdtName, type FieldValue } from './field.js';
import { flowText, valueForMessage } from './yamlText.js';
import { numericValueOf } from './yaml.js';

const isText = (value: FieldValue): value is string => typeof value === 'string';
const isWhole = (value: FieldValue): boolean => Number.isSafeInteger(numericValueOf(value));

/** Each kind of field: which values or elements it takes, and their description. */
const KINDS = {
  register: [() => true, ''],
  set: [isScalar, 'a list of words, numbers and the like'],
  counter: [isWhole, 'a whole number'],
  date: [
    (value: FieldValue) => isText(value) && parseDate(value) !== null,
    'a date like 2026-12-31 or 2026-12-31T10:00Z',
  ],
  refs: [(value: FieldValue) => isText(value) && value !== '', 'paths or ids of worknodes'],
  number: [(value: FieldValue) => numericValueOf(value) !== null, 'a number'],
  boolean: [(value: FieldValue) => typeof value === 'boolean', 'true or false'],
  string: [isText, 'text'],
} as const satisfies Record<string, readonly [(value: FieldValue) => boolean, string]>;

export type FieldKind = keyof typeof KINDS;

export const FIELD_KINDS = Object.keys(KINDS) as readonly FieldKind[];

export interface FieldSpec {
  readonly kind: FieldKind;
  /** Allowed values, or elements of a set; null allows anything of its kind. */
  readonly values: readonly FieldValue[] | null;
  /**
   * Allowed next values, by the spelling of the current one. A value that isn't listed may become
   * anything.
   */
  readonly transitions: ReadonlyMap<string, readonly FieldValue[]>;
  readonly default: FieldValue | null;
  /** Written through the consensus group. */
  readonly strong: boolean;
  /**
   * Whether the latest of several concurrent dates wins (`latestDate.ts`). Null: the field's name
   * decides.
   */
  readonly latest: boolean | null;
}

export function crdtOfKind(kind: FieldKind): CrdtName {
  if (kind === 'set' || kind === 'refs') return 'set';
  return kind === 'counter' ? 'counter' : 'register';
}

/**
 * Describes the values that the field takes, if it refuses `value`; else null. A null value means
 * none, which only a counter refuses.
 */
export function whyValueRefused(spec: FieldSpec, value: FieldValue): string | null {
  if (value === null) return spec.kind === 'counter' ? 'a whole number' : null;
  const elements = crdtOfKind(spec.kind) === 'set' && isList(value) ? value : [value];
  for (const element of elements) {
    const [isOfKind, description] = KINDS[spec.kind];
    if (!isOfKind(element)) return description;
    if (spec.values !== null && !includes(spec.values, element)) {
      return `one of ${spec.values.map(valueForMessage).join(', ')}`;
    }
  }
  return null;
}

/** Describes the values allowed after `old`, if `value` isn't one of them; else null. */
export function whyTransitionRefused(
  spec: FieldSpec,
  old: FieldValue,
  value: FieldValue,
): string | null {
  const next = spec.transitions.get(flowText(old));
  if (next === undefined || includes([...next, old], value)) return null;
  const allowed = next.map(valueForMessage).join(', ');
  return `${allowed === '' ? 'nothing else' : allowed} after ${valueForMessage(old)}`;
}

function includes(values: readonly FieldValue[], value: FieldValue): boolean {
  return values.some((each) => equalValues(each, value));
}
