/**
 * Marks say what an entry of the strong log can't say by itself: which ordinary commits its author
 * had. A request that takes over a field, releases it, or deletes a worknode also writes a mark.
 * Marks are fields of a placeholder that no file shows, so the group and earlier versions of wn
 * treat them like any other write (docs/design/consensus.md).
 */
import { fromHex } from '../../core/bytes.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import { hex, list, record, uint } from '../../core/encoding/codec.js';
import { orNull } from '../../core/errors.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath } from '../../core/model/op.js';
import { marksPlaceholderId } from '../../core/model/strong.js';
import { pathKey } from '../../crdt/registry.js';
import type { CommitRef, History } from '../history/history.js';
import type { NodeRecord } from './node.js';
import type { StrongField } from './strong.js';

/** For each log, the last commit that an author had of those that matter to the mark. */
export type SeenCommits = ReadonlyMap<LogId, number>;

const SEEN = list('mark', record('commit of a mark', { log: hex('log', 16), seq: uint('seq') }));

export interface NodeRecords {
  node(id: NodeId): NodeRecord;
}

/** Where the mark of a field is. Without a field, the mark of the whole worknode. */
export function markLocation(
  node: NodeId,
  field?: FieldPath,
): { readonly node: NodeId; readonly path: FieldPath } {
  const path = field === undefined ? [ATTRIBUTE.name] : [ATTRIBUTE.name, pathKey(field)];
  return { node: marksPlaceholderId(node), path };
}

export function markOf(records: NodeRecords, node: NodeId, field?: FieldPath): StrongField | null {
  const at = markLocation(node, field);
  return records.node(at.node).strong?.fields.get(pathKey(at.path)) ?? null;
}

/** What the authors of a field's strong writes had seen. Null if no mark tells. */
export function seenByWritersOf(
  records: NodeRecords,
  node: NodeId,
  { path, taken }: StrongField,
): SeenCommits | null {
  const mark = markOf(records, node, path);
  // An earlier version of wn may have taken the field since, without a mark.
  return mark === null || mark.index < taken.index ? null : seenCommitsIn(mark);
}

/** Null if the mark has no such list, or a malformed one. */
export function seenCommitsIn(mark: StrongField | null): SeenCommits | null {
  if (mark?.value === undefined) return null;
  return orNull(() => new Map(SEEN.decode(mark.value).map(({ log, seq }) => [log, seq])));
}

export function encodeSeenCommits(seen: SeenCommits): Canonical {
  return [...seen].sort(([a], [b]) => (a < b ? -1 : 1)).map(([log, seq]) => [fromHex(log), seq]);
}

export function hadSeen(seen: SeenCommits, { log, seq }: CommitRef): boolean {
  return seq <= (seen.get(log) ?? -1);
}

/**
 * Returns a test for commits that neither a worknode's strong delete nor any ordinary one has seen.
 * Without a mark, none counts as unseen.
 */
export function isUnseenByStrongDelete(
  records: NodeRecords,
  history: History,
  node: NodeId,
  { deletes }: NodeRecord,
): (ref: CommitRef) => boolean {
  const seen = seenCommitsIn(markOf(records, node));
  return (ref) =>
    seen !== null && !hadSeen(seen, ref) && !deletes.some((each) => history.inPast(ref, each));
}
