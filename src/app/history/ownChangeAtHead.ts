/** Keeps Git's `reset HEAD~1` from taking back another commit than HEAD. */
import { WnError } from '../../core/errors.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { newestUndoableChange } from '../../tree/history/undo.js';
import { shortCommitId } from '../../tree/history/undoMessage.js';
import { resolveRevision } from '../results/revision.js';

/** This device's last change, or null without one. Throws `conflict` if that change isn't HEAD. */
export async function ownChangeAtHead(replica: Replica, nowMs: number): Promise<CommitRef | null> {
  const own = newestUndoableChange(replica);
  const { commit: head } = await resolveRevision(replica, 'HEAD', nowMs);
  if (own === null || head === null || commitKey(own) === commitKey(head)) return own;
  const ownId = shortCommitId(own.record.id);
  const headId = shortCommitId(replica.history.record(head)!.id);
  throw new WnError('conflict', `HEAD is ${headId}, but your last change is ${ownId}`, {
    hint: `nothing was changed; to see both: wn log --all; to take back yours and keep the files: wn undo --keep ${ownId}`,
  });
}
