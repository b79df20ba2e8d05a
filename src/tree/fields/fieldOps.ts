/**
 * Turns changed fields into operations. A write replaces the values that its writer saw. A value
 * that arrived unseen stays beside it as a conflict.
 */
import type { Canonical } from '../../core/encoding/canonical.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath, type Op } from '../../core/model/op.js';
import { counter, counterIncrementArg } from '../../crdt/counter.js';
import { register, registerWriteArg } from '../../crdt/register.js';
import { FIELD_TYPES, fieldState, pathKey, type AnyFieldType } from '../../crdt/registry.js';
import { add, remove, set, type SetArg, type SetState } from '../../crdt/set.js';
import type { FieldType } from '../../crdt/types.js';
import { sameValue, valueKey, type Value } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import {
  asShown,
  equalFieldsOrUnset,
  type CrdtName,
  type Field,
  type FieldOrUnset,
  type FieldEdits,
} from './field.js';
import { fieldWithDateResolved, registerWithWinnerFirst } from './latestDate.js';
import { numericValueOf } from './yaml.js';

/** Operations that apply `edits`, made by a writer who saw `seen`. */
export function fieldOps(
  replica: Replica,
  node: NodeId,
  seen: ReadonlyMap<string, FieldOrUnset>,
  { set, unset }: FieldEdits,
): readonly Op[] {
  return [
    ...[...set].flatMap(([name, field]) => setOps(replica, node, [name], field, seen.get(name))),
    ...[...unset].flatMap((name) => unsetOps(replica, node, [name], seen.get(name))),
  ];
}

/**
 * Like `fieldOps`, for a strong commit, which writes each field as the file has it. If a counter or a
 * set has changed since `seen`, the writer's step would give a value that nobody has typed.
 */
export function wholeFieldOps(
  replica: Replica,
  node: NodeId,
  seen: ReadonlyMap<string, FieldOrUnset>,
  { set, unset }: FieldEdits,
): readonly Op[] {
  const isOvertaken = (name: string): boolean => {
    const now = fieldWithDateResolved(replica, node, name);
    return !equalFieldsOrUnset(seen.get(name), now && asShown(now));
  };
  const overtaken = new Map([...set].filter(([name]) => isOvertaken(name)));
  const others = new Map([...set].filter(([name]) => !overtaken.has(name)));
  return [
    ...fieldOps(replica, node, seen, { set: others, unset }),
    ...[...overtaken].flatMap(([name, { crdt, value }]) => {
      const type = FIELD_TYPES.find((each) => each.name === crdt)!;
      return resolveFieldOps(replica, node, [name], type, value);
    }),
  ];
}

/** The fields that `fieldOps` writes. Unlike the ops, this needs no log, which a new copy lacks. */
export function changedFields(
  seen: ReadonlyMap<string, FieldOrUnset>,
  { set, unset }: FieldEdits,
): readonly FieldPath[] {
  const keysOf = (items: readonly Value[]): string =>
    [...new Set(items.map(valueKey))].sort().join();
  const isSame = (field: Field, had: FieldOrUnset = 'unset'): boolean => {
    if (had === 'unset' || field.crdt === 'register') return false;
    if (field.crdt === 'counter') return had.crdt === 'counter' && had.value === field.value;
    return had.crdt === 'set' && keysOf(had.value) === keysOf(field.value);
  };
  const isNoValue = (name: string, { crdt, value }: Field): boolean =>
    crdt === 'set' && value.length === 0 && !seen.has(name);
  return [
    ...[...set].flatMap(([name, field]) =>
      isSame(field, seen.get(name)) || isNoValue(name, field) ? [] : name,
    ),
    ...[...unset].filter((name) => (seen.get(name) ?? 'unset') !== 'unset'),
  ].map((name) => [name]);
}

/** What `fieldOps` gives for a worknode that the same commit creates. Needs no replica. */
export function firstFieldOps(node: NodeId, fields: FieldEdits['set'], log: LogId): readonly Op[] {
  return [...fields].flatMap(([name, { crdt, value }]) => {
    const op = <State, Arg>(type: FieldType<State, Arg>, arg: Arg): readonly Op[] => [
      { op: 'field', node, path: [name], type: type.number, arg: type.encode(arg, log) },
    ];
    if (crdt === 'register') return op(register, { replaces: [], value });
    if (crdt === 'counter') return op(counter, counterIncrementArg(value));
    return value.length === 0 ? [] : op(set, add(value));
  });
}

function setOps(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  { crdt, value }: Field,
  seen: FieldOrUnset | undefined,
): readonly Op[] {
  const had = seen === 'unset' ? undefined : seen;
  // An empty list adds nothing. Without an op the field would be unset, and lose its line.
  if (crdt === 'set' && value.length === 0 && seen !== undefined && had?.crdt !== 'set') {
    const removal = had && fieldChangeOps(replica, node, path, had.crdt, had.value, undefined);
    return [...(removal ?? []), selectFieldTypeOp(replica, node, path, set)];
  }
  if (had === undefined || had.crdt === crdt) {
    const isCounted = crdt === 'counter' && had?.value === value;
    return isCounted ? [] : fieldChangeOps(replica, node, path, crdt, had?.value, value);
  }
  // If two devices each made a counter of a plain number, the sum would include the number twice.
  // So it stays plain, and a step of 0 records that it was counted (`registry.ts`).
  if (crdt === 'counter' && isPlainNumber(had)) {
    return [
      ...fieldChangeOps(replica, node, path, crdt, 0, 0),
      ...fieldChangeOps(replica, node, path, 'register', had.value, value),
    ];
  }
  // Removes the value that the writer saw; else it would conflict with this write.
  return [
    ...fieldChangeOps(replica, node, path, had.crdt, had.value, undefined),
    ...fieldChangeOps(replica, node, path, crdt, undefined, value),
  ];
}

/** Whether a field is a register with a number other than 0. A counter can safely replace a 0. */
function isPlainNumber({ crdt, value }: Field): boolean {
  return crdt === 'register' && (numericValueOf(value) ?? 0) !== 0;
}

/** Unsets a field and empties the state of its type, so that no hidden value remains. */
function unsetOps(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  seen: FieldOrUnset | undefined,
): readonly Op[] {
  if (seen === undefined || seen === 'unset') return [];
  const emptied = fieldChangeOps(replica, node, path, seen.crdt, seen.value, undefined);
  if (seen.crdt === 'register') return emptied;
  return [...emptied, registerWriteOp(replica, node, path, undefined, undefined)];
}

/**
 * Operations under one field type that change a value from `from`, as the writer saw it, to `to`.
 * Undefined stands for no value.
 */
export function fieldChangeOps(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  crdt: CrdtName,
  from: Value | undefined,
  to: Value | undefined,
): readonly Op[] {
  switch (crdt) {
    case 'register':
      return [registerWriteOp(replica, node, path, to, from)];
    case 'counter': {
      const step = counterIncrementArg(Number(to ?? 0) - Number(from ?? 0));
      return [makeFieldOp(replica, node, path, counter, step)];
    }
    case 'set': {
      const [had, has] = [from ?? [], to ?? []] as [readonly Value[], readonly Value[]];
      const state = fieldState(replica.view.record(node).fields, path, set);
      const arg = setChangeArg(state, had, has);
      if (arg.adds.length + arg.removes.length === 0) return [];
      set.check(state, arg);
      return [makeFieldOp(replica, node, path, set, arg)];
    }
  }
}

export function setChangeArg(
  state: SetState,
  had: readonly Value[],
  has: readonly Value[],
): SetArg {
  const [hadKeys, hasKeys] = [new Set(had.map(valueKey)), new Set(has.map(valueKey))];
  const gone = had.filter((value) => !hasKeys.has(valueKey(value)));
  return {
    adds: has.filter((value) => !hadKeys.has(valueKey(value))),
    removes: remove(state, gone).removes,
  };
}

/**
 * A write that replaces the value shown as `seen`, if there was one. `value` undefined unsets the
 * field.
 */
export function registerWriteOp(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  value: Value | undefined,
  seen: Value | undefined,
): Op {
  const state = registerWithWinnerFirst(replica, node, path);
  const [winner] = state.entries;
  const sawAll = winner === undefined || sameValue(winner.value, seen);
  const replaced = sawAll
    ? state.entries
    : state.entries.filter((entry) => sameValue(entry.value, seen));
  const arg = { replaces: replaced.map((entry) => entry.at), value };
  // A file's content has its own size limits, which `record.ts` checks.
  if (path[0] !== ATTRIBUTE.body) register.check(state, arg);
  return makeFieldOp(replica, node, path, register, arg);
}

/** Makes a write of `fieldOps` leave the values in conflict with the one that its writer saw. */
export function replacingOnlySeen(
  replica: Replica,
  op: Op,
  seen: ReadonlyMap<string, FieldOrUnset>,
): Op {
  if (op.op !== 'field' || op.type !== register.number) return op;
  const had = seen.get(String(op.path[0])) ?? 'unset';
  const { entries } = fieldState(replica.view.record(op.node).fields, op.path, register);
  const replaces = entries
    .filter(({ value }) => sameValue(value, had === 'unset' ? undefined : had.value))
    .map(({ at }) => at);
  const { value } = register.decode(op.arg, replica.author.writingLog());
  return makeFieldOp(replica, op.node, op.path, register, { replaces, value });
}

/**
 * Operations after which a field shows one value without conflicts, whatever was written there
 * under any type. `value` undefined unsets the field.
 */
export function resolveFieldOps(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  type: AnyFieldType,
  value: Value | undefined,
): readonly Op[] {
  const { fields, strong } = replica.view.record(node);
  const others = FIELD_TYPES.filter(
    (other) => other !== type && !other.isEmpty(fieldState(fields, path, other)),
  );
  // A step or an addition alone would leave overruled writes listed (`overruled.ts`).
  const needsDecision =
    type.number !== register.number && strong?.fields.get(pathKey(path))?.ignored === true;
  return [
    ...others.flatMap((other) => writeOps(replica, node, path, other, undefined)),
    ...writeOps(replica, node, path, type, value),
    ...(needsDecision ? [selectFieldTypeOp(replica, node, path, type)] : []),
  ];
}

function writeOps(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  type: AnyFieldType,
  value: Value | undefined,
): readonly Op[] {
  const shown = valueUnder(replica, node, path, type);
  const changed = fieldChangeOps(replica, node, path, type.name as CrdtName, shown, value);
  return changed.length > 0 ? changed : [selectFieldTypeOp(replica, node, path, type)];
}

/**
 * An op that makes a field show its value of this type, and changes no value. It works because a
 * field shows the type of its newest write.
 */
export function selectFieldTypeOp(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  type: AnyFieldType,
): Op {
  if (type.number === set.number) return makeFieldOp(replica, node, path, set, add([]));
  if (type.number === counter.number)
    return makeFieldOp(replica, node, path, counter, counterIncrementArg(0));
  return registerOverwriteOp(replica, node, path, valueUnder(replica, node, path, type));
}

function valueUnder(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  type: AnyFieldType,
): Value | undefined {
  if (type.number === register.number)
    return registerWithWinnerFirst(replica, node, path).entries[0]?.value;
  return type.value(fieldState(replica.view.record(node).fields, path, type));
}

/** A write that replaces all others. `value` undefined unsets the field. */
export function registerOverwriteOp(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  value: Value | undefined,
): Op {
  const arg = registerWriteArg(fieldState(replica.view.record(node).fields, path, register), value);
  return makeFieldOp(replica, node, path, register, arg);
}

export function makeFieldOp<State, Arg>(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  type: FieldType<State, Arg>,
  arg: Arg,
): Op {
  const encoded: Canonical = type.encode(arg, replica.author.writingLog());
  return { op: 'field', node, path, type: type.number, arg: encoded };
}
