/**
 * A void decision has a file's whole text. Sent again as it is, it would take back all that was decided
 * since. So only its change is made again, by the merge of a lost race.
 */
import type { Request } from '../../consensus/strong/types.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { encodeText } from '../../core/text/textForm.js';
import { asValue, sameValue, type Value } from '../../crdt/value.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import { frontierAtTime } from '../../repo/history/api.js';
import { stateAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import { pathKey } from '../../crdt/registry.js';
import type { PastChange } from '../../tree/conflicts/decideDisputes.js';
import { mergeAsCommit } from '../../tree/race/textPlaces.js';
import { currentBase, renderDocumentAtPath } from '../../tree/text/renderFile.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';

type SetWrite = Extract<StrongWrite, { action: 'set' }>;

export interface VoidRequest {
  readonly request: Request;
  /** The first entry of the strong log that was lost with it. */
  readonly firstLost: number;
}

export function isContentWrite(write: SetWrite): boolean {
  return write.path[0] === ATTRIBUTE.body;
}

/**
 * The value to send for a void write of a file's content, which is now `node`. If the file has changed
 * at the same place since, returns the change for the user to decide instead. `earlier` are the older void
 * decisions, oldest first.
 */
export function mergeVoidContent(
  work: WorkCopy,
  decision: VoidRequest,
  earlier: readonly VoidRequest[],
  write: SetWrite,
  node: NodeId,
): { readonly value: SetWrite['value'] } | PastChange {
  const [{ replica }, schema] = [work, work.schemaInForce()];
  const { view } = replica;
  const path = view.pathOf(node) ?? '';
  const base = contentBefore(replica, decision, earlier, write.node);
  const content = view.content(node);
  const now = content.kind === 'text' ? content.text : view.attribute(node, ATTRIBUTE.body);
  const later = write.value === undefined ? undefined : asValue(write.value);
  if (typeof base === 'string' && typeof now === 'string' && typeof later === 'string') {
    const { text, clashes } = mergeAsCommit(path, schema, { base, earlier: now, later });
    if (clashes.length === 0) return { value: text };
  }
  const bytesOf = (value: Value | undefined): Uint8Array | null => {
    if (value instanceof Uint8Array) return value;
    const blob = value === undefined ? null : decodeBlobRef(value);
    if (blob !== null) return blob.size > TEXT_BYTES_MAX ? null : view.blob(blob);
    if (typeof value !== 'string') return null;
    const { fields, form } = currentBase(replica, node);
    return encodeText(renderDocumentAtPath(value, path, fields).text, form);
  };
  const to = sameValue(base, now) || content.kind === 'link' ? null : bytesOf(later);
  return to === null ? { value: write.value } : { node, from: bytesOf(base), to };
}

/** The content that a void decision has replaced. */
function contentBefore(
  replica: Replica,
  { request, firstLost }: VoidRequest,
  earlier: readonly VoidRequest[],
  node: NodeId,
): Value | undefined {
  const lost = earlier
    .filter((each) => each.firstLost === firstLost)
    .flatMap((each) => each.request.actions)
    .findLast(
      (action) => action.action === 'set' && isContentWrite(action) && action.node === node,
    );
  if (lost?.action === 'set') return lost.value === undefined ? undefined : asValue(lost.value);
  const decided = replica.strong.history.nodeAt(node, firstLost - 1);
  const field = decided?.fields.get(pathKey(BODY_FIELD_PATH));
  if (field?.released === null) return field.value === undefined ? undefined : asValue(field.value);
  const frontier = frontierAtTime(replica.history, request.hlc);
  const { view } = stateAtFrontier(replica, frontier, firstLost - 1);
  if (view.record(node).created === null) return undefined;
  const content = view.content(node);
  return content.kind === 'text' ? content.text : view.attribute(node, ATTRIBUTE.body);
}
