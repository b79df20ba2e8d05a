/** Transitions between the roles of follower, candidate and leader. */
import { assert } from '../../core/errors.js';
import { NO_BYTES } from './messages.js';
import { appendEntries } from './propose.js';
import { ReadIndexQueue } from './reads.js';
import type { Raft } from './state.js';
import { NONE, type RaftId, type Term } from './types.js';

export function becomeFollower(r: Raft, term: Term, lead: RaftId): void {
  reset(r, term);
  r.lead = lead;
  r.role = 'follower';
  r.settings.onStep?.(r, 'BecomeFollower');
}

/** Starts a pre-vote, which changes neither term nor vote (thesis §9.6). */
export function becomePreCandidate(r: Raft): void {
  assert(r.role !== 'leader', 'a leader asked for votes');
  r.tracker.resetVotes();
  r.lead = NONE;
  r.role = 'preCandidate';
}

export function becomeCandidate(r: Raft): void {
  assert(r.role !== 'leader', 'a leader asked for votes');
  reset(r, r.term + 1);
  r.vote = r.id;
  r.role = 'candidate';
  r.settings.onStep?.(r, 'BecomeCandidate');
}

export function becomeLeader(r: Raft): void {
  assert(r.role === 'candidate', `a ${r.role} won an election`);
  reset(r, r.term);
  r.lead = r.id;
  r.role = 'leader';
  const own = r.tracker.progress.get(r.id);
  assert(own !== undefined, 'a leader that is no member');
  own.becomeReplicate();
  own.recentActive = true;
  // The log may end with an unapplied configuration change. So the new leader refuses changes until
  // it has applied its whole log.
  r.pendingConfIndex = r.log.lastIndex();
  r.settings.onStep?.(r, 'BecomeLeader');
  // Entries of earlier terms are only committed together with this one (thesis, Figure 8).
  appendEntries(r, [{ type: 'normal', data: NO_BYTES }]);
}

/** Resets the state that belongs to a term or role. The vote is kept unless the term changes. */
function reset(r: Raft, term: Term): void {
  if (r.term !== term) {
    r.term = term;
    r.vote = NONE;
  }
  r.lead = NONE;
  r.electionElapsed = 0;
  r.heartbeatElapsed = 0;
  const { electionTick, random } = r.settings;
  r.randomizedElectionTimeout = electionTick + random(electionTick);
  r.leadTransferee = NONE;
  r.tracker.resetVotes();
  const last = r.log.lastIndex();
  for (const [id, progress] of r.tracker.progress) {
    progress.restart(id === r.id ? last : 0, last + 1);
  }
  r.pendingConfIndex = 0;
  r.uncommittedSize = 0;
  r.reads = new ReadIndexQueue();
  r.earlyReads = [];
}
