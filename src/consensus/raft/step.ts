/**
 * Entry point for messages and ticks: compares the message's term first, then dispatches by type.
 */
import { stepCandidate } from './candidate.js';
import { handleVoteRequest, isInLeaderLease, campaignIfEligible } from './election.js';
import { stepFollower } from './follower.js';
import { checkQuorum, stepLeader } from './leader.js';
import { NO_BYTES } from './messages.js';
import { handleProposal } from './propose.js';
import { broadcastHeartbeat } from './replicate.js';
import { becomeFollower } from './roles.js';
import { send } from './send.js';
import { isPromotable, type Raft } from './state.js';
import { NONE, type Index, type Message, type StepResult } from './types.js';

export function tick(r: Raft): void {
  r.electionElapsed++;
  if (r.role === 'leader') tickLeader(r);
  else if (isPromotable(r) && r.electionElapsed >= r.randomizedElectionTimeout) {
    r.electionElapsed = 0;
    campaignIfEligible(r);
  }
}

function tickLeader(r: Raft): void {
  r.heartbeatElapsed++;
  if (r.electionElapsed >= r.settings.electionTick) {
    r.electionElapsed = 0;
    if (r.settings.checkQuorum) checkQuorum(r);
    // The transfer took too long and has failed, so this leader accepts proposals again.
    r.leadTransferee = NONE;
  }
  if (r.role === 'leader' && r.heartbeatElapsed >= r.settings.heartbeatTick) {
    r.heartbeatElapsed = 0;
    broadcastHeartbeat(r);
  }
}

export function step(r: Raft, m: Message): StepResult {
  r.settings.onStep?.(r, { received: m });
  if (m.term > r.term) {
    if (!stepUp(r, m)) return 'ok';
  } else if (m.term !== 0 && m.term < r.term) {
    stepStale(r, m);
    return 'ok';
  }
  if (m.type === 'MsgVote' || m.type === 'MsgPreVote') {
    handleVoteRequest(r, m);
    return 'ok';
  }
  if (r.role === 'leader') return stepLeader(r, m);
  return r.role === 'follower' ? stepFollower(r, m) : stepCandidate(r, m);
}

/**
 * Handles a message from a later term. This member usually enters that term. Returns false if the
 * message must be ignored.
 */
function stepUp(r: Raft, m: Message): boolean {
  const isVote = m.type === 'MsgVote' || m.type === 'MsgPreVote';
  if (isVote && isInLeaderLease(r, m)) return false;
  // A pre-vote and its approval carry a term that no member has entered yet.
  if (m.type === 'MsgPreVote' || (m.type === 'MsgPreVoteResp' && !m.reject)) return true;
  const isLeaders = m.type === 'MsgApp' || m.type === 'MsgHeartbeat' || m.type === 'MsgSnap';
  becomeFollower(r, m.term, isLeaders ? m.from : NONE);
  return true;
}

/** Handles a message from an earlier term; most are ignored. */
function stepStale(r: Raft, m: Message): void {
  const ignoresVoteRequests = r.settings.checkQuorum || r.settings.preVote;
  if (ignoresVoteRequests && (m.type === 'MsgHeartbeat' || m.type === 'MsgApp')) {
    // An old leader is still sending. A vote request can't depose it, because it would be ignored.
    // The term in this answer makes it step down.
    send(r, 'MsgAppResp', m.from);
  } else if (m.type === 'MsgPreVote') {
    // The sender may have a later term but a shorter log than the group. Without an answer, all
    // members could wait for each other.
    send(r, 'MsgPreVoteResp', m.from, { term: r.term, reject: true });
  }
}

/** Records that the driver has applied the log up to `index`. */
export function appliedTo(r: Raft, index: Index): void {
  r.log.appliedTo(index);
  if (r.role !== 'leader' || !r.tracker.conf.autoLeave || index < r.pendingConfIndex) return;
  // This fails only during a leadership transfer. Then the new leader leaves the joint
  // configuration, or, if the transfer fails, this leader does so at the next applied entry.
  handleProposal(r, [{ term: 0, index: 0, type: 'confChange', data: NO_BYTES }]);
}
