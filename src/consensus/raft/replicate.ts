/** A leader's outgoing messages: appends, snapshots and heartbeats. */
import { assert } from '../../core/errors.js';
import { payloadsSize } from './entries.js';
import type { Progress } from './progress.js';
import { send } from './send.js';
import type { Raft } from './state.js';
import type { RaftId } from './types.js';

/**
 * Sends the member's next entries, or a snapshot if they were compacted. Returns false if nothing
 * was sent. An append without entries still carries the commit index; `sendIfEmpty = false`
 * suppresses it.
 */
export function sendAppend(r: Raft, to: RaftId, sendIfEmpty = true): boolean {
  const progress = r.tracker.progress.get(to);
  assert(progress !== undefined, `an append to ${to}, which is no member`);
  if (progress.paused) return false;
  const index = progress.next - 1;
  const logTerm = r.log.term(index);
  if (logTerm === null) return sendSnapshot(r, to, progress);

  // With a full window, an empty append goes out. So a member that lost all earlier ones still
  // answers.
  const blocked = progress.state === 'replicate' && progress.inflights.full;
  const entries = blocked ? [] : r.log.entries(progress.next, r.settings.maxSizePerMsg);
  if (entries?.length === 0 && !sendIfEmpty) return false;
  if (entries === null) return sendSnapshot(r, to, progress);
  send(r, 'MsgApp', to, { index, logTerm, entries, commit: r.log.committed });
  progress.sentEntries(entries.length, payloadsSize(entries));
  progress.sentCommit(r.log.committed);
  return true;
}

/** Sends a snapshot, unless the member seems to be down. */
function sendSnapshot(r: Raft, to: RaftId, progress: Progress): boolean {
  if (!progress.recentActive) return false;
  const snapshot = r.log.snapshot();
  if (snapshot === null) return false;
  assert(snapshot.metadata.index > 0, 'the log was compacted without a snapshot');
  progress.becomeSnapshot(snapshot.metadata.index);
  send(r, 'MsgSnap', to, { snapshot });
  return true;
}

export function broadcastAppend(r: Raft): void {
  for (const id of r.tracker.progress.keys()) if (id !== r.id) sendAppend(r, id);
}

/** Sends heartbeats to all members. Their answers also confirm waiting reads. */
export function broadcastHeartbeat(r: Raft): void {
  const reads = r.reads.asked;
  for (const [id, progress] of r.tracker.progress) {
    if (id === r.id) continue;
    // Never above `match`: the rest of the member's log may still differ from the leader's.
    const commit = Math.min(progress.match, r.log.committed);
    send(r, 'MsgHeartbeat', id, { commit, reads });
    progress.sentCommit(commit);
  }
}

/** Commits entries that a quorum has stored, if they are of this term. */
export function maybeCommit(r: Raft): boolean {
  const advanced = r.log.maybeCommit({ term: r.term, index: r.tracker.committed() });
  r.settings.onStep?.(r, 'Commit');
  return advanced;
}
