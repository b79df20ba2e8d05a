/**
 * Applies the check for secrets to a change that doesn't come from a scan. It reads the draft's ops, so
 * it holds for each command, the board, MCP and the library, without their doing anything.
 */
import { utf8 } from '../../core/bytes.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type NodeType, type Op } from '../../core/model/op.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { plannedFile, type ContentOp } from './plannedFile.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { joinPath } from '../paths/names.js';
import { hasSecretName, type LikelySecret } from '../scan/fileSecrets.js';
import { committedVersions, type ChangeSecret, type SecretCheck } from '../scan/secretCheck.js';

interface Place {
  readonly parent: NodeId;
  readonly name: string;
}

/** Calls `fill`. Throws `secret` if that adds one, unless it has set the draft's `takesSecrets`. */
export function fillWithoutSecrets<Sink extends OpSink>(
  replica: Replica,
  check: SecretCheck,
  draft: Sink,
  fill: (draft: Sink) => void,
): void {
  const created = new Map<NodeId, Place & { readonly type: NodeType }>();
  draft.onCreate = (node, parent, name, type) => void created.set(node, { parent, name, type });
  fill(draft);
  if (draft.takesSecrets === true) return;

  const ops = [...draft.planned()];
  const moved = new Map(ops.flatMap((op) => (op.op === 'place' ? [[op.node, op] as const] : [])));
  const edits = new Map(Map.groupBy(ops.filter(addsContent), ({ node }) => node));
  const pathOf = (node: NodeId): string => {
    const place: Place | undefined = moved.get(node) ?? created.get(node);
    if (place !== undefined) return joinPath(pathOf(place.parent), place.name);
    return node === replica.root ? '' : lastKnownPath(replica.view, node);
  };
  const secretOf = (node: NodeId, path: string): LikelySecret | null => {
    const [own, isNew] = [edits.get(node), created.has(node)];
    const earlier = () =>
      committedVersions(replica, { node, path: lastKnownPath(replica.view, node) });
    if (own === undefined && !isNew) {
      const [same] = hasSecretName(path) ? earlier() : [];
      return same === undefined ? null : check.inContent({ ...same, path }, earlier);
    }
    const pieces = (): Iterable<Uint8Array> => piecesAfter(replica, node, own ?? [], isNew);
    return check.find({ path, pieces }, isNew ? undefined : earlier);
  };

  const secrets: ChangeSecret[] = [];
  for (const node of new Set([...created.keys(), ...moved.keys(), ...edits.keys()])) {
    if ((created.get(node)?.type ?? replica.view.typeOf(node)) !== 'file') continue;
    const path = pathOf(node);
    const secret = secretOf(node, path);
    const isEdit = !created.has(node) && !moved.has(node);
    if (secret !== null) secrets.push({ path, looksLike: secret.kind, isEdit });
  }
  if (secrets.length > 0) throw check.refusal(secrets);
}

function addsContent(op: Op): op is ContentOp {
  if (op.op !== 'field') return op.op === 'text';
  return (
    typeof op.path[0] === 'string' ||
    op.path[0] === ATTRIBUTE.body ||
    op.path[0] === ATTRIBUTE.format
  );
}

/** The whole new content, because an edit of a few characters can complete a token. Then the new values. */
function* piecesAfter(
  replica: Replica,
  node: NodeId,
  ops: readonly ContentOp[],
  isNew: boolean,
): Generator<Uint8Array> {
  const values = ops.flatMap((op) =>
    op.op === 'field' && typeof op.path[0] === 'string' ? [[op.path[0], op.arg]] : [],
  );
  if (values.length < ops.length) {
    const planned = plannedFile(replica, node, ops, isNew);
    const body = planned.kind === 'text' ? utf8(planned.text) : planned.body;
    const blob = decodeBlobRef(body);
    if (body instanceof Uint8Array) yield body;
    else if (blob !== null) yield* replica.view.blobPieces(blob);
  }
  yield utf8(`\n${textsIn(values).join('\n')}`);
}

function textsIn(value: Canonical): readonly string[] {
  if (typeof value === 'string') return [value];
  if (value instanceof Map) return textsIn([...(value as ReadonlyMap<string, Canonical>)]);
  return Array.isArray(value) ? (value as readonly Canonical[]).flatMap(textsIn) : [];
}
