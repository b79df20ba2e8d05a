/** Finds ordinary writes that the group overruled without having seen them. They are conflicts. */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath } from '../../core/model/op.js';
import { counter } from '../../crdt/counter.js';
import { register } from '../../crdt/register.js';
import {
  fieldState,
  fieldTypeByNumber,
  pathKey,
  shownFieldAt,
  type AnyFieldType,
  type FieldLoser,
  type ShownField,
} from '../../crdt/registry.js';
import { set } from '../../crdt/set.js';
import {
  liveOpsExceptText,
  liveOpsOnNode,
  newestLiveTextOps,
  type NodeOp,
  type OpLocation,
  type StrongField,
} from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';

/**
 * Fields with overruled writes, and the values that those would have given. `hiddenTexts` are further
 * losers of a body that the group has decided.
 */
export function* fieldsWithIgnoredWrites(
  replica: Replica,
  node: NodeId,
  hiddenTexts: readonly FieldLoser[] = [],
): Iterable<ShownField> {
  const { strong, fields, document } = replica.view.record(node);
  for (const field of strong?.fields.values() ?? []) {
    const writes = field.ignored ? overruledWrites(replica, node, field) : [];
    const losers = [
      ...writes.flatMap(registerLoser),
      ...[counter, set].flatMap((type) => mergedLoser(replica, node, field.path, type, writes)),
    ];
    const typed = writes.findLast(({ op }) => op.op === 'text');
    if (typed !== undefined) {
      const value = replica.fold.documents.text(node, document);
      losers.push({ value, at: typed.at, type: register });
    }
    const shown = shownFieldAt(fields, field.path);
    if (field.path[0] === ATTRIBUTE.body && shown?.at === field.at) losers.push(...hiddenTexts);
    if (losers.length === 0) continue;
    const type = shown?.type ?? fieldTypeByNumber(field.type) ?? register;
    yield { path: field.path, type, value: shown?.value, at: field.at, losers };
  }
}

/** The ordinary writes to a field, oldest first, whether they count or not. */
export function ordinaryWritesTo(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
): readonly NodeOp[] {
  const ops = (path[0] === ATTRIBUTE.body ? liveOpsOnNode : liveOpsExceptText)(replica, node);
  return writesAmong(ops, path);
}

/** Includes each log's newest ordinary write to a field, in no order. Reads no text op. */
export function newestWritesTo(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
): readonly OpLocation[] {
  const typed = path[0] === ATTRIBUTE.body ? newestLiveTextOps(replica, node) : [];
  return [...writesAmong(liveOpsExceptText(replica, node), path), ...typed];
}

function writesAmong(ops: Iterable<NodeOp>, path: FieldPath): readonly NodeOp[] {
  const name = pathKey(path);
  return [...ops].filter(({ op }) =>
    op.op === 'field' ? pathKey(op.path) === name : op.op === 'text',
  );
}

/**
 * Writes that came after the strong write, or that its author hadn't seen. Leaves out those that
 * somebody has knowingly replaced since the field was released.
 */
export function overruledWrites(
  replica: Replica,
  node: NodeId,
  field: StrongField,
): readonly NodeOp[] {
  const { lost, later } = writesAround(replica, node, field);
  // The newest decision of each log has all the earlier ones in its past.
  const decisions = new Map(later.filter(decidesValue).map(({ ref }) => [ref.log, ref]));
  return lost.filter(
    (write) =>
      ![...decisions.values()].some((decision) => replica.history.inPast(write.ref, decision)),
  );
}

/** The ordinary writes that the group has overruled, and those that count since its release. Oldest first. */
export function writesAround(
  replica: Replica,
  node: NodeId,
  field: StrongField,
): Readonly<Record<'lost' | 'later', readonly NodeOp[]>> {
  const { index, fold } = replica;
  const counts = ({ ref }: NodeOp): boolean =>
    field.released !== null && index.strongIndexSeenAt(ref) >= field.released;
  const writes = ordinaryWritesTo(replica, node, field.path);
  const isLost = (write: NodeOp): boolean =>
    !counts(write) && (write.at > field.at || fold.unseen.missed(node, field, write.ref));
  return { lost: writes.filter(isLost), later: writes.filter(counts) };
}

/**
 * True for a write of a whole value. A step of a counter or an addition to a set builds on the
 * value that shows, and decides nothing. For those types, `wn conflicts --resolve` adds an op that
 * changes nothing (`selectFieldTypeOp`).
 */
function decidesValue({ op, ref }: NodeOp): boolean {
  if (op.op !== 'field') return false;
  if (op.type === counter.number) return op.arg === 0;
  if (op.type !== set.number) return true;
  const arg = orNull(() => set.decode(op.arg, ref.log));
  return arg !== null && arg.adds.length + arg.removes.length === 0;
}

function registerLoser({ op, at, ref }: NodeOp): readonly FieldLoser[] {
  if (op.op !== 'field' || op.type !== register.number) return [];
  const arg = orNull(() => register.decode(op.arg, ref.log));
  return arg === null ? [] : [{ value: arg.value, at, type: register }];
}

/** The value that a counter or a set would have if its overruled changes counted. */
function mergedLoser(
  { view }: Replica,
  node: NodeId,
  path: FieldPath,
  type: AnyFieldType,
  writes: readonly NodeOp[],
): readonly FieldLoser[] {
  let state = fieldState(view.record(node).fields, path, type);
  let newest: string | null = null;
  for (const write of writes) {
    const { op, at, ref } = write;
    if (op.op !== 'field' || op.type !== type.number || decidesValue(write)) continue;
    state = orNull(() => type.apply(state, type.decode(op.arg, ref.log), at)) ?? state;
    newest = at;
  }
  return newest === null ? [] : [{ value: type.value(state), at: newest, type }];
}
