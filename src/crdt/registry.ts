/**
 * The field types, and the fields of one worknode. For each path they hold the state of every type
 * that was written there. A new type needs one file and one line here; the laws test finds it.
 * Callers handle paths, schemas and files.
 */
import { asArray, asText, asUint, type Canonical } from '../core/encoding/canonical.js';
import { WnError } from '../core/errors.js';
import type { Stamp } from '../core/model/hlc.js';
import type { LogId } from '../core/model/ids.js';
import type { FieldPath } from '../core/model/op.js';
import { withEntry } from '../core/persistentMap.js';
import { counter } from './counter.js';
import { register, type RegisterState } from './register.js';
import { set } from './set.js';
import type { FieldType, Loser } from './types.js';
import type { Value } from './value.js';
import { memoize, compareStrings } from '../core/collections.js';

/** A type whose state only its own functions can read. */
export type AnyFieldType = FieldType<unknown, unknown>;

export const FIELD_TYPES: readonly AnyFieldType[] = [register, set, counter];

const BY_NUMBER = new Map(FIELD_TYPES.map((type) => [type.number, type]));

/** Undefined for a type of a newer version, whose ops are held. */
export function fieldTypeByNumber(number: number): AnyFieldType | undefined {
  return BY_NUMBER.get(number);
}

/** Canonical JSON of a path. */
export type PathKey = string;

export function pathKey(path: FieldPath): PathKey {
  const [name] = path;
  return path.length === 1 && name !== undefined ? keyOfName(name) : JSON.stringify(path);
}

/** Files share a few field names, and a map finds a string that it has seen before much faster. */
const NAMES_CACHED_MAX = 1_024;
const keyOfName = memoize(NAMES_CACHED_MAX, (name: string | number) => JSON.stringify([name]));
const pathOfKey = memoize(NAMES_CACHED_MAX, (key: PathKey) => JSON.parse(key) as FieldPath);

/** The states of all types at one path. */
export class FieldStateByType {
  /**
   * Cached, because most fields are the same in successive states of a worknode. Undefined until
   * first used.
   */
  private shownAs: ShownField | null | undefined = undefined;

  constructor(
    private readonly path: FieldPath,
    /** Indexed by the type's number. Undefined if that type was never written. */
    private readonly states: readonly unknown[],
  ) {}

  of(type: AnyFieldType): unknown {
    return this.states[type.number];
  }

  with(type: AnyFieldType, state: unknown): FieldStateByType {
    const states = this.states.slice();
    states[type.number] = state;
    return new FieldStateByType(this.path, states);
  }

  /** The value to show, from the type with the newest write. Null if nothing was written. */
  shown(): ShownField | null {
    if (this.shownAs === undefined) this.shownAs = shownField(this.path, this.states);
    return this.shownAs;
  }

  get hasLosers(): boolean {
    return (this.shown()?.losers.length ?? 0) > 0;
  }
}

/** The states at each path. */
export type NodeFieldStates = ReadonlyMap<PathKey, FieldStateByType>;

const EMPTY: NodeFieldStates = new Map();

export function emptyFields(): NodeFieldStates {
  return EMPTY;
}

/**
 * Applies a field op of the log `own`. Returns null for a type of a newer version, whose ops are
 * held. Throws `invalid` for a malformed argument; such an op has no effect.
 */
export function applyFieldOp(
  fields: NodeFieldStates,
  path: FieldPath,
  typeNumber: number,
  arg: Canonical,
  own: LogId,
  at: Stamp,
): NodeFieldStates | null {
  const type = fieldTypeByNumber(typeNumber);
  if (type === undefined) return null;
  const decoded = type.decode(arg, own);
  const key = pathKey(path);
  const states = fields.get(key) ?? new FieldStateByType(path, []);
  const state = type.apply(states.of(type) ?? type.empty(), decoded, at);
  const changed = states.with(type, state);
  const after = withEntry(fields, key, changed);
  if (after.size >= COUNTED_FROM_FIELDS) {
    const count =
      countPathsWithLosers(fields) - Number(states.hasLosers) + Number(changed.hasLosers);
    pathsWithLosers.set(after, count);
  }
  return after;
}

/** The state of one type at a path. Empty if it was never written. */
export function fieldState<State, Arg>(
  fields: NodeFieldStates,
  path: FieldPath,
  type: FieldType<State, Arg>,
): State {
  const state = fields.get(pathKey(path))?.of(type);
  return state === undefined ? type.empty() : (state as State);
}

export interface ShownField {
  readonly path: FieldPath;
  readonly type: AnyFieldType;
  /** Undefined means unset. */
  readonly value: Value | undefined;
  /** Stamp of the newest write. */
  readonly at: Stamp;
  /** Concurrent values that lost, including those of other types at this path. Newest first. */
  readonly losers: readonly FieldLoser[];
  /** Set for a version of a file that was edited during its conflict: when its author wrote it. */
  readonly startedAt?: Stamp;
}

export interface FieldLoser extends Loser, Pick<ShownField, 'startedAt'> {
  readonly type: AnyFieldType;
  /** Set for a version of a file that several people have edited: the last edits of the others. */
  readonly alsoAt?: readonly Stamp[];
}

/** The value to show at each path, from the type with the newest live write. Sorted by path key. */
export function shownFields(fields: NodeFieldStates): readonly ShownField[] {
  const all: ShownField[] = [];
  for (const key of [...fields.keys()].sort()) {
    const shown = fields.get(key)?.shown() ?? null;
    if (shown !== null) all.push(shown);
  }
  return all;
}

/** The value to show at one path. Undefined if it was never written. */
export function shownFieldAt(fields: NodeFieldStates, path: FieldPath): ShownField | undefined {
  return fields.get(pathKey(path))?.shown() ?? undefined;
}

/** Checks whether any path has concurrent values that lost. */
export function hasLosers(fields: NodeFieldStates): boolean {
  return countPathsWithLosers(fields) > 0;
}

/** The fold asks after each op. With many fields, looking at all each time would take quadratic time. */
const pathsWithLosers = new WeakMap<NodeFieldStates, number>();
const COUNTED_FROM_FIELDS = 32;

function countPathsWithLosers(fields: NodeFieldStates): number {
  const known = fields.size >= COUNTED_FROM_FIELDS ? pathsWithLosers.get(fields) : undefined;
  if (known !== undefined) return known;
  let count = 0;
  for (const states of fields.values()) if (states.hasLosers) count += 1;
  return count;
}

function shownField(path: FieldPath, states: readonly unknown[]): ShownField | null {
  const [shown, ...hidden] = writtenTypes(states);
  if (shown === undefined) return null;
  const { type, state, at } = shown;
  return { path, type, value: type.value(state), at, losers: losersOf(shown, hidden) };
}

interface Written {
  readonly type: AnyFieldType;
  readonly state: unknown;
  readonly at: Stamp;
}

/**
 * The type with the newest write comes first. For equal stamps (a forked log), the smaller number
 * does.
 */
function writtenTypes(states: readonly unknown[]): readonly Written[] {
  let written: readonly Written[] = [];
  for (const type of FIELD_TYPES) {
    const state = states[type.number];
    const at = state === undefined ? null : type.newest(state);
    // Usually there is one. An array that grows would reserve 17 slots.
    if (at !== null) written = [...written, { type, state, at }];
  }
  return written.length > 1 ? written.toSorted(newestFirst) : written;
}

function losersOf(shown: Written, hidden: readonly Written[]): readonly FieldLoser[] {
  const losers = wasCounted(shown, hidden)
    ? (shown.state as RegisterState).entries.slice(1)
    : shown.type.losers(shown.state);
  const own = losers.map((loser) => ({ ...loser, type: shown.type }));
  if (hidden.length === 0 && own.length < 2) return own;
  return [...own, ...hidden.flatMap(hiddenValues)].sort(newestFirst);
}

/**
 * Checks whether a register's number was changed by an increment, which leaves a counter of 0 at
 * the same path. Two users who increment 10 concurrently both write 11, and one increment is lost.
 * So the other write is listed as a loser although its value is equal.
 */
function wasCounted({ type, state }: Written, hidden: readonly Written[]): boolean {
  if (type.number !== register.number || typeof type.value(state) !== 'number') return false;
  return hidden.some((other) => other.type.number === counter.number);
}

/** The hidden values of a type that isn't shown. Leaves out blank ones, which nobody would miss. */
function hiddenValues({ type, state, at }: Written): readonly FieldLoser[] {
  if (type.isEmpty(state)) return [];
  return [{ value: type.value(state), at }, ...type.losers(state)]
    .filter((loser) => loser.value !== undefined)
    .map((loser) => ({ ...loser, type }));
}

function newestFirst(a: { readonly at: Stamp }, b: { readonly at: Stamp }): number {
  return compareStrings(b.at, a.at);
}

/** Index encoding: a list of `[path key, type number, state]`, in order. */
export function encodeFields(fields: NodeFieldStates): Canonical {
  const items: Canonical[] = [];
  for (const key of [...fields.keys()].sort()) {
    for (const type of FIELD_TYPES) {
      const state = fields.get(key)?.of(type);
      if (state !== undefined) items.push([key, type.number, type.encodeState(state)]);
    }
  }
  return items;
}

/** Throws `invalid`. */
export function decodeFields(value: Canonical): NodeFieldStates {
  const fields = new Map<PathKey, FieldStateByType>();
  for (const item of asArray(value, 'fields')) {
    const [rawKey, number, state] = asArray(item, 'field', 3);
    const type = fieldTypeByNumber(asUint(number, 'type of field'));
    if (type === undefined) throw new WnError('invalid', 'a field of an unknown type');
    const key = asText(rawKey, 'path of a field');
    const states = fields.get(key) ?? new FieldStateByType(pathOfKey(key), []);
    fields.set(key, states.with(type, type.decodeState(state ?? null)));
  }
  return fields;
}
