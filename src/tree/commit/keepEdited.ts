/**
 * Lets a write through the group win against a concurrent delete, as any other edit does. The fold
 * can't do that: in stored history the file is hidden once the field is released, and that history
 * must keep its meaning. So a copy that finds such a file commits an edit that changes nothing.
 * The delete's author hasn't seen that edit, so the file stays and the delete is a conflict.
 */
import { WnError } from '../../core/errors.js';
import { stampedOps } from '../../core/model/commit.js';
import type { Signer } from '../../core/model/crypto.js';
import type { CommitId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import type { OpSink } from '../../repo/draft.js';
import { markOf, type StrongField } from '../../repo/fold/api.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { checkSignerOwnsCopy } from '../../repo/rights/api.js';
import { registerOverwriteOp } from '../fields/fieldOps.js';
import { forEachInSteps } from '../../core/progress.js';

/** Call it under the lock, before changes are written to disk, so that the file never vanishes. */
export async function keepEditedFiles(
  replica: Replica,
  signer: () => Promise<Signer>,
): Promise<void> {
  if (replica.strong.index === 0) return;
  const edits = new Map<NodeId, KeepingEdit>();
  await forEachInSteps(replica.progress, 'comparing', replica.dirtyNodes(), (node) => {
    if (isHiddenByBlindDelete(replica, node) && replica.author.may(['write'], [node]))
      edits.set(node, () => []);
  });
  await commitKeeping(replica, signer, 'keep what was changed while it was deleted', edits);
}

/** Makes the ops for one worknode; null if it needs none after all. */
export type KeepingEdit = (draft: OpSink) => readonly Op[] | null | Promise<readonly Op[] | null>;

/**
 * Commits edits that no user asked for, to keep work that a concurrent change would hide. `wn undo`
 * skips such a commit, and `wn sync` sends it at once.
 */
export async function commitKeeping(
  replica: Replica,
  signer: () => Promise<Signer>,
  message: string,
  edits: ReadonlyMap<NodeId, KeepingEdit>,
): Promise<void> {
  if (edits.size === 0) return;
  try {
    const key = await signer();
    checkSignerOwnsCopy(replica, key);
    const draft = await replica.author.draft(message);
    for (const [node, edit] of edits) {
      const ops = await edit(draft);
      if (ops === null) continue;
      draft.add(registerOverwriteOp(replica, node, [ATTRIBUTE.kept], undefined));
      for (const op of ops) draft.add(op);
    }
    if (draft.isEmpty) return;
    replica.author.commit(draft);
  } catch (error) {
    // This process lacks the key or the right, or its clock is behind. Another copy will commit.
    if (error instanceof WnError) return;
    throw error;
  }
  await replica.flush(await signer());
}

/** True if only deletes hide a worknode whose authors hadn't seen a write through the group. */
function isHiddenByBlindDelete(replica: Replica, node: NodeId): boolean {
  const record = replica.view.record(node);
  if (record.shown || record.strong === null || record.strong.deleted) return false;
  const hiding = record.deletes.filter((deleted) => replica.fold.deletes.stands(record, deleted));
  return hiding.length > 0 && hiding.every((each) => groupWriteUnseenBy(replica, node, each));
}

/**
 * A field whose write through the group the author of a delete hadn't seen. Ignores released fields
 * without marks, so that files which were deleted long ago don't return after an upgrade.
 */
export function groupWriteUnseenBy(
  { view, fold, index }: Replica,
  node: NodeId,
  ref: CommitRef,
): StrongField | undefined {
  const seen = index.strongIndexSeenAt(ref);
  return [...(view.record(node).strong?.fields.values() ?? [])].find(
    ({ path, released }) =>
      released === null || (released > seen && markOf(fold, node, path) !== null),
  );
}

/** True for a commit that `commitKeeping` made. */
export function isKeepingCommit(
  { history, fold }: Pick<Replica, 'history' | 'fold'>,
  ref: CommitRef,
): boolean {
  const commit = history.commit(ref);
  return stampedOps(commit, fold.groups.of(commit)).some(({ op }) => isKeepingOp(op));
}

export function isKeepingOp(op: Op): boolean {
  return op.op === 'field' && op.path[0] === ATTRIBUTE.kept;
}

/** The newest commit of this copy, if `commitKeeping` made it. */
export function newestKeepingCommit(replica: Replica): CommitId | null {
  const { log } = replica.author;
  const record = log === null ? null : replica.history.log(log);
  if (log === null || record === null || record.stored.seq < record.firstSeq) return null;
  return isKeepingCommit(replica, { log, seq: record.stored.seq }) ? record.stored.id : null;
}
