/**
 * A follower's message handling: stores the leader's entries and forwards requests to the leader.
 */
import { campaignIfEligible } from './election.js';
import { restoreFromSnapshot } from './reconfigure.js';
import { send } from './send.js';
import type { Raft } from './state.js';
import { NONE, type RaftId, type Message, type StepResult } from './types.js';

export function stepFollower(r: Raft, m: Message): StepResult {
  switch (m.type) {
    case 'MsgApp':
      follow(r, m.from);
      handleAppend(r, m);
      break;
    case 'MsgHeartbeat':
      follow(r, m.from);
      handleHeartbeat(r, m);
      break;
    case 'MsgSnap':
      follow(r, m.from);
      handleSnapshot(r, m);
      break;
    case 'MsgProp':
      if (r.lead === NONE) return 'noLeader';
      if (r.settings.disableProposalForwarding) return 'notForwarded';
      send(r, 'MsgProp', r.lead, { from: m.from, entries: m.entries });
      break;
    case 'MsgReadIndex':
      if (r.lead === NONE) return 'noLeader';
      send(r, 'MsgReadIndex', r.lead, { from: m.from, context: m.context });
      break;
    case 'MsgReadIndexResp':
      r.readStates.push({ index: m.index, context: m.context });
      break;
    case 'MsgTransferLeader':
      if (r.lead !== NONE) send(r, 'MsgTransferLeader', r.lead, { from: m.from });
      break;
    case 'MsgTimeoutNow':
      // Skips the pre-vote, because the leader itself asked for the election.
      campaignIfEligible(r, 'transfer');
      break;
    default:
      break;
  }
  return 'ok';
}

function follow(r: Raft, lead: RaftId): void {
  r.electionElapsed = 0;
  r.lead = lead;
}

function handleAppend(r: Raft, m: Message): void {
  const { log } = r;
  if (m.index < log.committed) {
    send(r, 'MsgAppResp', m.from, { index: log.committed });
    return;
  }
  const last = log.maybeAppend({ index: m.index, term: m.logTerm }, m.entries, m.commit);
  if (last !== null) {
    send(r, 'MsgAppResp', m.from, { index: last });
    return;
  }
  // The leader's log has no term above `m.logTerm` before `m.index`. Entries here with a later term
  // can't match, so the hint skips them.
  const hint = log.findConflictByTerm(Math.min(m.index, log.lastIndex()), m.logTerm);
  const { index: rejectHint, term: logTerm } = hint;
  send(r, 'MsgAppResp', m.from, { index: m.index, reject: true, rejectHint, logTerm });
}

function handleHeartbeat(r: Raft, m: Message): void {
  r.log.commitTo(m.commit);
  send(r, 'MsgHeartbeatResp', m.from, { reads: m.reads });
}

function handleSnapshot(r: Raft, m: Message): void {
  const restored = m.snapshot !== null && restoreFromSnapshot(r, m.snapshot);
  send(r, 'MsgAppResp', m.from, { index: restored ? r.log.lastIndex() : r.log.committed });
}
