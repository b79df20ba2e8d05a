/**
 * Undoes changes of a text that was stored whole in between. Its text ops alone don't lead from one
 * version to the next, so the versions before and after each commit are merged backwards instead.
 */
import type { NodeId } from '../../core/model/ids.js';
import { NEWEST_MERGE_RULES } from '../../core/model/op.js';
import { areBothRewritten } from '../../crdt/diff/rewrite.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { liveOpsOnNode, type NodeOp } from '../../repo/fold/api.js';
import {
  belongToSameChange,
  frontierBefore,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { hasContentConflict } from '../text/contentSides.js';
import { documentTextOf } from '../text/readFile.js';
import { hasHadWholeText, opsToText } from '../text/rewrites.js';
import { changesContent, isWholeWrite } from '../text/versionAuthors.js';
import type { TextInverse } from './inverseText.js';
import type { UndoneCommits } from './undoneCommits.js';

/** Null if the ops of the text and of the fields can be undone one by one. */
export function inverseAcrossWholeVersions(
  replica: Replica,
  node: NodeId,
  edits: readonly NodeOp[],
  { isCancelled, isPassedOver }: UndoneCommits,
): TextInverse | null {
  const { history, view } = replica;
  if (!hasHadWholeText(replica, node) || view.record(node).strong !== null) return null;
  const own = edits.filter(({ op }) => changesContent(op));
  if (own.length === 0) return null;
  const later = [...liveOpsOnNode(replica, node)].filter(
    ({ op, ref }) => changesContent(op) && !isPassedOver(ref) && !history.inPast(ref, own[0]!.ref),
  );
  if (later.length === 0 || ![...own, ...later].some(({ op }) => isWholeWrite(op))) return null;
  if (hasContentConflict(replica, node)) return null;
  const path = lastKnownPath(view, node);
  const textAt = (frontier: Frontier): string | null =>
    documentTextOf(nodeAtFrontier(replica, node, frontier), node, path);
  const now = documentTextOf(replica, node, path);
  if (now === null) return null;
  let text = now;
  let isPartial = false;
  const standing = own.map(({ ref }) => ref).filter((ref) => !isCancelled(ref));
  for (const [first, last] of changesOf(replica, standing).toReversed()) {
    const base = textAt(history.frontierOf(last));
    const earlier = textAt(frontierBefore(history, first));
    const versions = base === null || earlier === null ? null : { base, earlier, later: text };
    const merged =
      versions === null || areBothRewritten(versions)
        ? null
        : mergeFile(path, versions, NEWEST_MERGE_RULES);
    if (merged?.clashes.length === 0) ({ text } = merged);
    else isPartial = true;
  }
  return { ops: text === now ? [] : opsToText(replica, { node, path }, text), isPartial };
}

/** The first and the last commit of each change. A large change has several. */
function changesOf(
  { history }: Replica,
  refs: readonly CommitRef[],
): readonly (readonly [CommitRef, CommitRef])[] {
  const changes: [CommitRef, CommitRef][] = [];
  for (const ref of refs) {
    const change = changes.at(-1);
    if (change !== undefined && belongToSameChange(history, change[1], ref)) change[1] = ref;
    else changes.push([ref, ref]);
  }
  return changes;
}
