/**
 * Notices that the changes of a copy without remotes stay on this device. One absent device is
 * no trouble, since an old phone may stay off for good. Remotes have problems of their own.
 */
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import type { LiveProblem } from '../live/problems.js';
import { countMissingCommits } from '../remotes/remotes.js';
import type { PeerState } from '../live/upState.js';

/** Other devices are often off for a night. */
const UNSEEN_MS = 24 * 3_600_000;

/** Null if a device was seen lately or has all commits, and if none was ever reached. */
export function isolationProblem(
  replica: Replica,
  peers: readonly PeerState[],
): LiveProblem | null {
  if (replica.config.remotes.length > 0 || peers.some(({ connected }) => connected)) return null;
  const nowMs = replica.ports.clock.wallMs();
  const [last] = peers.toSorted((a, b) => (b.lastSeenMs ?? 0) - (a.lastSeenMs ?? 0));
  if (last?.have == null || nowMs - (last.lastSeenMs ?? nowMs) < UNSEEN_MS) return null;
  if (countMissingCommits(replica, advertisedLogHeads(replica.history), last.have) === 0)
    return null;
  const name = replica.authority.deviceOf(last.device).name ?? 'the other device';
  const message = `${name} was last seen more than a day ago`;
  const hint = 'turn it on while this device is on; wn status says why it isn’t reached';
  return { kind: 'isolated', subject: '', message, hint, sinceMs: nowMs };
}
