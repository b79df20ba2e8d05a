/**
 * Handles fields and contents that the strong log owns. Ordinary commits may not record edits of
 * them, since such edits have no effect. Also lists such edits by other devices. `strongDraft.ts`
 * makes strong commits.
 */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath, type Op, BODY_FIELD_PATH } from '../../core/model/op.js';
import {
  fieldTypeByNumber,
  shownFields,
  type FieldLoser,
  type ShownField,
} from '../../crdt/registry.js';
import { register } from '../../crdt/register.js';
import { strongIndexSeenAt } from '../../repo/fold/seen.js';
import {
  isOwned,
  isCreatedOrOwnedByStrongLog,
  type StrongField,
  type StrongNode,
} from '../../repo/fold/strong.js';
import { liveOpsOnNode, type NodeOp } from '../../repo/nodeOps.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../paths/lastPath.js';
import type { Schema } from './schema.js';

/** Why writes to these paths would have no effect; null if they would have one. */
export function whyWriteIgnored(
  strong: StrongNode | null,
  written: readonly FieldPath[],
): string | null {
  const owned = strong === null ? undefined : written.find((path) => isOwned(strong, path));
  if (owned === undefined) return null;
  const what = typeof owned[0] === 'string' ? owned.join('.') : 'its content';
  return `only strong commits can change ${what}`;
}

/** The first of these fields that `wn.yaml` reserves for strong commits; null if there is none. */
export function firstStrongOnlyField(
  schema: Schema,
  path: string,
  names: readonly (string | number | undefined)[],
): string | null {
  for (const name of names) {
    if (typeof name !== 'string') continue;
    if (schema.fieldOf(path, null, name)?.strong === true) return name;
  }
  return null;
}

/** Why a delete would have no effect; null if it would have one. */
export function whyDeleteIgnored(strong: StrongNode | null): string | null {
  if (strong === null || !isCreatedOrOwnedByStrongLog(strong)) return null;
  return 'only a strong commit can delete it';
}

/** Why an operation would have no effect in an ordinary commit; null if it would have one. */
export function whyOpIgnored({ view }: Replica, op: Op): string | null {
  if (op.op === 'delete') return whyDeleteIgnored(view.record(op.node).strong);
  if (op.op === 'field') return whyWriteIgnored(view.record(op.node).strong, [op.path]);
  return op.op === 'text' ? whyWriteIgnored(view.record(op.node).strong, [BODY_FIELD_PATH]) : null;
}

/** Refuses an operation that would have no effect. Throws `conflict`. */
export function refuseIgnoredOp(replica: Replica, op: Op, hint: string): void {
  const why = whyOpIgnored(replica, op);
  if (why === null || !('node' in op)) return;
  throw new WnError('conflict', `${lastKnownPath(replica.view, op.node)}: ${why}`, { hint });
}

/** Adds operations to a draft. Throws `conflict` if one would have no effect. */
export function addOpsUnlessOwned(
  draft: OpSink,
  replica: Replica,
  ops: readonly Op[],
  hint: string,
): void {
  for (const op of ops) {
    if (!draft.whole) refuseIgnoredOp(replica, op, hint);
    draft.add(op);
  }
}

/**
 * Fields that the strong log owns and others wrote to nonetheless, with the values that they wrote.
 */
export function* fieldsWithIgnoredWrites(replica: Replica, node: NodeId): Iterable<ShownField> {
  const { strong, fields, document } = replica.view.record(node);
  if (strong === null) return;
  for (const field of strong.fields.values()) {
    if (!field.ignored) continue;
    const shown = shownFields(fields).find(({ path }) => path.join() === field.path.join());
    const type = fieldTypeByNumber(field.type) ?? register;
    const writes = [...overruledWrites(replica, node, field)];
    const losers = writes.flatMap((write) => loserOf(write) ?? []);
    const typed = writes.findLast(({ op }) => op.op === 'text');
    if (typed !== undefined) {
      const value = replica.fold.documents.text(node, document);
      losers.push({ value, at: typed.at, type: register });
    }
    yield { path: field.path, type, value: shown?.value, at: field.at, losers };
  }
}

/** Writes that came after the strong write, or that the strong write's author hadn't seen. */
function* overruledWrites(replica: Replica, node: NodeId, field: StrongField): Iterable<NodeOp> {
  const { tables, history, fold } = replica;
  const isBody = field.path[0] === ATTRIBUTE.body;
  for (const write of liveOpsOnNode(replica, node)) {
    const { op, at, ref } = write;
    const isOnIt =
      op.op === 'field' ? op.path.join() === field.path.join() : op.op === 'text' && isBody;
    const isFree =
      field.released !== null && strongIndexSeenAt(tables, history, ref) >= field.released;
    if (isOnIt && !isFree && (at > field.at || fold.unseen.missed(field, ref))) yield write;
  }
}

/** Only a write to a register holds a whole value. For other types, `value` is undefined. */
function loserOf({ op, at, ref }: NodeOp): FieldLoser | null {
  const type = op.op === 'field' ? fieldTypeByNumber(op.type) : undefined;
  if (op.op !== 'field' || type === undefined) return null;
  const value = op.type === register.number ? register.decode(op.arg, ref.log).value : undefined;
  return { value, at, type };
}
