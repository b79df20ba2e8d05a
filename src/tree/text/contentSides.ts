/**
 * Finds conflicts between a file's merged text and its whole contents. For example, one person
 * saves a file as text while another replaces it in another encoding. The file shows one content;
 * the others are losers. The text is listed as a string. Contents that the strong log owns have no
 * such conflicts.
 */
import { compareStrings } from '../../core/collections.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import { stampLog } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op, BODY_FIELD_PATH } from '../../core/model/op.js';
import { register, type RegisterEntry } from '../../crdt/register.js';
import { fieldState, shownFieldAt, type FieldLoser, type ShownField } from '../../crdt/registry.js';
import { isWaitingChange } from '../../crdt/text/clashes.js';
import { sameValue, type Value } from '../../crdt/value.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import {
  newestEditStamp,
  newestHiddenEditStamp,
  newestUnseenEditStamp,
} from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { makeFieldOp, resolveFieldOps } from '../fields/fieldOps.js';
import { textWithWaiting } from './hiddenWaiting.js';
import { stampOfTextOp } from './wholeTextWrites.js';

type State = Pick<Replica, 'view' | 'fold' | 'history' | 'strong'>;

/** Whether a worknode is a file that the strong log hasn't touched, so that its text can merge. */
export function isFileWithoutStrongState({ view }: Replica, node: NodeId): boolean {
  return view.typeOf(node) === 'file' && view.record(node).strong === null;
}

/** The content that a file shows, and those that lost against it, newest first. */
export function contentConflictSides(replica: State, node: NodeId, body: ShownField): ShownField {
  const { view, history } = replica;
  const record = view.record(node);
  const written = fieldState(record.fields, BODY_FIELD_PATH, register).entries;
  const losers = withoutRepeats(written).flatMap(({ value, at }): FieldLoser[] =>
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
  const whole = withoutRepeats(body.losers).filter(({ value }) => value !== undefined);
  const waiting = textWithWaiting(replica, node);
  const typed = waiting ?? (typedAt && { value: view.text(node), at: typedAt, type: register });
  if (!typed) return { ...body, losers: whole };
  return { ...body, losers: [typed, ...versionsLostInText(replica, node), ...whole] };
}

/** A hidden text may have conflicts of its own, which nothing lists. So their losers' texts count as versions. */
function versionsLostInText(replica: State, node: NodeId): readonly FieldLoser[] {
  const { view, fold } = replica;
  const lost = fold.documents
    .clashes(node)
    .filter((clash) => !isWaitingChange(clash))
    .map((clash) => ({ clash, at: stampOfTextOp(replica, clash.lostBy) }))
    .sort((a, b) => compareStrings(b.at, a.at));
  const versions: (FieldLoser & { readonly value: string })[] = [];
  for (const { clash, at } of lost) {
    const isListed = versions.some(
      (newer) =>
        newer.at === at ||
        (stampLog(newer.at) === stampLog(at) && newer.value.includes(clash.lost)),
    );
    if (isListed) continue;
    const value = fold.documents.textAt(node, view.record(node).document, [clash.lostBy]);
    versions.push({ value, at, type: register });
  }
  return versions;
}

export function hasContentConflict(replica: Replica, node: NodeId): boolean {
  const body = shownFieldAt(replica.view.record(node).fields, BODY_FIELD_PATH);
  if (body === undefined || !isFileWithoutStrongState(replica, node)) return false;
  return contentConflictSides(replica, node, body).losers.length > 0;
}

/** The versions in conflict that exist only in the text behind a whole content, newest first. */
export function hiddenTextVersions(replica: State, node: NodeId): readonly string[] {
  const body = shownFieldAt(replica.view.record(node).fields, BODY_FIELD_PATH);
  const { losers = [] } = body === undefined ? {} : contentConflictSides(replica, node, body);
  return losers.flatMap(({ value }) => (typeof value === 'string' ? [value] : []));
}

/** The bytes of a whole version. Null if they are too large for a text, or haven't arrived. */
export function bytesOfWhole({ view }: Replica, value: Value | undefined): Uint8Array | null {
  if (value instanceof Uint8Array) return value;
  const ref = value === undefined ? null : decodeBlobRef(value);
  return ref === null || ref.size > TEXT_BYTES_MAX ? null : view.blob(ref);
}

/**
 * Writes a whole content, or none for a text. The versions that `stays` accepts stay in conflict with
 * it, and so do those in `more`.
 */
export function bodyWriteOps(
  replica: Replica,
  node: NodeId,
  value: Value | undefined,
  stays: (version: RegisterEntry) => boolean,
  more: readonly Value[] = [],
): readonly Op[] {
  const { entries } = fieldState(replica.view.record(node).fields, BODY_FIELD_PATH, register);
  const replaces = entries.filter((entry) => !stays(entry)).map(({ at }) => at);
  // A write also replaces the earlier ones of the logs that it names, so those are written again.
  const covered = entries.filter(
    (entry) =>
      stays(entry) && replaces.some((at) => at > entry.at && stampLog(at) === stampLog(entry.at)),
  );
  const carried = [...more, ...withoutRepeats(covered).map((entry) => entry.value)];
  return [
    ...carried.toReversed().map((rival) => ({ replaces: [], value: rival })),
    { replaces, value },
  ].map((arg) => makeFieldOp(replica, node, BODY_FIELD_PATH, register, arg));
}

/** Several devices may have written one version again. */
function withoutRepeats<T extends { readonly value: Value | undefined }>(
  versions: readonly T[],
): readonly T[] {
  return versions.filter(
    ({ value }, at) => versions.findIndex((other) => sameValue(other.value, value)) === at,
  );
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
