/** Activates a configuration, from an applied change or a snapshot. */
import { assert } from '../../core/errors.js';
import { changeConf, checkConfState, membersOf, votersOf } from './confChange.js';
import { broadcastAppend, maybeCommit, sendAppend } from './replicate.js';
import { becomeFollower } from './roles.js';
import type { Raft } from './state.js';
import { startDeferredReads } from './reads.js';
import { ProgressTracker } from './tracker.js';
import { NONE, type ConfChange, type ConfState, type RaftId, type Snapshot } from './types.js';

/** Throws `WnError('invalid')` if the active configuration doesn't allow the change. */
export function applyConfChange(r: Raft, change: ConfChange): ConfState {
  const { conf, kept } = changeConf(r.tracker.conf, change);
  switchTo(r, conf, kept);
  return conf;
}

/**
 * Restores the log from a leader's snapshot. Returns false if the snapshot isn't useful here. The
 * driver must still store and apply the data.
 */
export function restoreFromSnapshot(r: Raft, snapshot: Snapshot): boolean {
  const { index, term, confState } = snapshot.metadata;
  if (index <= r.log.committed) return false;
  assert(r.role === 'follower', `a ${r.role} was to restore a snapshot`);
  if (!membersOf(confState).includes(r.id)) return false;
  if (r.log.matches({ index, term })) {
    r.log.commitTo(index);
    return false;
  }
  checkConfState(confState);
  r.log.restore(snapshot);
  resetToConf(r, confState);
  return true;
}

/** Activates `conf` and resets the progress of all members. */
export function resetToConf(r: Raft, conf: ConfState): void {
  r.tracker = new ProgressTracker(r.settings);
  switchTo(r, conf, new Set());
}

function switchTo(r: Raft, conf: ConfState, kept: ReadonlySet<RaftId>): void {
  r.settings.onStep?.(r, { activated: conf });
  r.tracker.switchTo(conf, kept, r.log.lastIndex());
  const own = r.tracker.progress.get(r.id);
  if (r.role !== 'leader') return;
  if (own === undefined || own.isLearner) return becomeFollower(r, r.term, NONE);
  // A smaller quorum may commit more at once. New members get entries without waiting for a
  // heartbeat.
  if (maybeCommit(r)) {
    startDeferredReads(r);
    broadcastAppend(r);
  } else {
    for (const id of r.tracker.progress.keys()) if (id !== r.id) sendAppend(r, id, false);
  }
  if (!votersOf(conf).includes(r.leadTransferee)) r.leadTransferee = NONE;
}
