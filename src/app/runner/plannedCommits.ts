/** Makes a job's commit of files from the ops that an anchor has planned. The job writes each op itself. */
import { utf8 } from '../../core/bytes.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import { decodeGroup } from '../../core/model/commit.js';
import { nodeId, type DeviceId, type NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import type { Value } from '../../crdt/value.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import type { Draft } from '../../repo/draft.js';
import { fileHash } from '../../tree/text/renderFile.js';
import type { MoveEvidence } from '../deploy/provenMoves.js';
import type { PlannedCommit } from '../runnerHost/deployCalls.js';
import { wrongPlan } from './checkPlans.js';

const MODE_ATTRIBUTES: readonly unknown[] = [
  ATTRIBUTE.private,
  ATTRIBUTE.executable,
  ATTRIBUTE.format,
];

/**
 * Returns the worknodes that the draft creates, in order. Each content must be a file of the job's
 * build, which `ownBody` gives by its position, or be in a signed listing. Throws `invalid`.
 */
export function fillAsPlanned(
  draft: Draft,
  device: DeviceId,
  { groups }: PlannedCommit,
  evidence: MoveEvidence,
  ownBody: (position: number) => Value | undefined,
): readonly NodeId[] {
  const signed = new Set(
    evidence.moves.flatMap(({ state }) =>
      Array.from(evidence.listingOf(state.id)?.values() ?? [], ({ hash }) => hash),
    ),
  );
  const checked = (op: Extract<Op, { readonly op: 'field' }>): Canonical => {
    const [attribute, ...nested] = op.path;
    if (op.type !== register.number || nested.length > 0 || !Array.isArray(op.arg))
      throw wrongPlan();
    const [replaces = null, value = null] = op.arg as readonly Canonical[];
    if (MODE_ATTRIBUTES.includes(attribute) && [true, false, 'whole', null].includes(value as null))
      return op.arg as Canonical;
    const isSigned = signed.has(hashOfBody(value) ?? 'none');
    const body = typeof value === 'number' ? ownBody(value) : isSigned ? value : undefined;
    if (attribute !== ATTRIBUTE.body || body === undefined) throw wrongPlan();
    return [replaces, body];
  };
  /** The ids depend on the salts, and this draft has its own. */
  const created = new Map<NodeId, NodeId>();
  const own = (node: NodeId): NodeId => created.get(node) ?? node;
  for (const { salt, ops } of groups.map((bytes) => decodeGroup(bytes))) {
    for (const [at, op] of ops.entries()) {
      if (op.op === 'create') {
        const node = draft.create(own(op.parent), op.name, op.type);
        created.set(nodeId(device, salt, at, op.parent), node);
      } else if (op.op === 'delete') draft.add({ op: 'delete', node: op.node });
      else if (op.op === 'field') draft.add({ ...op, node: own(op.node), arg: checked(op) });
      else throw wrongPlan();
    }
  }
  return [...created.values()];
}

function hashOfBody(body: Canonical): string | undefined {
  if (typeof body === 'string') return fileHash(utf8(body));
  return body instanceof Uint8Array ? fileHash(body) : decodeBlobRef(body)?.hash;
}
