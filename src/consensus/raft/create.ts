/** Creates a member's state at startup. */
import { assert, WnError } from '../../core/errors.js';
import {
  RAFT_APPLYING_BYTES_MAX,
  RAFT_INFLIGHT_BYTES_MAX,
  RAFT_INFLIGHT_MSGS_MAX,
  RAFT_MSG_BYTES_MAX,
  RAFT_UNCOMMITTED_BYTES_MAX,
} from '../limits.js';
import { checkConfState } from './confChange.js';
import { RaftLog, REPLACE_VOTER_HINT } from './log.js';
import { ReadIndexQueue } from './reads.js';
import { resetToConf } from './reconfigure.js';
import { becomeFollower } from './roles.js';
import type { Raft, Settings } from './state.js';
import { ProgressTracker } from './tracker.js';
import { NONE, type RaftConfig, type HardState } from './types.js';

/**
 * Returns a follower with its stored state and no known leader. Throws `damage` if hard state and
 * log contradict each other, `invalid` for a bad configuration.
 */
export function createRaft(config: RaftConfig): Raft {
  const settings = settingsOf(config);
  const { hardState, confState } = settings.storage.initialState();
  checkConfState(confState);
  const r: Raft = {
    id: settings.id,
    settings,
    log: new RaftLog(settings.storage),
    term: 0,
    vote: NONE,
    role: 'follower',
    lead: NONE,
    tracker: new ProgressTracker(settings),
    messages: [],
    messagesAfterAppend: [],
    readStates: [],
    electionElapsed: 0,
    heartbeatElapsed: 0,
    randomizedElectionTimeout: 0,
    leadTransferee: NONE,
    pendingConfIndex: 0,
    uncommittedSize: 0,
    reads: new ReadIndexQueue(),
    earlyReads: [],
  };
  resetToConf(r, confState);
  loadHardState(r, hardState);
  if (config.applied !== undefined && config.applied > 0) {
    // The entry was committed. The hard state may not say so, because commit indexes aren't synced.
    r.log.commitTo(config.applied);
    r.log.appliedTo(config.applied);
  }
  becomeFollower(r, r.term, NONE);
  r.settings.onStep?.(r, 'InitState');
  return r;
}

function settingsOf(config: RaftConfig): Settings {
  const settings: Settings = {
    maxSizePerMsg: RAFT_MSG_BYTES_MAX,
    maxCommittedSizePerReady: RAFT_APPLYING_BYTES_MAX,
    maxUncommittedSize: RAFT_UNCOMMITTED_BYTES_MAX,
    maxInflightMsgs: RAFT_INFLIGHT_MSGS_MAX,
    maxInflightBytes: RAFT_INFLIGHT_BYTES_MAX,
    preVote: true,
    checkQuorum: true,
    disableProposalForwarding: false,
    ...config,
  };
  const { id, heartbeatTick, electionTick } = settings;
  assert(Number.isSafeInteger(id) && id > NONE, `no member id: ${id}`);
  assert(heartbeatTick > 0 && electionTick > heartbeatTick, 'elections before heartbeats');
  assert(settings.maxInflightMsgs > 0, 'no message may be under way');
  assert(settings.maxInflightBytes >= settings.maxSizePerMsg, 'no whole message may be under way');
  assert(settings.maxCommittedSizePerReady > 0, 'nothing may be applied');
  return settings;
}

/** Skips a hard state of zeros, which means that none was stored. */
function loadHardState(r: Raft, { term, vote, commit }: HardState): void {
  if (term === 0 && vote === NONE && commit === 0) return;
  const { committed } = r.log;
  if (commit < committed || commit > r.log.lastIndex()) {
    throw new WnError(
      'damage',
      `the log goes from ${committed} to ${r.log.lastIndex()}, and entry ${commit} was committed; ` +
        'nothing was changed',
      { hint: REPLACE_VOTER_HINT },
    );
  }
  r.log.committed = commit;
  r.term = term;
  r.vote = vote;
}
