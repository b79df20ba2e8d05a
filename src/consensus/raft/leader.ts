/** A leader's message handling: accepts proposals and reads, and tracks the members' progress. */
import type { Progress } from './progress.js';
import { handleProposal } from './propose.js';
import { confirmReads, handleReadRequest, startDeferredReads } from './reads.js';
import { broadcastAppend, maybeCommit, sendAppend } from './replicate.js';
import { becomeFollower } from './roles.js';
import { send } from './send.js';
import type { Raft } from './state.js';
import { NONE, type Message, type StepResult } from './types.js';

export function stepLeader(r: Raft, m: Message): StepResult {
  if (m.type === 'MsgProp') return handleProposal(r, m.entries);
  if (m.type === 'MsgReadIndex') return handleReadRequest(r, m);
  const progress = r.tracker.progress.get(m.from);
  if (progress === undefined) return 'ok';
  if (m.type === 'MsgAppResp') handleAppendResponse(r, m, progress);
  else if (m.type === 'MsgHeartbeatResp') handleHeartbeatResponse(r, m, progress);
  else if (m.type === 'MsgTransferLeader') handleTransfer(r, m, progress);
  return 'ok';
}

/** Steps down if the leader hasn't heard from a quorum recently (thesis §6.2). */
export function checkQuorum(r: Raft): void {
  if (!r.tracker.quorumActive()) becomeFollower(r, r.term, NONE);
  for (const [id, progress] of r.tracker.progress) {
    if (id !== r.id) progress.recentActive = false;
  }
}

function handleHeartbeatResponse(r: Raft, m: Message, progress: Progress): void {
  progress.recentActive = true;
  progress.flowPaused = false;
  // A probed member gets an append even if it is up to date, since its answer ends the probing.
  if (progress.match < r.log.lastIndex() || progress.state === 'probe') sendAppend(r, m.from);
  confirmReads(r, m.from, m.reads);
}

/** Transfers leadership to `m.from`, or gives up after an election timeout (thesis §3.10). */
function handleTransfer(r: Raft, m: Message, progress: Progress): void {
  const transferee = m.from;
  if (progress.isLearner || r.leadTransferee === transferee) return;
  r.leadTransferee = NONE;
  if (transferee === r.id) return;
  r.electionElapsed = 0;
  r.leadTransferee = transferee;
  if (progress.match === r.log.lastIndex()) send(r, 'MsgTimeoutNow', transferee);
  else sendAppend(r, transferee);
}

function handleAppendResponse(r: Raft, m: Message, progress: Progress): void {
  progress.recentActive = true;
  if (m.reject) handleRejection(r, m, progress);
  else handleAcceptance(r, m, progress);
}

/**
 * Handles a rejected append: the member lacks the entry before those that were sent. Up to its
 * hint, the member's entries have at most the term `m.logTerm`. The leader's entries with a later
 * term can't match, so the next probe skips them. That takes at most one probe for each term.
 */
function handleRejection(r: Raft, m: Message, progress: Progress): void {
  const hint =
    m.logTerm > 0 ? r.log.findConflictByTerm(m.rejectHint, m.logTerm).index : m.rejectHint;
  if (!progress.maybeDecrease(m.index, hint)) return;
  if (progress.state === 'replicate') progress.becomeProbe();
  sendAppend(r, m.from);
}

function handleAcceptance(r: Raft, m: Message, progress: Progress): void {
  const advanced = progress.maybeUpdate(m.index);
  // An answered probe shows where the logs match, even if it acknowledges nothing new.
  const found = progress.state === 'probe' && progress.match === m.index;
  if (!advanced && !found) return;
  resume(r, m, progress);
  if (maybeCommit(r)) {
    startDeferredReads(r);
    broadcastAppend(r);
  } else if (m.from !== r.id && progress.canBumpCommit(r.log.committed)) {
    sendAppend(r, m.from);
  }
  // The window has room again.
  if (m.from !== r.id) while (sendAppend(r, m.from, false));
  if (m.from === r.leadTransferee && progress.match === r.log.lastIndex()) {
    send(r, 'MsgTimeoutNow', m.from);
  }
}

function resume(r: Raft, m: Message, progress: Progress): void {
  switch (progress.state) {
    case 'probe':
      progress.becomeReplicate();
      break;
    case 'snapshot':
      // The member can continue from this log, whichever snapshot it has.
      if (progress.match + 1 < r.log.firstIndex()) break;
      progress.becomeProbe();
      progress.becomeReplicate();
      break;
    case 'replicate':
      progress.inflights.freeTo(m.index);
      break;
  }
}
