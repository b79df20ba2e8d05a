/**
 * Remembers which voter to ask first. That is the leader, since any other voter has to forward each
 * request. If the leader was asked first and another voter was faster, it is that one for a while.
 */
import type { DeviceId } from '../../core/model/ids.js';
import type { ReplicaPorts } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { rethrowIfBug } from '../../core/errors.js';

const PREFERENCE_PATH = 'remotes/preferred-voter';
const RETRY_LEADER_MS = 600_000;

interface VoterPreference {
  readonly voter: DeviceId;
  readonly leader: DeviceId | null;
  readonly sinceMs: number;
}

export async function preferredVoter({ storage }: ReplicaPorts): Promise<DeviceId | null> {
  return (await readJsonCache<VoterPreference>(storage, PREFERENCE_PATH))?.voter ?? null;
}

export async function noteVoterAnswer(
  { storage, clock }: ReplicaPorts,
  answered: DeviceId,
  leader: DeviceId | null,
): Promise<void> {
  const known = await readJsonCache<VoterPreference>(storage, PREFERENCE_PATH);
  const nowMs = clock.wallMs();
  const isLeaderTried =
    known?.leader === leader &&
    (known.voter === leader || Math.abs(nowMs - known.sinceMs) < RETRY_LEADER_MS);
  const voter = isLeaderTried ? answered : (leader ?? answered);
  if (known?.voter === voter && known.leader === leader) return;
  const preference: VoterPreference = { voter, leader, sinceMs: nowMs };
  await writeJsonCache(storage, PREFERENCE_PATH, preference).catch(rethrowIfBug);
}
