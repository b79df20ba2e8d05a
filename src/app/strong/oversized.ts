/** Names the file that makes a strong commit too large. The group takes all of a commit or nothing. */
import { STRONG_FIELDS_PER_NODE_MAX } from '../../consensus/limits.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { nodeId, type NodeId } from '../../core/model/ids.js';
import { pathKey } from '../../crdt/registry.js';
import type { Replica } from '../../repo/replica.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath } from '../../tree/paths/names.js';

/** Throws `too_large` for a file that would have more strong fields than the group keeps. */
export function checkStrongFieldCounts(replica: Replica, draft: StrongDraft): void {
  for (const [node, writes] of fieldWritesByNode(draft)) {
    const owned = draft.isMade(node) ? null : replica.view.record(node).strong?.fields;
    const added = writes.filter(({ path }) => owned?.has(pathKey(path)) !== true).length;
    const count = (owned?.size ?? 0) + added;
    if (added === 0 || count <= STRONG_FIELDS_PER_NODE_MAX) continue;
    throw new WnError(
      'too_large',
      `${pathOf(replica, draft, node)}: the group would keep ${count} fields of this file, over the limit of ${STRONG_FIELDS_PER_NODE_MAX}; nothing was sent`,
      { hint: 'split the file, or commit it without --strong' },
    );
  }
}

/** Adds the largest file to a `too_large` error, if that file makes up most of the commit. */
export function withLargestFile(replica: Replica, draft: StrongDraft, error: unknown): unknown {
  if (!(error instanceof WnError) || error.code !== 'too_large') return error;
  const sizes = [...fieldWritesByNode(draft)].map(([node, writes]) => ({
    node,
    bytes: encodeCanonical(writes.map(({ path, value }) => [path, value ?? null])).byteLength,
  }));
  const all = sizes.reduce((sum, { bytes }) => sum + bytes, 0);
  const largest = sizes.find(({ bytes }) => bytes > all / 2);
  if (largest === undefined) return error;
  const message = `${pathOf(replica, draft, largest.node)}: ${error.message}`;
  return new WnError(error.code, message, { hint: error.wording.hint, cause: error });
}

function fieldWritesByNode({ writes }: StrongDraft) {
  return Map.groupBy(
    writes.filter((write) => write.action === 'set'),
    ({ node }) => node,
  );
}

function pathOf(replica: Replica, draft: StrongDraft, node: NodeId): string {
  const made = draft.writes
    .filter((write) => write.action === 'create')
    .find(({ parent }, at) => nodeId(replica.device, draft.nonce, at, parent) === node);
  if (made !== undefined) return joinPath(pathOf(replica, draft, made.parent), made.name);
  return node === replica.root ? '' : lastKnownPath(replica.view, node);
}
