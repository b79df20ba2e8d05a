/** A candidate's and a pre-candidate's message handling: counts votes and yields to a leader. */
import { campaign } from './election.js';
import { stepFollower } from './follower.js';
import { broadcastAppend } from './replicate.js';
import { becomeFollower, becomeLeader } from './roles.js';
import type { Raft } from './state.js';
import { NONE, type Message, type StepResult } from './types.js';

export function stepCandidate(r: Raft, m: Message): StepResult {
  switch (m.type) {
    // The sender leads in this term, so the election is over.
    case 'MsgApp':
    case 'MsgHeartbeat':
    case 'MsgSnap':
      becomeFollower(r, m.term, m.from);
      return stepFollower(r, m);
    case 'MsgPreVoteResp':
      // A candidate may still receive answers to its earlier pre-vote.
      if (r.role === 'preCandidate') countVote(r, m);
      break;
    case 'MsgVoteResp':
      if (r.role === 'candidate') countVote(r, m);
      break;
    case 'MsgProp':
    case 'MsgReadIndex':
      return 'noLeader';
    default:
      break;
  }
  return 'ok';
}

function countVote(r: Raft, m: Message): void {
  r.tracker.recordVote(m.from, !m.reject);
  const result = r.tracker.tally();
  if (result === 'pending') return;
  // A pre-vote's answer has a term that no member is in yet, so this member keeps its own term.
  if (result === 'lost') return becomeFollower(r, r.term, NONE);
  if (r.role === 'preCandidate') return campaign(r, 'election');
  becomeLeader(r);
  broadcastAppend(r);
}
