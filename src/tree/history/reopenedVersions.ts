/**
 * The undo of a decision lists its conflict again. A version that existed only in the text behind a
 * whole content was never a value of the body, so the undo has to store it as one.
 */
import { stampedOps } from '../../core/model/commit.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { encodeText } from '../../core/text/textForm.js';
import { register } from '../../crdt/register.js';
import type { Value } from '../../crdt/value.js';
import { frontierBefore, type CommitRef } from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { makeFieldOp } from '../fields/fieldOps.js';
import { wholeContentValue } from '../scan/readContent.js';
import { hasContentConflict, hiddenTextVersions } from '../text/contentSides.js';
import { textFormOf } from '../text/renderFile.js';
import { hasHadWholeText } from '../text/rewrites.js';
import { isWholeWrite } from '../text/versionAuthors.js';

export type ReopenedVersions = ReadonlyMap<NodeId, readonly Value[]>;

/** Stores the versions that were hidden before `commits` in each file that these have written whole. */
export async function storeHiddenVersions(
  replica: Replica,
  commits: readonly CommitRef[],
): Promise<ReopenedVersions> {
  const { history, strong } = replica;
  const versions = new Map<NodeId, readonly Value[]>();
  for (const ref of commits) {
    const commit = history.commit(ref);
    for (const { op } of stampedOps(commit, replica.fold.groups.of(commit))) {
      if (op.op !== 'field' || !isWholeWrite(op) || versions.has(op.node)) continue;
      const { node } = op;
      if (!hasHadWholeText(replica, node) || hasContentConflict(replica, node)) continue;
      const { view, fold } = nodeAtFrontier(replica, node, frontierBefore(history, ref));
      const values: Value[] = [];
      for (const text of hiddenTextVersions({ view, fold, history, strong }, node)) {
        const bytes = encodeText(text, textFormOf(replica, node));
        values.push((await wholeContentValue(replica, bytes, node)) as Value);
      }
      versions.set(node, values);
    }
  }
  return versions;
}

/** Writes each file's versions right before the write that brings its former content back. */
export function withReopenedVersions(
  replica: Replica,
  ops: readonly Op[],
  versions: ReopenedVersions,
): readonly Op[] {
  const isBodyWrite = (op: Op): op is Extract<Op, { op: 'field' }> => isWholeWrite(op);
  const lastWrites = new Map(ops.filter(isBodyWrite).map((op) => [op.node, op]));
  return ops.flatMap((op) => {
    if (!isBodyWrite(op) || lastWrites.get(op.node) !== op) return op;
    const rivals = (versions.get(op.node) ?? [])
      .toReversed()
      .map((value) =>
        makeFieldOp(replica, op.node, BODY_FIELD_PATH, register, { replaces: [], value }),
      );
    return [...rivals, op];
  });
}
