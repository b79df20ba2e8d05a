/**
 * Undoes what some commits did to one field. It folds the field again without their writes, and
 * makes the ops that lead from the present state to that one. So the result doesn't depend on the
 * order of undos, and a second undo of the same commits changes nothing.
 */
import { orNull } from '../../core/errors.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath, type Op } from '../../core/model/op.js';
import { counter } from '../../crdt/counter.js';
import { register, type RegisterArg, type RegisterEntry } from '../../crdt/register.js';
import {
  applyFieldOp,
  emptyFields,
  fieldState,
  fieldTypeByNumber,
  FIELD_TYPES,
  shownFieldAt,
  type AnyFieldType,
  type NodeFieldStates,
} from '../../crdt/registry.js';
import { add, set, type SetArg } from '../../crdt/set.js';
import { sameValue, valueKey, type Value } from '../../crdt/value.js';
import { initialState, ordinaryWriteCounts, type NodeOp } from '../../repo/fold/api.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { fieldChangeOps, makeFieldOp, selectFieldTypeOp } from '../fields/fieldOps.js';
import { writeWithLatestDate, registerWithWinnerFirst } from '../fields/latestDate.js';
import type { UndoneCommits } from './undoneCommits.js';

export interface FieldInverse {
  readonly ops: readonly Op[];
  /** True if a part of the change can't be undone, because the field was written again since. */
  readonly missed: boolean;
}

interface UndoneField extends UndoneCommits {
  readonly replica: Replica;
  readonly node: NodeId;
  readonly path: FieldPath;
  /** All live ops on the field, oldest first. */
  readonly history: readonly NodeOp[];
  /** The value that the text's own front matter had. It showed before the field's first write. */
  readonly valueInText: () => Value | undefined;
}

interface Write {
  readonly ref: CommitRef;
  readonly at: Stamp;
  readonly type: AnyFieldType;
  readonly arg: unknown;
  /** True if the write counts as never made. */
  readonly isUndone: boolean;
}

export function inverseField(field: UndoneField): FieldInverse {
  const { replica, node, path, isCancelled } = field;
  const writes = countingWrites(field);
  const undone = writes.filter(({ isUndone }) => isUndone);
  if (undone.length === 0) return { ops: [], missed: true };
  const wanted = foldWithoutUndone(field, writes);
  const wantedType = shownFieldAt(wanted, path)?.type ?? register;
  const isUndoneStamp = stampTest(undone);
  const shown = shownFieldAt(replica.view.record(node).fields, path);
  const ops: Op[] = [];
  let [shownType, missed] = [shown?.type, false];
  for (const type of fieldTypesEndingWith(wantedType)) {
    const mustShow = type.number === wantedType.number && type.number !== shownType?.number;
    const more =
      type.number === register.number
        ? registerOps(field, wanted, undone, mustShow)
        : differenceOps(field, wanted, type, mustShow);
    if (more.length === 0) continue;
    // Somebody has given the field another type since. A value of the old type would be a conflict.
    if (shown !== undefined && !isUndoneStamp(shown.at) && type.number !== shown.type.number) {
      missed = true;
      continue;
    }
    ops.push(...more);
    shownType = type;
  }
  const [winner] = registerWithWinnerFirst(replica, node, path).entries;
  const isOverwritten = ({ type, ref }: Write): boolean =>
    type.number === register.number && !isCancelled(ref) && !isUndoneStamp(winner?.at ?? '');
  return { ops, missed: missed || undone.some(isOverwritten) };
}

/**
 * Field types with `last` at the end, since the type that is written last is the one that shows.
 */
export function fieldTypesEndingWith(last: { readonly number: number }): readonly AnyFieldType[] {
  const others = FIELD_TYPES.filter((type) => type.number !== last.number);
  return [...others, ...FIELD_TYPES.filter((type) => type.number === last.number)];
}

function stampTest(writes: readonly Write[]): (at: Stamp) => boolean {
  const stamps = new Set(writes.map(({ at }) => at));
  return (at) => stamps.has(at);
}

/** Leaves out the ops that the fold ignores: unreadable ones, and those that a strong write replaced. */
function countingWrites({ replica, node, history, isPassedOver }: UndoneField): readonly Write[] {
  const { strong } = replica.view.record(node);
  return history.flatMap(({ op, ref, at }) => {
    const type = op.op === 'field' ? fieldTypeByNumber(op.type) : undefined;
    if (op.op !== 'field' || type === undefined) return [];
    const seen = (): number => replica.index.strongIndexSeenAt(ref);
    if (strong !== null && !ordinaryWriteCounts(strong, op.path, seen)) return [];
    const arg = orNull(() => type.decode(op.arg, ref.log));
    return arg === null ? [] : [{ ref, at, type, arg, isUndone: isPassedOver(ref) }];
  });
}

function foldWithoutUndone(field: UndoneField, writes: readonly Write[]): NodeFieldStates {
  const { replica, node, path } = field;
  const { strong } = replica.view.record(node);
  const byStamp = new Map(writes.map((write) => [write.at, write]));
  let fields = strong === null ? emptyFields() : initialState(strong).fields;
  const apply = ({ type, ref, at }: Write, arg: unknown): void => {
    fields = applyFieldOp(fields, path, type.number, type.encode(arg, ref.log), ref.log, at)!;
  };
  let conversion: Write | undefined;
  for (const write of writes) {
    const isNewSet =
      write.type.number === set.number && shownFieldAt(fields, path)?.type.number !== set.number;
    if (write.isUndone) {
      if (isNewSet) conversion ??= write;
      continue;
    }
    // An undone write made a set of a plain list, and others went on with the set. It keeps the
    // elements of that list.
    if (isNewSet && conversion !== undefined) {
      const former = shownFieldAt(fields, path)?.value ?? field.valueInText();
      const keys = new Set([former ?? []].flat().map((value) => valueKey(value)));
      const { adds } = conversion.arg as SetArg;
      apply(conversion, add(adds.filter((value) => keys.has(valueKey(value)))));
    }
    apply(write, withoutUndoneStamps(field, fields, write, byStamp));
  }
  return fields;
}

/**
 * A write names the stamps that it replaces. If one of them is undone, the write must replace what
 * comes back in its place: the writes that its author had seen.
 */
function withoutUndoneStamps(
  { replica, path }: UndoneField,
  fields: NodeFieldStates,
  { type, arg, ref }: Write,
  byStamp: ReadonlyMap<Stamp, Write>,
): unknown {
  const wasSeen = (at: Stamp): boolean => {
    const other = byStamp.get(at)?.ref;
    if (other === undefined) return true;
    return other.log === ref.log ? other.seq < ref.seq : replica.history.inPast(other, ref);
  };
  const widen = (named: readonly Stamp[], present: Iterable<Stamp>): readonly Stamp[] => {
    if (!named.some((at) => byStamp.get(at)?.isUndone === true)) return named;
    return [...new Set([...named, ...[...present].filter(wasSeen)])];
  };
  if (type.number === register.number) {
    const { replaces, value } = arg as RegisterArg;
    const present = fieldState(fields, path, register).entries.map(({ at }) => at);
    return { replaces: widen(replaces, present), value };
  }
  if (type.number !== set.number) return arg;
  const { elements } = fieldState(fields, path, set);
  const { adds, removes } = arg as SetArg;
  const widened = removes.map(({ value, tags }) => ({
    value,
    tags: widen(tags, elements.get(valueKey(value))?.tags.values() ?? []),
  }));
  return { adds, removes: widened };
}

/** The step of a counter, or the additions and removals of a set. */
function differenceOps(
  { replica, node, path }: UndoneField,
  wanted: NodeFieldStates,
  type: AnyFieldType,
  mustShow: boolean,
): readonly Op[] {
  const { fields } = replica.view.record(node);
  const ops =
    type.number === counter.number
      ? counterSteps(
          fieldState(wanted, path, counter).sum - fieldState(fields, path, counter).sum,
        ).map((step) => makeFieldOp(replica, node, path, counter, step))
      : fieldChangeOps(
          replica,
          node,
          path,
          'set',
          set.value(fieldState(fields, path, set)),
          set.value(fieldState(wanted, path, set)),
        );
  return ops.length === 0 && mustShow ? [selectFieldTypeOp(replica, node, path, type)] : ops;
}

/** A sum of many steps may be too large for one. */
function counterSteps(sum: bigint): readonly number[] {
  const most = BigInt(Number.MAX_SAFE_INTEGER) * (sum < 0n ? -1n : 1n);
  const steps = Array.from({ length: Number(sum / most) }, () => Number(most));
  return sum % most === 0n ? steps : [...steps, Number(sum % most)];
}

/**
 * The write that brings the former value back. If an undone write had settled a conflict, more
 * writes bring back its other values. All replace the same writes, so the conflict is listed again.
 */
function registerOps(
  field: UndoneField,
  wanted: NodeFieldStates,
  undone: readonly Write[],
  mustShow: boolean,
): readonly Op[] {
  const { replica, node, path, isCancelled } = field;
  const { entries } = registerWithWinnerFirst(replica, node, path);
  const current = undone.find(({ at }) => at === entries[0]?.at);
  if (current === undefined && !mustShow) return [];
  const [winner, ...losers] = formerEntries(field, wanted);
  const value = shownFieldAt(wanted, path) === undefined ? field.valueInText() : winner?.value;
  const isBack = current !== undefined && isCancelled(current.ref);
  if (isBack && !mustShow && sameValue(entries[0]?.value, value)) return [];
  const isUndoneStamp = stampTest(undone);
  const present = entries.map(({ at }) => at);
  const replaces = present.filter((at) => isUndoneStamp(at) || at === winner?.at);
  const isListed = (loser: RegisterEntry): boolean =>
    typeof path[0] === 'string' || (path[0] === ATTRIBUTE.body && loser.value !== undefined);
  const reopened = losers.filter(
    (loser) => isListed(loser) && !present.includes(loser.at) && !sameValue(loser.value, value),
  );
  return [...reopened.toReversed(), { value }].map((entry) =>
    makeFieldOp(replica, node, path, register, { replaces, value: entry.value }),
  );
}

/** The shown write first. Of concurrent dates where the latest wins (`latestDate.ts`), only that one. */
function formerEntries(
  { replica, node, path }: UndoneField,
  wanted: NodeFieldStates,
): readonly RegisterEntry[] {
  const { entries } = fieldState(wanted, path, register);
  const latest = writeWithLatestDate(replica, node, path, entries);
  return latest === null ? entries : [latest];
}
