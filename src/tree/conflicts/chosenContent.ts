/** Looks at a version of a file that has lost, beside what happened to the file before and after it. */
import type { NodeId } from '../../core/model/ids.js';
import { NEWEST_MERGE_RULES } from '../../core/model/op.js';
import { decodeText } from '../../core/text/textForm.js';
import { isRewrite } from '../../crdt/diff/rewrite.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import type { Loser } from '../../crdt/types.js';
import type { Value } from '../../crdt/value.js';
import { liveOpsOnNode } from '../../repo/fold/api.js';
import { commitOfStamp, frontierBefore } from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { documentTextOf } from '../text/readFile.js';
import { hasHadWholeText } from '../text/rewrites.js';
import { changesContent } from '../text/versionAuthors.js';
import { piecesOf } from './versionCopies.js';

function textOfVersion(replica: Replica, value: Value | undefined): string | null {
  const pieces = piecesOf(replica, value);
  const decoded = pieces && decodeText(Buffer.concat([...pieces]));
  return decoded?.ok === true ? decoded.text : null;
}

/** Whether the version merges concurrent edits, so that no commit shows it. */
export function differsFromItsCommit(
  replica: Replica,
  node: NodeId,
  { value, at }: Loser,
): boolean {
  const { history, view } = replica;
  const commit = commitOfStamp(history, at);
  if (commit === null || !hasHadWholeText(replica, node)) return false;
  const edits = [...(view.record(node).document?.last.values() ?? [])];
  if (edits.every((edit) => history.inPast(edit, commit))) return false;
  const then = nodeAtFrontier(replica, node, history.frontierOf(commit));
  const isText = then.view.content(node).kind === 'text';
  return isText && then.view.text(node) !== textOfVersion(replica, value);
}

/**
 * People go on editing the version that shows while its conflict is open. Returns the `chosen` version
 * with those edits, except where it has changed the same place. Null if that adds nothing to it.
 */
export function withLaterEdits(
  replica: Replica,
  { node, path }: { readonly node: NodeId; readonly path: string },
  chosen: Loser,
): string | null {
  const { history, fold } = replica;
  const written = commitOfStamp(history, chosen.at);
  if (written === null || !hasHadWholeText(replica, node)) return null;
  if (fold.documents.clashes(node).length > 0) return null;
  const first = [...liveOpsOnNode(replica, node)].find(
    ({ op, ref }) =>
      changesContent(op) && !history.inPast(ref, written) && history.inPast(written, ref),
  );
  if (first === undefined) return null;
  const before = nodeAtFrontier(replica, node, frontierBefore(history, first.ref));
  const base = documentTextOf(before, node, path);
  const earlier = documentTextOf(replica, node, path);
  const later = textOfVersion(replica, chosen.value);
  if (base === null || earlier === null || later === null) return null;
  // A later export is a version of its own, and not an edit.
  if (isRewrite(base, earlier)) return null;
  const { text } = mergeFile(path, { base, earlier, later }, NEWEST_MERGE_RULES);
  return text === later ? null : text;
}
