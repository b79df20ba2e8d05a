/**
 * Finds conflicts between a file's merged text and its whole contents. For example, one person
 * saves a file as text while another replaces it in another encoding. The file shows one content;
 * the others are losers. The text is listed as a string. Contents that the strong log owns have no
 * such conflicts.
 */
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op, BODY_FIELD_PATH } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { fieldState, shownFieldAt, type FieldLoser, type ShownField } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';
import {
  newestEditStamp,
  newestHiddenEditStamp,
  newestUnseenEditStamp,
} from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { resolveFieldOps } from '../fields/fieldOps.js';
import { textWithWaiting } from './hiddenWaiting.js';

/** Whether a worknode is a file that the strong log hasn't touched, so that its text can merge. */
export function isFileWithoutStrongState({ view }: Replica, node: NodeId): boolean {
  return view.typeOf(node) === 'file' && view.record(node).strong === null;
}

/** The content that a file shows, and those that lost against it, newest first. */
export function contentConflictSides(replica: Replica, node: NodeId, body: ShownField): ShownField {
  const { view, history } = replica;
  const record = view.record(node);
  const written = fieldState(record.fields, BODY_FIELD_PATH, register).entries;
  const losers = written.flatMap(({ value, at }): FieldLoser[] =>
    value === undefined ? [] : [{ value, at, type: register }],
  );
  if (view.content(node).kind === 'text') {
    const { document } = record;
    const [loser] = losers;
    const typedAt =
      document === null || loser === undefined
        ? null
        : newestUnseenEditStamp(history, document, loser.at);
    const madeText = written.find(({ value }) => value === undefined);
    const newestAt = document && newestEditStamp(history, document);
    const at = typedAt ?? madeText?.at ?? newestAt ?? body.at;
    return { ...body, value: view.text(node), at, losers };
  }
  const typedAt = newestHiddenEditStamp(history, record);
  const whole = body.losers.filter(({ value }) => value !== undefined);
  const waiting = textWithWaiting(replica, node);
  if (waiting !== null) return { ...body, losers: [waiting, ...whole] };
  if (typedAt === null) return { ...body, losers: whole };
  return { ...body, losers: [{ value: view.text(node), at: typedAt, type: register }, ...whole] };
}

export function hasContentConflict(replica: Replica, node: NodeId): boolean {
  const body = shownFieldAt(replica.view.record(node).fields, BODY_FIELD_PATH);
  if (body === undefined || !isFileWithoutStrongState(replica, node)) return false;
  return contentConflictSides(replica, node, body).losers.length > 0;
}

/** Operations that make a file show `value` and settle its conflicts. */
export function resolveContentOps(
  replica: Replica,
  node: NodeId,
  value: Value | undefined,
): readonly Op[] {
  const isText = typeof value === 'string';
  return [
    ...resolveFieldOps(replica, node, BODY_FIELD_PATH, register, isText ? undefined : value),
    ...resolveFieldOps(replica, node, [ATTRIBUTE.format], register, isText ? 'text' : 'whole'),
  ];
}
