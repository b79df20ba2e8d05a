/** Elections: starting one, requesting votes and granting them (thesis §3.4, §9.6). */
import { voteResponseType } from './messages.js';
import { becomeCandidate, becomePreCandidate } from './roles.js';
import { send } from './send.js';
import { isPromotable, type Raft } from './state.js';
import { votersOf } from './confChange.js';
import type { Message } from './types.js';

/** `transfer` means that the leader asked for the election, so leader leases don't block it. */
export type CampaignType = 'preElection' | 'election' | 'transfer';

/**
 * Starts an election, unless this member leads, can't win or has an unapplied configuration change.
 */
export function campaignIfEligible(
  r: Raft,
  campaignType: CampaignType = r.settings.preVote ? 'preElection' : 'election',
): void {
  if (r.role !== 'leader' && isPromotable(r) && !hasUnappliedConfChange(r))
    campaign(r, campaignType);
}

/**
 * Returns true if a committed change isn't applied yet. The group may then use a newer
 * configuration.
 */
function hasUnappliedConfChange({ log, settings }: Raft): boolean {
  let next = log.applied + 1;
  while (next <= log.committed) {
    const page = log.slice(next, log.committed + 1, settings.maxCommittedSizePerReady) ?? [];
    if (page.some(({ type }) => type === 'confChange')) return true;
    next += page.length;
  }
  return false;
}

export function campaign(r: Raft, campaignType: CampaignType): void {
  const pre = campaignType === 'preElection';
  if (pre) becomePreCandidate(r);
  else becomeCandidate(r);
  const type = pre ? 'MsgPreVote' : 'MsgVote';
  // A pre-vote asks about the term that the election would have.
  const term = pre ? r.term + 1 : r.term;
  const last = r.log.lastId();
  for (const id of votersOf(r.tracker.conf)) {
    if (id === r.id) {
      // The member's own vote counts only once it is durable, like any other.
      send(r, voteResponseType(type), id, { term });
    } else {
      const transfer = campaignType === 'transfer';
      send(r, type, id, { term, index: last.index, logTerm: last.term, transfer });
    }
  }
}

/**
 * Returns true if a vote request must be ignored because this member heard from a leader within the
 * election timeout. So a member that was cut off can't depose a working leader (thesis §4.2.3).
 */
export function isInLeaderLease(r: Raft, { transfer }: Message): boolean {
  const inLease = r.lead !== 0 && r.electionElapsed < r.settings.electionTick;
  return r.settings.checkQuorum && inLease && !transfer;
}

/**
 * Answers a vote request. Learners vote, too: an entry that a learner hasn't received may have made
 * it a voter. Without its vote, no leader might be elected to send that entry.
 */
export function handleVoteRequest(r: Raft, m: Message): void {
  const canVote =
    r.vote === m.from ||
    (r.vote === 0 && r.lead === 0) ||
    (m.type === 'MsgPreVote' && m.term > r.term);
  const response = voteResponseType(m.type);
  if (!canVote || !r.log.isUpToDate({ term: m.logTerm, index: m.index })) {
    send(r, response, m.from, { term: r.term, reject: true });
    return;
  }
  // The answer has the request's term, because the sender of a pre-vote isn't in that term yet.
  send(r, response, m.from, { term: m.term });
  if (m.type === 'MsgVote') {
    r.electionElapsed = 0;
    r.vote = m.from;
  }
}
